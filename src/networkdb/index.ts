export { decodeCapabilities, encodeCapabilities, FEATURE } from './store/capabilities.ts';
export type { ChannelMessage } from './channels/channel-feed.ts';
export type { MessagesLost } from './channels/channels.ts';
export type { ChannelWatchOptions } from './channels/channel.ts';
export { Channel } from './channels/channel.ts';
export type {
  Change,
  ClusterChange,
  CreateChange,
  DeleteChange,
  Unreadable,
  NodeChange,
  NodeGoneChange,
  NodeJoinChange,
  NodeUpdateChange,
  Resync,
  UpdateChange,
} from './reading/change.ts';
export { NODE_TABLE } from './reading/change.ts';
export type { MembersForOptions } from './reading/members-for.ts';
export type { Converged } from './sync/convergence.ts';
export type { MemberLag } from './sync/compare/lag.ts';
export type { FlushOptions, FlushResult } from './sync/flush.ts';
export type { ProtobufOptions, ProtobufType } from './reading/codec-protobuf.ts';
export { protobuf } from './reading/codec-protobuf.ts';
export type { Schema } from './reading/codec-schema.ts';
export type { TableCodec } from './reading/codecs.ts';
export { bytes, json, utf8 } from './reading/codecs.ts';
export type { WriteConflict } from './events/conflicts.ts';
export type { NetworkDBEventMap } from './engine/event-map.ts';
export { TableEngine } from './engine/engine.ts';
export type { EntryAddress, OwnerGroup, StoredEntry } from './store/entries/entry.ts';
export type { ClusterNode } from './events/membership-events.ts';
export type { Membership } from './engine/membership-link.ts';
export { MAX_NAME_BYTES } from './store/names.ts';
export { Network } from './network.ts';
export type { PresenceChanges, PresenceOptions } from './presence/presence.ts';
export { Presence } from './presence/presence.ts';
export type { PresenceEntry } from './presence/roster.ts';
export type { Tracked } from './presence/topic.ts';
export type { NodeState } from './store/nodes.ts';
export type { TableLimits, TablesOptions } from './config/config.ts';
export { DEFAULT_TABLES_OPTIONS } from './config/config.ts';
export type { TableStats } from './engine/stats.ts';
export type { Sum } from './store/entries/sums.ts';
export type { EntryStore } from './store/store.ts';
export type { KeyRange, TableEntry } from './reading/table-snapshot.ts';
export { TableSnapshot } from './reading/table-snapshot.ts';
export type { BatchTableWatchOptions, TableOptions, TableWatchOptions } from './table.ts';
export { Table } from './table.ts';
export type {
  BatchFilteredWatchOptions,
  BatchNetworkWatchOptions,
  BatchOptions,
  BatchWatchOptions,
  FilteredWatchOptions,
  NetworkWatchOptions,
  WatchFilter,
  WatchOptions,
} from './reading/watch-options.ts';
export { Watch } from './reading/watch.ts';
export type { WritersPolicy } from './events/writer.ts';
export type { TableLifetime } from './store/names.ts';
export { isLasting, networkOf } from './store/names.ts';
export type { NetworkDBConfig, NetworkDBOptions, TableTimings } from './config/config.ts';
export { resolveNetworkDBConfig } from './config/config.ts';
export type { JoinNetworkWait, NetworkDBStats } from './networkdb.ts';
export { NetworkDB } from './networkdb.ts';

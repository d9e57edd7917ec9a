export { decodeCapabilities, FEATURE } from './peers/capabilities.ts';
export { encodeCapabilities } from '../codec/index.ts';
export type { ChannelMessage } from './channels/channel-feed.ts';
export type { MessagesLost } from './channels/losses.ts';
export type { ChannelOptions, ChannelWatchOptions, PublishOptions } from './channels/channel.ts';
export { Channel } from './channels/channel.ts';
export type { ChannelWatch } from './channels/channel-watch.ts';
export type { CallContext } from './services/servers.ts';
export type { ServeOptions, ServiceCodec, ServiceHandler } from './services/service.ts';
export { Service } from './services/service.ts';
export type { LaneStats, LinkStats } from './links/link-stats.ts';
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
} from './watch/change.ts';
export { NODE_TABLE } from './watch/change.ts';
export type { OwnerOptions } from './ownership/candidates.ts';
export type { OwnedChange } from './ownership/owned-feed.ts';
export type { MembersForOptions, PeersChanged, WatchOwnedOptions } from './ownership/ownership.ts';
export type { Tags } from './tags/tags.ts';
export type { LoggingOptions } from './config.ts';
export type { NodeEmitter } from './engine/emitter.ts';
export type { Converged } from './sync/compare/convergence.ts';
export type { MemberLag } from './sync/compare/lag.ts';
export type { FlushOptions, FlushResult } from './flush/flush.ts';
export type { ProtobufOptions, ProtobufType } from './values/protobuf.ts';
export { protobuf } from './values/protobuf.ts';
export type { Schema } from './values/schema.ts';
export type { TableCodec } from './values/codecs.ts';
export { bytes, json, utf8 } from './values/codecs.ts';
export type { WriteConflict } from './conflicts/conflicts.ts';
export type { NetworkDBEventMap } from './engine/event-map.ts';
export { TableEngine } from './engine/engine.ts';
export type { EntryAddress, OwnerGroup, StoredEntry } from './store/entry.ts';
export type { ClusterNode } from './engine/membership-events.ts';
export type { Membership } from './peers/membership.ts';
export { MAX_NAME_BYTES } from './store/names.ts';
export { Network } from './network.ts';
export type { PresenceChanges, PresenceOptions } from './presence/presence.ts';
export { Presence } from './presence/presence.ts';
export type { PresenceEntry } from './presence/roster.ts';
export type { Tracked } from './presence/topic.ts';
export type { NodeState } from './peers/nodes.ts';
export type { TableLimits, TablesOptions } from './config.ts';
export { DEFAULT_TABLES_OPTIONS } from './config.ts';
export type { TableStats } from './engine/stats.ts';
export type { Sum } from './store/sums.ts';
export type { EntryStore } from './store/store.ts';
export type { KeyRange, TableEntry } from './tables/table-snapshot.ts';
export { TableSnapshot } from './tables/table-snapshot.ts';
export type {
  BatchTableWatchOptions,
  DeleteOptions,
  TableOptions,
  TableWatchOptions,
  WriteOptions,
} from './tables/table.ts';
export { Table } from './tables/table.ts';
export type {
  BatchFilteredWatchOptions,
  BatchNetworkWatchOptions,
  BatchOptions,
  BatchWatchOptions,
  FilteredWatchOptions,
  NetworkWatchOptions,
  WatchFilter,
  WatchOptions,
} from './watch/watch-options.ts';
export { Watch } from './watch/watch.ts';
export type { WritersPolicy } from './local-writes/writer.ts';
export type { TableLifetime } from './store/spaces.ts';
export { isExpiring, isLasting, networkOf } from './store/spaces.ts';
export type { NetworkDBConfig, NetworkDBOptions, TableTimings } from './config.ts';
export { resolveNetworkDBConfig } from './config.ts';
export type { JoinNetworkWait, NetworkDBStats } from './networkdb.ts';
export { NetworkDB } from './networkdb.ts';
export type { AddOnReport, LocalNode } from './local-node.ts';
export type { FailedMember } from './queries/failed-members.ts';
export type { FileTrouble } from './queries/file-health.ts';
export type { Inspector } from './inspector.ts';
export { inspect } from './inspector.ts';

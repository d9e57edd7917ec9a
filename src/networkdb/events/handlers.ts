import type { NetworkEvent, NodeEvent, TableEventReader } from '../../codec/index.ts';
import { encodeNetworkEvent } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { Collisions } from '../go/equal-times.ts';
import type { Conflicts } from './conflicts.ts';
import type { EarlyEvent, EarlyEvents } from './pending-events.ts';
import type { EntryAddress, EntryVersion, StoredEntry } from '../store/entries/entry.ts';
import { compareVersions } from '../store/entries/entry.ts';
import type { EventPath, Publisher } from '../gossip/publisher.ts';
import type { StaleStateRefuter } from './refutations.ts';
import type { LamportClock } from '../store/lamport.ts';
import { isLasting, isValidName, lastingExpiry, networkOf } from '../store/names.ts';
import { MAX_RESIDUAL_MS } from '../config/config.ts';
import type { OwnerNotices } from '../go/owner-notices.ts';
import type { Reassertions } from '../go/reassertions.ts';
import { handleUnknownOwner } from './unknown-owners.ts';
import type { TableComparison } from '../sync/comparison.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Synchronous handlers for cluster events. Events may be reordered, duplicated, late or forged.
 * Handlers never throw: they drop stale or invalid events and count them by reason.
 */

/** Why an inbound event or message was dropped. */
export type DropReason =
  | 'malformed'
  | 'type'
  | 'kind'
  | 'name'
  | 'value'
  | 'time'
  | 'nodeUnknown'
  | 'notAttached'
  | 'ownerUnknown'
  | 'ownerLeaving'
  | 'stale'
  | 'limit'
  | 'waiting'
  | 'depth';

/** Dependencies of the handlers. */
export interface HandlerParts {
  readonly state: TableState;
  readonly publisher: Publisher;
  readonly early: EarlyEvents;
  readonly refuter: StaleStateRefuter;
  readonly conflicts: Conflicts;
  readonly collisions: Collisions;
  readonly rewrites: Reassertions;
  readonly notices: OwnerNotices;
  readonly comparison: Pick<TableComparison, 'standsAbove'>;
  /** Replays buffered events in order, as gossip. */
  readonly replay: (events: readonly EarlyEvent[]) => void;
  /** Reports a problem to the operator. */
  readonly warn: (reason: 'lamport-jump', fields: Readonly<Record<string, unknown>>) => void;
}

/** Counts a dropped event or message. */
export function drop(state: TableState, reason: DropReason): void {
  state.counters.add(`tables.dropped.${reason}`);
}

/**
 * Handles a node joining or leaving the cluster.
 *
 * @remarks networkdb: node event. A join only advances clocks, since the membership layer tracks liveness.
 */
export function handleNodeEvent(parts: HandlerParts, event: NodeEvent, inner: Uint8Array): void {
  const { state, publisher } = parts;
  if (event.kind === 'invalid') return drop(state, 'kind');
  const time = witnessed(parts, state.networkClock, event.time, event.node);
  if (time === null || event.node === state.localName) return;
  const record = state.nodes.get(event.node);
  if (record === undefined) return drop(state, 'nodeUnknown');
  if (record.time >= time) return drop(state, 'stale');
  record.time = time;
  if (record.state !== 'active' || event.kind === 'join') return;
  state.depart(record);
  publisher.relayNodeEvent(inner);
}

/**
 * Handles a node joining or leaving a network.
 *
 * @remarks networkdb: network event. Peers cannot change our own attachments: see `refutations.ts`.
 */
export function handleNetworkEvent(
  parts: HandlerParts,
  event: NetworkEvent,
  inner: Uint8Array,
  path: EventPath,
): void {
  const { state, early, publisher } = parts;
  const { node, network, kind } = event;
  if (kind === 'invalid') return drop(state, 'kind');
  if (!isValidName('network', network)) return drop(state, 'name');
  const time = witnessed(parts, state.networkClock, event.time, node);
  if (time === null) return;
  if (node === state.localName) return parts.refuter.refuteAttachment(event, time);
  const known = state.attachments.peer(node, network);
  if (known !== undefined && known.time >= time) return drop(state, 'stale');
  if (known === undefined) {
    if (kind === 'leave') return drop(state, 'notAttached');
    if (!state.nodes.isActive(node)) {
      // A push/pull encodes attachments differently.
      const bytes = path === 'push-pull' ? encodeNetworkEvent(event) : inner;
      early.keep({ kind: 'network', node, network, inner: bytes });
      return drop(state, 'nodeUnknown');
    }
  }
  const isNew = kind === 'join' && known?.isLeaving !== false;
  if (isNew && !hasRoomForAttachment(state, node, network)) return drop(state, 'limit');
  if (kind === 'join') state.attach(node, network, time);
  else state.detach(node, network, time);
  if (path === 'gossip' || path === 'stream') publisher.relayNetworkEvent(network, node, inner);
  if (kind === 'join') parts.replay(early.takeWrites(node, network));
}

/**
 * Handles a write to a table.
 *
 * @remarks networkdb: table event. `compareVersions` picks the winner. Relayed events of a failed owner
 * are stored but hidden. Deleting an unknown key also leaves a tombstone, or a late create would
 * revive the entry.
 *
 * @param event - reused once this returns, so copy it to keep it
 */
export function handleTableEvent(
  parts: HandlerParts,
  event: TableEventReader,
  path: EventPath,
  from?: Address,
): void {
  const { state, early, publisher } = parts;
  const { network, table, key, owner } = event;
  const problem = problemOf(event, state.options.limits.maxValueBytes);
  if (problem === 'value') state.limits.reached('maxValueBytes', { node: owner });
  if (problem === 'value') state.forgotten.drop(network);
  if (problem !== null) return drop(state, problem);
  if (isLasting(network)) return handleLastingEvent(parts, event, path, from);
  if (owner === state.localName) {
    const claimedTime = judged(parts, state.tableClock, event.time, owner);
    if (claimedTime === null) return;
    const own = state.store.get(network, table, key);
    if (from !== undefined && isSame(event, claimedTime, own)) publisher.acknowledge(event, from);
    else parts.refuter.refuteWrite(event.toEvent(), claimedTime);
    return;
  }
  const time = witnessed(parts, state.tableClock, event.time, owner);
  if (time === null) return;
  if (state.attachments.joined(network) === undefined) return drop(state, 'notAttached');
  // The time has been validated as a number, so the event can serve as a version.
  const version = event as TableEventReader & EntryVersion;
  const attachment = state.attachments.peer(owner, network);
  if (attachment === undefined) {
    early.keep({ kind: 'table', node: owner, network, inner: event.encoded() });
    handleUnknownOwner(state, parts.rewrites, version);
    return drop(state, 'ownerUnknown');
  }
  if (attachment.isLeaving) return drop(state, 'ownerLeaving');
  const held = state.store.get(network, table, key);
  const { isDeleted } = event;
  if (!wins(parts, event, version, held)) {
    if (from !== undefined && isSame(event, time, held)) publisher.acknowledge(event, from);
    else if (held !== undefined && !isDeleted) parts.notices.writeLost(owner, held);
    if (path === 'repair' && held !== undefined) parts.comparison.standsAbove(held);
    return drop(state, 'stale');
  }
  const residualMs = residualOf(state, event);
  // An entry that expires within one reaper tick was already reaped here, or would change nothing.
  if (held === undefined && residualMs > 0 && residualMs <= state.options.reapPeriodMs) {
    return drop(state, 'stale');
  }
  const expiresAt = residualMs === 0 ? 0 : state.countdown.after(residualMs);
  // Only values from a bulk sync share pages: see `kept-pages.ts`.
  const written = path === 'bulk-sync' ? version : { time, owner, isDeleted, value: event.value };
  if (!store(parts, event, written, expiresAt, held)) return;
  if (path === 'repair') state.counters.add('tables.comparisons.fetched');
  // Peers already have the initial sync's entries. Still relay gossip, which may have reached only us.
  const isSynced = state.attachments.joined(network)?.isSynced === true;
  if (!isSynced && path !== 'gossip') return;
  // Relay an unknown delete only while it is young: it may have overtaken a create that peers hold (Go
  // waits for the next sync). An old one was already reaped here and would circulate forever.
  const isUnknownDelete = held === undefined && isDeleted;
  if (isUnknownDelete && residualMs <= state.options.reapEntryMs / 6) return;
  publisher.relayWrite(event, event.encoded(), path, from);
}

/** Handles a write to a network-owned entry. The writer may be any node, even a departed one or this one. */
function handleLastingEvent(
  parts: HandlerParts,
  event: TableEventReader,
  path: EventPath,
  from?: Address,
): void {
  const { state, publisher } = parts;
  const { network, table, key, owner, isDeleted } = event;
  const time = witnessed(parts, state.tableClock, event.time, owner);
  if (time === null) return;
  const own = state.attachments.joined(networkOf(network));
  if (own === undefined) return drop(state, 'notAttached');
  const version = { time, owner, isDeleted, value: isDeleted ? '' : event.value };
  const held = state.store.get(network, table, key);
  if (!wins(parts, event, version, held)) {
    const isKnown = held !== undefined && compareVersions(version, held) === 0;
    if (from !== undefined && isKnown) publisher.acknowledge(event, from);
    return drop(state, 'stale');
  }
  if (held === undefined && state.forgotten.isForgotten(network, time)) {
    if (isDeleted) return drop(state, 'stale');
    // The sender was offline when the entry was deleted.
    if (time <= state.forgotten.recordOf(network)) {
      publisher.rewrite({ network, table, key }, { isDeleted: true, value: '' });
      return drop(state, 'stale');
    }
  }
  if (!store(parts, event, version, isDeleted ? lastingExpiry(time) : 0, held)) {
    state.forgotten.drop(network);
    return;
  }
  if (path === 'repair') state.counters.add('tables.comparisons.fetched');
  if (own.isSynced || path === 'gossip') publisher.relayWrite(event, event.encoded(), path, from);
}

/** Stores a winning write. @returns false if a limit prevented it */
function store(
  { state }: HandlerParts,
  address: EntryAddress,
  version: EntryVersion,
  expiresAt: number,
  held: StoredEntry | undefined,
): boolean {
  if (!hasRoomForEntry(state, held, version.isDeleted, expiresAt)) {
    drop(state, 'limit');
    return false;
  }
  state.write(address, version, expiresAt, 'remote', held ?? null);
  state.counters.add('tables.accepted');
  return true;
}

function wins(
  parts: HandlerParts,
  event: TableEventReader,
  version: EntryVersion,
  held: StoredEntry | undefined,
): boolean {
  if (held === undefined) return true;
  const order = compareVersions(version, held);
  const isNewer = order > 0;
  if (version.time === held.time && order !== 0) {
    const [winner, loser] = isNewer ? [version, held] : [held, version];
    const isOneOwner = winner.owner === loser.owner;
    if (!isOneOwner) parts.conflicts.note(event, winner, loser);
    // A tombstone with the same time and owner as a live entry is forged. The owner would not respond to it.
    if (!isOneOwner || winner.isDeleted === loser.isDeleted) {
      parts.collisions.met({ address: event, winner, loser });
    }
  }
  return isNewer;
}

function isSame(event: TableEventReader, time: number, held: StoredEntry | undefined): boolean {
  const { owner, value } = event;
  const version = { time, owner, isDeleted: event.kind === 'delete', value };
  return held !== undefined && compareVersions(version, held) === 0;
}

function problemOf(event: TableEventReader, maxValueBytes: number): DropReason | null {
  if (event.kind === 'invalid') return 'kind';
  if (!isValidName('network', networkOf(event.network))) return 'name';
  if (!isValidName('table', event.table) || !isValidName('key', event.key)) return 'name';
  return event.valueBytes > maxValueBytes ? 'value' : null;
}

/** Milliseconds until the entry expires, or 0 for never. Caps the value that the peer requested. */
function residualOf(state: TableState, event: TableEventReader): number {
  const isOwnerFailed = state.nodes.isFailed(event.owner);
  if (event.kind !== 'delete' && !isOwnerFailed) return 0;
  if (event.residualReapSeconds <= 0) return state.options.reapEntryMs;
  return Math.min(event.residualReapSeconds * 1000, MAX_RESIDUAL_MS);
}

function hasRoomForAttachment(state: TableState, node: string, network: string): boolean {
  const { maxNetworks, maxNetworksPerNode } = state.options.limits;
  const { attachments, limits } = state;
  if (attachments.networkCountOf(node) >= maxNetworksPerNode) {
    limits.reached('maxNetworksPerNode', { node });
    return false;
  }
  const isFull = attachments.peerNetworkCount >= maxNetworks && !attachments.knowsNetwork(network);
  if (isFull) limits.reached('maxNetworks', { node });
  return !isFull;
}

/** Tombstones do not count against `maxEntries`. Deleting a stored entry is always allowed. */
function hasRoomForEntry(
  { limits, options, store }: TableState,
  held: StoredEntry | undefined,
  isDeleted: boolean,
  expiresAt: number,
): boolean {
  const { maxEntries, maxTombstones } = options.limits;
  if (!isDeleted) {
    if ((held !== undefined && !held.isDeleted) || store.occupied < maxEntries) return true;
    limits.reached('maxEntries');
    return false;
  }
  // Reject a tombstone that would be evicted immediately. Peers would resend it, and it would circulate forever.
  const first = store.firstTombstone;
  if (held !== undefined || store.tombstoneCount < maxTombstones) return true;
  if (first !== undefined && expiresAt > first.expiresAt) return true;
  limits.reached('maxTombstones');
  return false;
}

/** Returns the time as a number, or null if the clock rejects it. */
function judged(
  parts: HandlerParts,
  clock: LamportClock,
  time: number | bigint,
  node: string,
): number | null {
  const verdict = clock.judge(time);
  if (verdict === 'ok') return Number(time);
  drop(parts.state, 'time');
  if (verdict === 'jump') parts.warn('lamport-jump', { node, time, clock: clock.time });
  return null;
}

function witnessed(
  parts: HandlerParts,
  clock: LamportClock,
  time: number | bigint,
  node: string,
): number | null {
  const usable = judged(parts, clock, time, node);
  if (usable !== null) clock.witness(usable);
  return usable;
}

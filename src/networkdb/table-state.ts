import { equalBytes, NO_BYTES } from '../codec/index.ts';
import { Warnings } from '../memberlist/index.ts';
import type { Clock, Logger, Random, Timer } from '../runtime/index.ts';
import {
  closedError,
  Counters,
  sameAddress,
  silentLogger,
  StateError,
  Waiters,
} from '../runtime/index.ts';
import type { Membership } from './peers/membership.ts';
import { TablePacing } from './peers/pacing.ts';
import { Attachments } from './peers/attachments.ts';
import { featuresOf } from './peers/capabilities.ts';
import { ReaperClock, LamportClock, startOfClocks } from './store/clocks.ts';
import type {
  EntryAddress,
  EntryVersion,
  NewVersion,
  OwnerGroup,
  StoredEntry,
} from './store/entry.ts';
import { compareVersions, isVisible } from './store/entry.ts';
import type { SavedEntry } from './file/tables-file-text.ts';
import { LimitWarnings } from './store/limit-warnings.ts';
import type { NodeRecord } from './peers/nodes.ts';
import { NodeTable } from './peers/nodes.ts';
import type { TablesOptions } from './config.ts';
import { attachmentRetentionMs, NODE_RETENTION_MS } from './config.ts';
import { isLasting, lastingExpiry, spaceOf } from './store/names.ts';
import { ForgottenDeletes } from './store/forgotten-deletes.ts';
import { SliceScheduler } from '../runtime/time/slices.ts';
import type { FrozenTable } from './store/store.ts';
import { EntryStore } from './store/store.ts';
import type { Origin } from './watch/watch.ts';
import { WatchHub } from './watch/watch.ts';

/*
 * The context that all parts of the table layer share: ports, timers and the whole state. It also makes the
 * changes that touch more than one part of the state. Each is one atomic step: nodes, attachments,
 * participants, entries and watchers agree before and after.
 *
 *   owner fails     entries hidden, kept for the retention of a tombstone; not a participant
 *   owner returns   entries visible again, participant where it is attached
 *   owner leaves    entries, tombstones and attachments gone
 *   owner leaves a network   the same for that network, without touching the others
 *
 * No step visits individual entries. An entry's visibility follows from its owner's group, which keeps
 * each step short. Per-entry work (notifying watchers, freeing memory) runs in slices.
 *
 * Up to version 29, Go drops the state of failed nodes, so a 30-second outage can leave names
 * unresolved for hours.
 */

/** How long the entries of a restarted node's previous process are remembered. */
const FORMER_ENTRIES_MS = 10_000;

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

/** Ports of the engine. */
export interface EnginePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger?: Logger;
  /** Receives errors thrown by listeners. */
  readonly onListenerThrow?: ((error: unknown) => void) | undefined;
}

/** The shared context of one node's tables. */
export class TableState {
  readonly localName: string;
  readonly options: TablesOptions;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly onListenerThrow: EnginePorts['onListenerThrow'];
  readonly membership: Membership;
  readonly slices: SliceScheduler;
  readonly waiters: Waiters;
  readonly pacer: TablePacing;
  readonly counters: Counters = new Counters();
  readonly store: EntryStore;
  readonly attachments: Attachments = new Attachments();
  readonly nodes: NodeTable = new NodeTable();
  readonly countdown: ReaperClock = new ReaperClock();
  readonly forgotten: ForgottenDeletes = new ForgottenDeletes();
  /** By owner: a snapshot of the entries that its recent restart dropped. */
  readonly formerEntries: Map<string, { tables: readonly FrozenTable[]; expiry: Timer }> =
    new Map();
  /** Orders attachments and node events. */
  readonly networkClock: LamportClock;
  /** Orders writes to tables. */
  readonly tableClock: LamportClock;
  readonly watches: WatchHub;
  /** Reports each limit that is reached. */
  readonly limits: LimitWarnings;
  readonly warn: Warnings;
  /** Whether the engine has stopped. */
  isClosed = false;
  /** Whether this node has announced that it leaves the cluster. */
  hasLeft = false;
  /** Once the simulated process is dead, creates the error that every call throws. */
  death: (() => StateError) | null = null;
  /** Set by the engine. Called when a node has become a participant of a network. */
  onParticipant: ((network: string, node: string) => void) | null = null;
  readonly #timers = new Set<Timer>();

  constructor(ports: EnginePorts, membership: Membership, options: TablesOptions) {
    const { clock } = ports;
    this.localName = membership.localName;
    this.options = options;
    this.clock = clock;
    this.random = ports.random;
    this.logger = ports.logger ?? silentLogger;
    this.onListenerThrow = ports.onListenerThrow;
    this.membership = membership;
    this.slices = new SliceScheduler(clock);
    this.store = new EntryStore(this.slices);
    this.waiters = new Waiters(clock);
    this.pacer = new TablePacing(clock, options.maxBytesPerSecond, (peer) =>
      this.nodes.isForeign(peer),
    );
    this.warn = new Warnings(clock, (...warning) => membership.warn(...warning));
    const start = startOfClocks(clock);
    this.networkClock = new LamportClock(start);
    this.tableClock = new LamportClock(start);
    this.limits = new LimitWarnings(options.limits, this.warn);
    this.watches = new WatchHub(this);
  }

  /** Schedules a task that never runs after closing. */
  after(delayMs: number, run: () => void): Timer {
    const timer = this.clock.schedule(delayMs, () => {
      this.#timers.delete(timer);
      run();
    });
    if (this.isClosed) timer.cancel();
    else this.#timers.add(timer);
    const cancel = (): void => {
      if (this.#timers.delete(timer)) timer.cancel();
    };
    return { cancel };
  }

  /** Ends all timers, sliced jobs, waits and watches. */
  close(): void {
    this.isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
    this.slices.stop();
    this.waiters.failAll(closedError());
    this.watches.end();
  }

  /** @throws StateError `ERR_CLOSED` */
  assertOpen(): void {
    if (this.death !== null) throw this.death();
    if (this.isClosed) throw closedError();
  }

  /** A write after leaving would reach no peer. @throws StateError `ERR_LEFT`, `ERR_CLOSED` */
  assertWritable(): void {
    this.assertOpen();
    if (this.hasLeft) throw new StateError('ERR_LEFT', 'this node has left its cluster');
  }

  /** Counts a dropped event or message. */
  drop(reason: DropReason): void {
    this.counters.add(`tables.dropped.${reason}`);
  }

  /**
   * Stores a winning write and notifies watchers of the visible change.
   *
   * @param known - the current entry (null for none), if the caller has just looked it up
   */
  write(
    address: EntryAddress,
    version: EntryVersion & NewVersion,
    expiresAt: number,
    origin: Origin,
    known?: StoredEntry | null,
  ): void {
    const { network, table, key } = address;
    const held = known === undefined ? this.store.get(network, table, key) : (known ?? undefined);
    const previous = isVisible(held) ? held : undefined;
    const isHidden = !isLasting(network) && this.#isGone(version.owner);
    const group = this.store.group(network, version.owner, isHidden ? 'hidden' : 'present');
    if (isHidden && group.hiddenUntil === 0) {
      group.hiddenUntil = this.countdown.after(this.options.reapEntryMs);
    }
    const entry = this.#put(group, address, version, expiresAt);
    if (origin === 'local' && this.store.occupied > this.options.limits.maxEntries) {
      this.limits.reached('maxEntries', { entries: this.store.occupied });
    }
    // Network-owned entries never count as local.
    const reported = isLasting(network) ? 'remote' : origin;
    this.watches.notifyWrite(previous, isVisible(entry) ? entry : undefined, reported);
  }

  /** Restores a saved entry unless a newer one exists. It stays hidden until we join its network. */
  restore({ address, version }: SavedEntry): void {
    const held = this.store.get(address.network, address.table, address.key);
    if (held !== undefined && compareVersions(version, held) <= 0) return;
    this.tableClock.witness(version.time);
    const group = this.store.group(address.network, version.owner, 'hidden');
    group.hiddenUntil = lastingExpiry(0);
    this.#put(group, address, version, version.isDeleted ? lastingExpiry(version.time) : 0);
  }

  /** Adds a previously unknown node as active. */
  admit(node: Pick<NodeRecord, 'name' | 'address' | 'metadata'>): void {
    const { name, address, metadata } = node;
    // Avoid a spread: V8 would give each object its own shape, which is larger than the object.
    const record: NodeRecord = {
      name,
      address,
      metadata,
      features: featuresOf(metadata),
      state: 'active',
      startId: NO_BYTES,
      isMember: true,
      time: null,
      expiresAt: 0,
    };
    this.nodes.add(record);
    this.watches.notifyNode('nodeJoin', record);
    this.#dropEntriesOf(name); // as in `activate`
  }

  /** Updates a node's address and metadata. */
  renew(record: NodeRecord, node: Pick<NodeRecord, 'address' | 'metadata'>): void {
    const previous = record.address;
    this.nodes.setAddress(record, node.address);
    if (!equalBytes(record.metadata, node.metadata)) this.attachments.refresh(record.name);
    record.metadata = node.metadata;
    record.features = featuresOf(node.metadata);
    if (record.state !== 'active' || sameAddress(previous, node.address)) return;
    this.watches.notifyNode('nodeUpdate', record, previous);
  }

  /** Reactivates a node that had failed or left. */
  activate(record: NodeRecord): void {
    this.nodes.setState(record, 'active');
    record.expiresAt = 0;
    this.watches.notifyNode('nodeJoin', record);
    for (const network of this.attachments.networksOf(record.name)) {
      const attachment = this.attachments.peer(record.name, network);
      if (attachment?.isLeaving === false) this.addParticipant(network, record.name);
    }
    for (const group of this.store.groupsOfOwner(record.name)) {
      if (group.state !== 'hidden') continue;
      // Drop entries that peers reported while it was away (`unknown-owners.ts`). It will send its current ones.
      const isAttached = this.attachments.peer(record.name, group.network) !== undefined;
      this.#setGroup(group, isAttached ? 'present' : 'gone');
    }
  }

  /** Marks an active node as failed and hides its entries. */
  fail(record: NodeRecord): void {
    this.#deactivate(record, 'failed');
    const hiddenUntil = this.countdown.after(this.options.reapEntryMs);
    for (const group of this.store.groupsOfOwner(record.name)) {
      if (group.state === 'present') this.#setGroup(group, 'hidden', hiddenUntil);
    }
  }

  /** Marks an active or failed node as left and drops its state. */
  depart(record: NodeRecord): void {
    this.#deactivate(record, 'left');
    this.forgetState(record.name);
  }

  /** Drops all attachments and entries of a node that has failed or left. */
  forgetState(name: string): void {
    for (const network of this.attachments.networksOf(name))
      this.attachments.dropPeer(name, network);
    this.#dropEntriesOf(name);
  }

  /** Drops the entries of a restarted node's previous process. */
  restart(name: string): void {
    const tables = this.store.groupsOfOwner(name).flatMap((group) => this.store.snapshot(group));
    this.#dropEntriesOf(name);
    if (tables.length === 0) return;
    this.formerEntries.get(name)?.expiry.cancel();
    const expiry = this.after(FORMER_ENTRIES_MS, () => this.formerEntries.delete(name));
    this.formerEntries.set(name, { tables, expiry });
  }

  /** A peer has joined a network, or its attachment there is newer than we knew. */
  attach(node: string, network: string, time: number): void {
    this.attachments.setPeer(node, network, { time, isLeaving: false, expiresAt: 0 });
    if (this.nodes.isActive(node)) this.addParticipant(network, node);
  }

  /** A peer has left a network where it was attached. */
  detach(node: string, network: string, time: number): void {
    const { maxNetworksPerNode } = this.options.limits;
    const expiresAt = this.countdown.after(attachmentRetentionMs(this.options));
    this.attachments.setPeer(node, network, { time, isLeaving: true, expiresAt });
    const left = this.attachments.leftBy(node);
    const [longestLeft] = left.keys();
    if (longestLeft !== undefined && left.size > maxNetworksPerNode) {
      this.attachments.dropPeer(node, longestLeft);
    }
    this.attachments.removeParticipant(network, node);
    const group = this.store.findGroup(network, node);
    if (group !== undefined) this.#setGroup(group, 'gone');
  }

  addParticipant(network: string, node: string): void {
    if (this.attachments.addParticipant(network, node)) this.onParticipant?.(network, node);
  }

  /** Joins a network and reveals its entries restored from the file. */
  joinNetwork(network: string): void {
    this.addParticipant(network, this.localName);
    for (const group of this.store.groupsOf(spaceOf(network, 'network')))
      this.#setGroup(group, 'present');
    // Warn if this node is on more networks than its peers will accept.
    const networks = this.attachments.joinedCount;
    if (networks <= this.options.limits.maxNetworksPerNode) return;
    this.limits.reached('maxNetworksPerNode', { node: this.localName, networks });
  }

  /**
   * Leaves a network. All its entries disappear immediately. Local entries then gradually become
   * tombstones with new times, so that after a quick rejoin they delete any copies that peers still
   * hold. A key that has an entry by then was written after the rejoin and is skipped.
   *
   * @returns a job that creates one tombstone per step
   */
  leaveNetwork(network: string): Iterator<number, void> {
    this.attachments.removeParticipant(network, this.localName);
    const own = this.store.findGroup(network, this.localName);
    // Copied, since entries leave the group while it is swept.
    const entries = own?.entries.toArray() ?? [];
    for (const group of this.store.groupsOf(network)) this.#setGroup(group, 'gone');
    if (this.options.file === null) this.forgotten.drop(spaceOf(network, 'network'));
    for (const group of this.store.groupsOf(spaceOf(network, 'network'))) {
      if (this.options.file === null) this.#setGroup(group, 'gone');
      else this.#setGroup(group, 'hidden', lastingExpiry(0));
    }
    return this.#writeTombstones(entries, this.countdown.after(this.options.reapEntryMs));
  }

  *#writeTombstones(entries: readonly StoredEntry[], expiresAt: number): Generator<number, void> {
    for (const entry of entries) {
      const { network, table, key, value, owner } = entry;
      if (this.store.get(network, table, key) === undefined) {
        const group = this.store.group(network, owner, 'present');
        const time = this.tableClock.increment();
        if (entry.isDeleted) this.#put(group, entry, entry, entry.expiresAt);
        else this.#put(group, entry, { time, value, isDeleted: true }, expiresAt);
      }
      yield value.length;
    }
  }

  /** Stores a write. If there are too many tombstones, evicts the next one to expire. */
  #put(...write: Parameters<EntryStore['put']>): StoredEntry {
    const { store } = this;
    const entry = store.put(...write);
    if (!entry.isDeleted) return entry;
    const isFull = store.tombstoneCount > this.options.limits.maxTombstones;
    if (isFull) this.limits.reached('maxTombstones');
    const next = isFull ? store.firstTombstone : store.surplusTombstone;
    if (next === undefined) return entry;
    store.remove(next);
    if (isLasting(next.network)) this.forgotten.forget(next.network, next.time);
    return entry;
  }

  #isGone(owner: string): boolean {
    return owner !== this.localName && (this.nodes.get(owner)?.state ?? 'failed') === 'failed';
  }

  /** Changes the state of all of a group's entries, and tells the watchers if they appear or disappear. */
  #setGroup(group: OwnerGroup, state: OwnerGroup['state'], hiddenUntil = 0): void {
    const wasPresent = group.state === 'present';
    group.hiddenUntil = hiddenUntil;
    this.store.setState(group, state);
    // A dropped group keeps its entries for the watchers, because the sweep runs in a later turn.
    if (state === 'present') this.watches.notifyGroup(group, 'create');
    else if (wasPresent) this.watches.notifyGroup(group, 'delete');
  }

  #dropEntriesOf(owner: string): void {
    for (const group of this.store.groupsOfOwner(owner)) this.#setGroup(group, 'gone');
  }

  #deactivate(record: NodeRecord, state: 'failed' | 'left'): void {
    const wasActive = record.state === 'active';
    this.nodes.setState(record, state);
    if (!wasActive) return;
    record.expiresAt = this.countdown.after(NODE_RETENTION_MS);
    this.watches.notifyNode('nodeGone', record);
    for (const network of this.attachments.networksOf(record.name)) {
      this.attachments.removeParticipant(network, record.name);
    }
  }
}

import { EntryPages } from './entries/entry-pages.ts';
import type { EntryAddress, NewVersion, OwnerGroup, Retention } from './entries/entry.ts';
import { StoredEntry } from './entries/entry.ts';
import { sortedTexts } from './order.ts';
import { isLasting, spaceOf, spacesOf } from './names.ts';
import type { Sum } from './entries/sums.ts';
import { addSum, noSum } from './entries/sums.ts';
import { Tombstones } from './entries/tombstones.ts';
import type { RadixSnapshot } from './radix.ts';
import { RadixTree } from './radix.ts';

/*
 * Stores all entries in three indexes: by network, table and key (a radix tree per table, for reads and
 * ordered walks), by table (the networks that have it), and by network and owner (groups, for changing
 * all of a node's entries at once).
 *
 * Invariant: an entry is in its tree if and only if it is in its group, unless the group is gone.
 * Marking a group as gone hides its entries immediately. `sweep` then removes them a few at a time, so
 * that a departing node with 100,000 entries does not block the event loop.
 */

type Table = RadixTree<StoredEntry>;

/** Cap on permanent tombstones. `forgotten-deletes.ts` covers older ones. */
const MAX_LASTING_TOMBSTONES = 100_000;

/** A snapshot of one table. */
export interface FrozenTable {
  readonly network: string;
  readonly table: string;
  readonly entries: RadixSnapshot<StoredEntry>;
}

/**
 * Called right after every change to the store. Used by the tables file and by simulations. It must
 * not throw or modify its arguments.
 */
export interface StoreWatcher {
  /** Called once, when watching starts. */
  attached?(store: EntryStore): void;
  /**
   * An entry was added or replaced.
   *
   * @param isNew - whether the key had no live entry before
   * @param occupied - see {@link EntryStore.occupied}
   */
  stored(entry: StoredEntry, isNew: boolean, occupied: number): void;
  /** An entry was removed from the store. */
  removed(entry: StoredEntry): void;
  /** A group became hidden, present or gone. */
  groupChanged(group: OwnerGroup): void;
}

/** The indexes of entries. */
export class EntryStore {
  /** Set only with a tables file or in simulations. */
  watcher: StoreWatcher | null = null;
  readonly #networks = new Map<string, Map<string, Table>>();
  readonly #networksByTable = new Map<string, Set<string>>();
  readonly #groups = new Map<string, Map<string, OwnerGroup>>();
  readonly #retired = new Set<OwnerGroup>();
  readonly #tombstones = new Tombstones();
  /** Tombstones of network-owned entries, which never expire. */
  readonly #lastingTombstones = new Tombstones();
  /** Cached until a group is added, is dropped or changes state. */
  readonly #present = new Map<string, ReadonlySet<OwnerGroup>>();
  #size = 0;
  /** Tombstones included in `#size`. */
  #heldTombstones = 0;
  /** Live entries of groups that are gone. */
  #retiredLive = 0;

  /** Entries held: live, hidden and tombstones. */
  get size(): number {
    return this.#size;
  }

  /** Live entries in memory, including hidden ones and those awaiting the sweep. */
  get occupied(): number {
    return this.#size + this.#retiredLive - this.#heldTombstones;
  }

  /** Tombstones in memory, including those awaiting the sweep. */
  get tombstoneCount(): number {
    return this.#tombstones.size + this.#lastingTombstones.size;
  }

  /** The next tombstone to expire. */
  get firstTombstone(): StoredEntry | undefined {
    return this.#tombstones.first ?? this.#lastingTombstones.first;
  }

  /** The oldest permanent tombstone, if their number exceeds the cap. */
  get surplusTombstone(): StoredEntry | undefined {
    const { first, size } = this.#lastingTombstones;
    return size > MAX_LASTING_TOMBSTONES ? first : undefined;
  }

  /** Yields the tombstones that have just come close to expiry. See {@link Tombstones}. */
  nearExpiry(lateUntil: number): Iterable<StoredEntry> {
    return this.#tombstones.nearExpiry(lateUntil);
  }

  /** Returns the entry, even if hidden or deleted, or undefined. */
  get(network: string, table: string, key: string): StoredEntry | undefined {
    const entry = this.#networks.get(network)?.get(table)?.get(key);
    return entry === undefined || entry.group.state === 'gone' ? undefined : entry;
  }

  /** Returns an owner's group in a network, creating it with `state` if needed. */
  group(network: string, owner: string, state: 'present' | 'hidden'): OwnerGroup {
    let owners = this.#groups.get(network);
    if (owners === undefined) {
      owners = new Map();
      this.#groups.set(network, owners);
    }
    let group = owners.get(owner);
    if (group === undefined) {
      group = {
        network,
        owner,
        state,
        failureCount: state === 'hidden' ? 1 : 0,
        hiddenUntil: 0,
        entries: new EntryPages(),
        tombstoneCount: 0,
        liveCounts: new Map(),
      };
      owners.set(owner, group);
      this.#present.delete(network);
    }
    return group;
  }

  /** The group of an owner in a network, if it has any entries there. */
  findGroup(network: string, owner: string): OwnerGroup | undefined {
    return this.#groups.get(network)?.get(owner);
  }

  /** The groups of a network, in the order they appeared. */
  groupsOf(network: string): readonly OwnerGroup[] {
    return [...(this.#groups.get(network)?.values() ?? [])];
  }

  /** An owner's groups in all networks, excluding network-owned entries. */
  groupsOfOwner(owner: string): readonly OwnerGroup[] {
    const groups: OwnerGroup[] = [];
    for (const [space, owners] of this.#groups) {
      const group = isLasting(space) ? undefined : owners.get(owner);
      if (group !== undefined) groups.push(group);
    }
    return groups;
  }

  /** Hides a group's entries, for example while its owner is failed. */
  hide(group: OwnerGroup, hiddenUntil: number): void {
    group.state = 'hidden';
    group.failureCount += 1;
    group.hiddenUntil = hiddenUntil;
    this.#present.delete(group.network);
    this.watcher?.groupChanged(group);
  }

  /** Makes a hidden group visible again. */
  restore(group: OwnerGroup): void {
    group.state = 'present';
    this.#present.delete(group.network);
    this.watcher?.groupChanged(group);
  }

  /**
   * Returns a network's visible groups. The set is never modified, so together with a frozen table it
   * forms a snapshot of the visible entries.
   */
  presentGroups(network: string): ReadonlySet<OwnerGroup> {
    let present = this.#present.get(network);
    if (present === undefined) {
      present = new Set(this.groupsOf(network).filter(({ state }) => state === 'present'));
      // An empty set is not cached, because nothing would remove it for a network without entries.
      if (present.size > 0) this.#present.set(network, present);
    }
    return present;
  }

  /**
   * Stores a write, replacing any existing entry.
   *
   * @param expiresAt - reaper time, or 0 for never
   */
  put(
    group: OwnerGroup,
    address: Pick<EntryAddress, 'table' | 'key'>,
    version: NewVersion,
    expiresAt: number,
  ): StoredEntry {
    const { network } = group;
    const { table } = address;
    const entry = new StoredEntry(group, address, version, expiresAt);
    const replaced = this.#table(network, table).setLeaf(entry);
    if (entry.retention?.isDeleted === true) {
      this.#tombstonesOf(group).add(entry.retention);
      group.tombstoneCount += 1;
      this.#heldTombstones += 1;
    } else countLive(group, table, 1);
    // Add before removing the replaced entry, because an empty group is dropped.
    group.entries.add(entry);
    this.#size += 1;
    if (replaced !== undefined) this.#ungroup(replaced);
    if (this.watcher !== null) {
      const isNew = replaced === undefined || replaced.group.state === 'gone' || replaced.isDeleted;
      this.watcher.stored(entry, isNew, this.occupied);
    }
    return entry;
  }

  /** Removes an entry if it is still stored. */
  remove(entry: StoredEntry): void {
    if (!this.#ungroup(entry)) return;
    if (this.#networks.get(entry.network)?.get(entry.table)?.get(entry.key) === entry) {
      this.#unlink(entry);
    }
    if (entry.group.state !== 'gone') this.watcher?.removed(entry);
  }

  /** Marks a group as gone immediately. {@link EntryStore.sweep} frees its memory later. */
  retire(group: OwnerGroup): void {
    if (group.state === 'gone') return;
    group.state = 'gone';
    this.#dropGroup(group);
    this.#size -= group.entries.size;
    this.#heldTombstones -= group.tombstoneCount;
    this.#retiredLive += group.entries.size - group.tombstoneCount;
    if (group.entries.size > 0) this.#retired.add(group);
    this.watcher?.groupChanged(group);
  }

  /** Frees the entries of retired groups, one per step. */
  *sweep(): Generator<undefined, void> {
    for (const group of this.#retired) {
      for (const entry of group.entries) {
        this.remove(entry);
        yield;
      }
      this.#retired.delete(group);
    }
  }

  /** Returns snapshots of the tables whose names match exactly, sorted by network and table. */
  snapshot(filter: { network?: string | undefined; table?: string | undefined }): FrozenTable[] {
    const snapshots: FrozenTable[] = [];
    for (const network of this.#matchingNetworks(filter)) {
      const tables = this.#networks.get(network);
      if (tables === undefined) continue;
      const names = filter.table === undefined ? sortedTexts(tables.keys()) : [filter.table];
      for (const table of names) {
        const tree = tables.get(table);
        if (tree !== undefined) {
          snapshots.push({ network, table, entries: tree.snapshot() });
        }
      }
    }
    return snapshots;
  }

  /** Checksum of the entries that all members of a space should share. Linear in the number of owners. */
  sumOf(space: string): Sum {
    const sum = noSum();
    for (const { entries } of this.presentGroups(space)) addSum(sum, entries.sum);
    return sum;
  }

  /** Counts network-owned entries, including tombstones. Linear in the number of writers. */
  lastingCount(networks: readonly string[]): number {
    let count = 0;
    for (const network of networks) {
      const owners = this.#groups.get(spaceOf(network, 'network'));
      for (const { entries } of owners?.values() ?? []) count += entries.size;
    }
    return count;
  }

  /** Returns a snapshot of all network-owned entries, including hidden and deleted ones. */
  lastingEntries(): Iterable<StoredEntry> {
    const spaces = [...this.#networks.keys()].filter(isLasting);
    const tables = spaces.flatMap((network) => this.snapshot({ network }));
    return (function* () {
      for (const { entries } of tables) {
        for (const [, entry] of entries.entries()) if (entry.group.state !== 'gone') yield entry;
      }
    })();
  }

  /** Returns a snapshot of a table, including invisible entries, or undefined if it is empty. */
  frozen(network: string, table: string): RadixSnapshot<StoredEntry> | undefined {
    return this.#networks.get(network)?.get(table)?.snapshot();
  }

  /** Counts a table's visible entries. Linear in the number of owners in the network. */
  visibleCount(network: string, table: string): number {
    let count = 0;
    for (const group of this.#groups.get(network)?.values() ?? []) {
      if (group.state === 'present') count += group.liveCounts.get(table) ?? 0;
    }
    return count;
  }

  /** Counts the visible entries of every non-empty table. */
  visibleCounts(network: string): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const group of this.#groups.get(network)?.values() ?? []) {
      if (group.state !== 'present') continue;
      for (const [table, count] of group.liveCounts) {
        counts.set(table, (counts.get(table) ?? 0) + count);
      }
    }
    return counts;
  }

  /** Counts over all groups. */
  counts(): { entries: number; tombstones: number; hidden: number } {
    let hidden = 0;
    for (const group of this.hiddenGroups()) hidden += group.entries.size - group.tombstoneCount;
    return { entries: this.#size, tombstones: this.#heldTombstones, hidden };
  }

  /** Groups of failed owners. */
  *hiddenGroups(): Generator<OwnerGroup, void> {
    for (const owners of this.#groups.values()) {
      for (const group of owners.values()) if (group.state === 'hidden') yield group;
    }
  }

  /** Entries of one network: live, hidden and tombstones. */
  sizeOf(network: string): number {
    let size = 0;
    for (const space of spacesOf(network)) {
      for (const group of this.#groups.get(space)?.values() ?? []) size += group.entries.size;
    }
    return size;
  }

  #matchingNetworks(filter: {
    network?: string | undefined;
    table?: string | undefined;
  }): readonly string[] {
    if (filter.network !== undefined) return [filter.network];
    if (filter.table === undefined) return sortedTexts(this.#networks.keys());
    return sortedTexts(this.#networksByTable.get(filter.table) ?? []);
  }

  #table(network: string, table: string): Table {
    let tables = this.#networks.get(network);
    if (tables === undefined) {
      tables = new Map();
      this.#networks.set(network, tables);
    }
    let tree = tables.get(table);
    if (tree === undefined) {
      tree = new RadixTree<StoredEntry>();
      tables.set(table, tree);
      const networks = this.#networksByTable.get(table) ?? new Set();
      this.#networksByTable.set(table, networks.add(network));
    }
    return tree;
  }

  /** Removes an entry from its tree, and removes an emptied table from both indexes. */
  #unlink(entry: StoredEntry): void {
    const { network, table, key } = entry;
    const tables = this.#networks.get(network);
    const tree = tables?.get(table);
    if (tables === undefined || tree === undefined) return;
    tree.delete(key);
    if (tree.size > 0) return;
    tables.delete(table);
    if (tables.size === 0) this.#networks.delete(network);
    const networks = this.#networksByTable.get(table);
    networks?.delete(network);
    if (networks?.size === 0) this.#networksByTable.delete(table);
  }

  /** Removes an entry from its group. @returns false if it was already removed */
  #ungroup(entry: StoredEntry): boolean {
    const { group, retention, isDeleted } = entry;
    if (!group.entries.delete(entry)) return false;
    const isGone = group.state === 'gone';
    if (isDeleted) {
      this.#tombstonesOf(group).delete(retention as Retention);
      group.tombstoneCount -= 1;
      if (!isGone) this.#heldTombstones -= 1;
    } else {
      countLive(group, entry.table, -1);
      if (isGone) this.#retiredLive -= 1;
    }
    if (isGone) return true;
    this.#size -= 1;
    if (group.entries.size === 0) this.#dropGroup(group);
    return true;
  }

  #tombstonesOf({ network }: OwnerGroup): Tombstones {
    return isLasting(network) ? this.#lastingTombstones : this.#tombstones;
  }

  #dropGroup(group: OwnerGroup): void {
    const owners = this.#groups.get(group.network);
    if (owners?.get(group.owner) !== group) return;
    owners.delete(group.owner);
    this.#present.delete(group.network);
    if (owners.size === 0) this.#groups.delete(group.network);
  }
}

function countLive(group: OwnerGroup, table: string, change: 1 | -1): void {
  const count = (group.liveCounts.get(table) ?? 0) + change;
  if (count > 0) group.liveCounts.set(table, count);
  else group.liveCounts.delete(table);
}

import type { BulkSyncWriter, ComparedSpace, KeptTableEvent } from '../../codec/index.ts';
import { encodeNetworkEvent, GOSSIP_TYPE, wrapGossip } from '../../codec/index.ts';
import { tupleKey } from '../store/names.ts';
import type { StoredEntry } from '../store/entries/entry.ts';
import { expiryOf } from '../store/entries/entry.ts';
import { isLasting, spaceOf } from '../store/names.ts';
import type { TableState } from '../engine/table-state.ts';
import {
  boundsOf,
  differingEntries,
  hasOtherSum,
  rangeOfOwner,
  summarizeParts,
  summarizeSpace,
} from './ranges.ts';

/*
 * The content of a bulk sync: all entries of the networks or only this node's, including tombstones and
 * hidden entries. They are read in chunks from a snapshot. Each chunk starts with our own attachments,
 * and an owner's attachment precedes its first entry, so a receiver that missed the join accepts them.
 *
 * A Go node gets attachments only if it announces support, because otherwise an older one would replace a
 * newer one in its relay queue. It learns them from push/pull and gossip instead. The exception is a
 * returning member, whose attachments it has dropped: they are resent with its entries (`go-peers.ts`).
 *
 * Network-owned entries (`names.ts`) have no owner to send them. So unless there are many, every answer
 * includes all of them, even with the `own` scope. A joiner then has whatever any responder had.
 *
 * A request for a member's own entries may carry a summary: the sums of what the requester already holds.
 * The answer leaves out the ranges with equal sums.
 */

/** Whether a sync carries all entries or only the sender's. */
export type SyncScope = 'all' | 'own';

/** Selects the content of a sync. */
export interface SyncContent {
  readonly networks: readonly string[];
  readonly scope: SyncScope;
  /** Send only these owners' entries, preceded by their attachments. Null uses `scope`. */
  readonly owners: readonly string[] | null;
  /** Specific entries to send, or null. */
  readonly entries: readonly StoredEntry[] | null;
  /** Whether attachments precede the entries. */
  readonly hasAttachments: boolean;
  /** Which network-owned entries to send. */
  readonly lasting: SyncScope | 'none';
  /** The sums of what the receiver already holds. */
  readonly summary: readonly ComparedSpace[];
}

/** Summarizes what we hold of the entries that a peer would send for the scope `own`. */
export function summaryFor({ store }: TableState, peer: string, network: string): ComparedSpace[] {
  const summary: ComparedSpace[] = [];
  if (store.findGroup(network, peer) !== undefined)
    summary.push(summarizeParts(store, network, rangeOfOwner(peer)));
  if (store.lastingCount([network]) > 0)
    summary.push(summarizeSpace(store, spaceOf(network, 'network')));
  return summary;
}

/** Walks the selected entries and writes them into chunks. */
export class SyncWalk {
  readonly #state: TableState;
  readonly #networks: readonly string[];
  readonly #hasAttachments: boolean;
  /** Owners whose attachments are sent even without entries. Cleared after the first chunk. */
  #owners: readonly string[];
  readonly #entries: Iterator<StoredEntry, void>;
  #isDone = false;
  /** The attachment most recently handled in this chunk. */
  #lastNode: string | null = null;
  #lastNetwork = '';

  constructor(state: TableState, o: SyncContent) {
    const { networks, scope, owners } = o;
    this.#state = state;
    this.#networks = networks;
    this.#hasAttachments = o.hasAttachments;
    this.#owners = owners ?? [];
    const lasting = o.lasting === 'none' ? [] : networks.map((name) => spaceOf(name, 'network'));
    const { localName, store } = state;
    const summaries = new Map(o.summary.map((space) => [space.name, space]));
    const inNetwork = (network: string): Iterable<StoredEntry> => {
      if (owners !== null) return entriesOf(state, [network], owners);
      const summary = summaries.get(network);
      // Copied now, because a key that is overwritten during the walk moves to another range.
      return summary === undefined
        ? entriesWithin(state, [network], scope)
        : [...differingEntries(store, localName, summary)];
    };
    const isWanted = (space: string): boolean => {
      const [whole] = boundsOf(summaries.get(space)?.ranges ?? []);
      return whole === undefined || hasOtherSum(store, space, whole);
    };
    this.#entries = concat([
      o.entries ?? [],
      ...networks.map(inNetwork),
      entriesWithin(state, lasting.filter(isWanted), o.lasting === 'all' ? 'all' : 'own'),
    ]);
  }

  /** Whether everything has been put into chunks. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /**
   * Fills one chunk, item by item.
   *
   * @param chunk - receives the messages
   * @param maxBytes - the chunk ends with the entry that reaches this
   * @returns a generator that yields the bytes of each item
   */
  *fill(chunk: BulkSyncWriter, maxBytes: number): Generator<number, void> {
    const written = new Set<string>();
    this.#lastNode = null;
    const { localName } = this.#state;
    let chunkBytes = 0;
    for (const network of this.#networks) {
      chunkBytes += this.#addAttachment(chunk, written, network, localName);
      for (const owner of this.#owners) {
        const bytes = this.#addAttachment(chunk, written, network, owner);
        chunkBytes += bytes;
        yield bytes;
      }
    }
    this.#owners = [];
    while (chunkBytes < maxBytes) {
      const step = this.#entries.next();
      if (step.done === true) {
        this.#isDone = true;
        return;
      }
      const entry = step.value;
      let bytes = 0;
      if (entry.group.state !== 'gone') {
        bytes += this.#addAttachment(chunk, written, entry.network, entry.owner);
        bytes += chunk.addTableEvent(eventOf(this.#state, entry));
      }
      chunkBytes += bytes;
      yield bytes;
    }
  }

  #addAttachment(
    chunk: BulkSyncWriter,
    written: Set<string>,
    network: string,
    node: string,
  ): number {
    if (!this.#hasAttachments) return 0;
    // One owner's entries are usually adjacent.
    if (node === this.#lastNode && network === this.#lastNetwork) return 0;
    this.#lastNode = node;
    this.#lastNetwork = network;
    const id = tupleKey(network, node);
    if (written.has(id)) return 0;
    written.add(id);
    const { attachments, localName } = this.#state;
    const attachment =
      node === localName ? attachments.own(network) : attachments.peer(node, network);
    if (attachment === undefined) return 0;
    const kind = attachment.isLeaving ? 'leave' : 'join';
    const inner = encodeNetworkEvent({ kind, time: attachment.time, node, network });
    return chunk.add(wrapGossip(GOSSIP_TYPE.networkEvent, inner));
  }
}

/** Converts an entry to an event that carries its remaining retention. */
export function eventOf({ countdown, options }: TableState, entry: StoredEntry): KeptTableEvent {
  const { time, owner, network, table, key, value, isDeleted } = entry;
  const expiresAt = expiryOf(entry);
  const isExpiring = (isDeleted || expiresAt > 0) && !isLasting(network);
  // Retention shrinks only on reaper ticks, so an entry passed between nodes between ticks would never
  // expire. Each hop therefore subtracts one tick.
  const leftMs = countdown.leftMs(expiresAt) - options.reapPeriodMs;
  return {
    kind: isDeleted ? 'delete' : 'create',
    time,
    owner,
    network,
    table,
    key,
    value,
    residualReapSeconds: isExpiring ? Math.max(1, Math.floor(leftMs / 1000)) : 0,
  };
}

function* concat(parts: readonly Iterable<StoredEntry>[]): Generator<StoredEntry, void> {
  for (const part of parts) yield* part;
}

function entriesWithin(
  state: TableState,
  spaces: readonly string[],
  scope: SyncScope,
): Iterable<StoredEntry> {
  return scope === 'all' ? allEntries(state, spaces) : entriesOf(state, spaces, [state.localName]);
}

function allEntries(state: TableState, networks: readonly string[]): Iterable<StoredEntry> {
  const snapshots = networks.flatMap((network) => state.store.snapshot({ network }));
  return (function* (): Generator<StoredEntry, void> {
    for (const { entries } of snapshots) {
      for (const [, entry] of entries.entries()) yield entry;
    }
  })();
}

/** Entries are immutable, so a copy of the list is a snapshot. */
function entriesOf(
  state: TableState,
  networks: readonly string[],
  owners: readonly string[],
): Iterable<StoredEntry> {
  const groups = networks.flatMap((network) =>
    owners.map((owner) => state.store.findGroup(network, owner)),
  );
  const copies = groups.map((group) => group?.entries.toArray() ?? []);
  return concat(copies);
}

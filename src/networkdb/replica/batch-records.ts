import { NO_HISTORY } from '../../codec/index.ts';
import type { Timer } from '../../runtime/index.ts';
import { isBatchRecord, RECORD_MS } from '../store/batches.ts';
import { deadlineOf, DeadlineQueue } from '../store/deadlines.ts';
import type {
  EntryLocation,
  EntryVersion,
  StoredEntry,
  TimedEntry,
  Tombstone,
} from '../store/entry.ts';
import { isTimed } from '../store/entry.ts';
import { compareText } from '../store/text-order.ts';
import { networkOf } from '../store/keyspaces.ts';
import { locationKey } from '../store/map-keys.ts';
import type { EntryStore } from '../store/store.ts';
import type { Expiry } from './expiry.ts';
import type { NodeServices } from './node-services.ts';

/*
 * Follows the live records of batches (`store/batches.ts`): when each ends, what they cost, and which keys they write.
 *
 * A record ends by the monotonic clock, and each sender says how long it has left. So no wrong date lengthens its life.
 * A date can shorten it once, on arrival, because the record may have waited in a queue. Its stub is final.
 *
 * A record holds values that may since have been deleted, and gives them to every joiner. So the tombstones of its keys
 * stay as long as it does, and whatever is sent or saved in bulk has the records first.
 */

type Context = Pick<NodeServices, 'clock' | 'life' | 'limits' | 'options' | 'slices'> & {
  readonly expiry: Expiry;
  readonly store: EntryStore;
};

/** What the replica does when a record's time is up. */
export interface RecordEnds {
  /** Replaces the record with its stub. */
  readonly expire: (record: TimedEntry) => void;
  /** Evicts a tombstone that was spared for the record. */
  readonly evict: (tombstone: Tombstone) => void;
}

interface Batch {
  readonly record: TimedEntry;
  readonly keys: readonly WrittenKey[];
  readonly bytes: number;
  /** The bytes of its network's records. */
  readonly total: { bytes: number };
  /** When it ends, on the monotonic clock. */
  readonly deadline: number;
  index: number;
}

/** A key that live records write. */
interface WrittenKey {
  readonly location: string;
  recordCount: number;
  /** The batch that wins. Only its write can be the key's entry. */
  newest: Batch;
  spared: Tombstone | null;
}

/** Writes are marked until their record has this long left. A member that refuses one has that time to fetch it. */
const UNMARKED_MS = 300_000;

/** The memory that a record takes beside its value, and that each of its writes takes beside its key. */
const RECORD_BYTES = 500;
const WRITE_BYTES = 200;

/**
 * Writers stop at `limits.maxBatchBytes`, or at twice that for deletes. But a keeper holds many networks, and the sides
 * of a partition count apart. At this many times the limit, a member ends its oldest records early.
 */
const MOST_LIMITS = 4;

/** The live records of batches. */
export class BatchRecords {
  /** The memory that they take. */
  bytes = 0;
  readonly #state: Context;
  readonly #ends: RecordEnds;
  readonly #batches = new Map<StoredEntry, Batch>();
  readonly #queue = new DeadlineQueue<Batch>();
  readonly #keys = new Map<string, WrittenKey>();
  readonly #totals = new Map<string, Batch['total']>();
  #timer: Timer | null = null;

  constructor(state: Context, ends: RecordEnds) {
    this.#state = state;
    this.#ends = ends;
  }

  get isEmpty(): boolean {
    return this.#batches.size === 0;
  }

  /** The memory that the records of some networks take. */
  bytesOf(isCounted: (network: string) => boolean): number {
    let total = 0;
    for (const [network, { bytes }] of this.#totals) if (isCounted(network)) total += bytes;
    return total;
  }

  /**
   * Begins the life of a record. Call it right after storing one, and before storing its writes.
   *
   * @param leftMs - how long its sender says that it lives
   */
  add(address: EntryLocation, writes: readonly EntryLocation[], leftMs: number): void {
    const { clock, expiry, store } = this.#state;
    const record = store.get(address.keyspace, address.table, address.key);
    if (!isTimed(record) || this.#batches.has(record)) return;
    const lifeMs = Math.min(leftMs, record.deadline - expiry.now(), RECORD_MS);
    if (lifeMs <= 0) return this.#ends.expire(record);
    const keys: WrittenKey[] = [];
    const bytes = writes.reduce(
      (sum, { key }) => sum + WRITE_BYTES + key.length,
      RECORD_BYTES + record.valueBytes,
    );
    const total = this.#totals.getOrInsert(networkOf(record.keyspace), { bytes: 0 });
    const batch = { record, keys, bytes, total, deadline: clock.now() + lifeMs, index: -1 };
    for (const write of writes) keys.push(this.#noteKey(locationKey(write), batch));
    this.#batches.set(record, batch);
    this.#queue.add(batch);
    this.#count(batch, 1);
    if (this.#queue.first === batch) this.#schedule();
    this.#makeRoom();
  }

  /**
   * Stops counting the records of a network whose entries are being dropped. They live on, because a hand-over may
   * still be sending them.
   */
  forget(network: string): void {
    this.#totals.delete(network);
  }

  /** The whole seconds that a record has left. 0 if it has ended. */
  secondsLeft(record: StoredEntry): number {
    const deadline = this.#batches.get(record)?.deadline ?? -Infinity;
    return Math.max(0, Math.floor((deadline - this.#state.clock.now()) / 1_000));
  }

  /**
   * Returns an entry as the tables file has it. A record's deadline is by its writer's clock, so its line has the date
   * at which it ends by ours. That takes the place of `outlasts`, which means nothing unless it is after the deadline.
   */
  asSaved(entry: StoredEntry): EntryLocation & EntryVersion {
    if (!isTimed(entry) || !isBatchRecord(entry)) return entry;
    const { keyspace, table, key, time, owner, value, deadline } = entry;
    const endsAt = this.#state.expiry.now() + 1_000 * this.secondsLeft(entry);
    const history = { ...NO_HISTORY, outlasts: Math.min(endsAt, deadline) };
    return { keyspace, table, key, time, owner, isDeleted: false, value, history, serial: 0 };
  }

  /** How long a record from the tables file has left. None, if the date must have been set back since. */
  savedLeftMs({ history, value }: EntryVersion): number {
    const leftMs = (history.outlasts || deadlineOf(value)) - this.#state.expiry.now();
    return leftMs > RECORD_MS ? 0 : leftMs;
  }

  /** The record without which no member may take an entry, if there is one. */
  recordOf(entry: StoredEntry): StoredEntry | undefined {
    if (this.isEmpty) return undefined;
    const batch = this.#keys.get(locationKey(entry))?.newest;
    if (batch?.record.time !== entry.time || batch.record.owner !== entry.owner) return undefined;
    const isYoung = batch.deadline - this.#state.clock.now() > UNMARKED_MS;
    // An entry that was dropped together with its record is sent from a snapshot, which has both.
    const canSend = batch.record.page !== null || entry.group.state === 'gone';
    return isYoung && canSend ? batch.record : undefined;
  }

  /**
   * Prepares entries for a transfer that sends the last first, and gives up when one is refused. It adds the records
   * that they need, and moves all records to the end.
   */
  withRecords(entries: StoredEntry[]): StoredEntry[] {
    const records = new Set<StoredEntry>();
    for (const entry of entries) {
      const record = isBatchRecord(entry) ? entry : this.recordOf(entry);
      if (record !== undefined) records.add(record);
    }
    if (records.size === 0) return entries;
    return [...entries.filter((entry) => !isBatchRecord(entry)), ...records];
  }

  /** Whether a live record writes a key, whose tombstone must therefore stay. */
  writes(address: EntryLocation): boolean {
    return !this.isEmpty && this.#keys.has(locationKey(address));
  }

  /** Keeps a tombstone that is due for eviction until no record {@link writes} its key. */
  spare(tombstone: Tombstone): void {
    (this.#keys.get(locationKey(tombstone)) as WrittenKey).spared = tombstone;
    this.#state.store.tombstones.exempt(tombstone);
  }

  #noteKey(location: string, batch: Batch): WrittenKey {
    const key = this.#keys.getOrInsert(location, {
      location,
      recordCount: 0,
      newest: batch,
      spared: null,
    });
    const [known, { time, owner }] = [key.newest.record, batch.record];
    if ((time - known.time || compareText(owner, known.owner)) >= 0) key.newest = batch;
    key.recordCount += 1;
    return key;
  }

  #count({ bytes, record, total }: Batch, sign: 1 | -1): void {
    this.bytes += sign * bytes;
    total.bytes += sign * bytes;
    const network = networkOf(record.keyspace);
    if (this.#totals.get(network)?.bytes === 0) this.#totals.delete(network);
  }

  #makeRoom(): void {
    const { limits, options } = this.#state;
    // The last one stays whatever its size, so that a small limit still lets one batch at a time through.
    while (this.bytes > MOST_LIMITS * options.limits.maxBatchBytes && this.#batches.size > 1) {
      limits.reached('maxBatchBytes');
      this.#end(this.#queue.first as Batch);
    }
  }

  #schedule(): void {
    const { clock, life, slices } = this.#state;
    const { first } = this.#queue;
    this.#timer?.cancel();
    if (first === undefined) return;
    const delayMs = Math.max(0, Math.ceil(first.deadline - clock.now()));
    this.#timer = life.after(delayMs, () => slices.start(this.#endDue(), () => this.#schedule()));
  }

  *#endDue(): Generator<number, void> {
    const queue = this.#queue;
    while (queue.first !== undefined && queue.first.deadline <= this.#state.clock.now()) {
      const batch = queue.first;
      this.#end(batch);
      yield batch.bytes;
    }
  }

  #end(batch: Batch): void {
    if (batch.record.page !== null) this.#ends.expire(batch.record);
    this.#batches.delete(batch.record);
    this.#queue.delete(batch);
    this.#count(batch, -1);
    for (const key of batch.keys) {
      key.recordCount -= 1;
      if (key.recordCount > 0) continue;
      this.#keys.delete(key.location);
      const { spared } = key;
      if (spared === null || spared.page === null || spared.group.state === 'gone') continue;
      this.#ends.evict(spared);
    }
  }
}

import { encodeTableEventMessage, keepBytes, NO_HISTORY } from '../../../codec/index.ts';
import { StateError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { BatchWrite } from '../../store/batches.ts';
import { idOf, pack, RECORD_MS, recordAddress } from '../../store/batches.ts';
import { withDeadline } from '../../store/deadlines.ts';
import type { EntryLocation, EntryVersion, StoredEntry } from '../../store/entry.ts';
import { newEntry, OwnerGroup } from '../../store/entry.ts';
import { isEndNotice } from '../../store/headroom.ts';
import { isLasting, networkOf, NEVER } from '../../store/keyspaces.ts';
import { locationKey } from '../../store/map-keys.ts';
import { entryBytes } from '../../store/table-bytes.ts';
import type { Router } from '../spread/router.ts';
import { serialOf } from './stamps.ts';
import { hasHolderOf3 } from './v3/holders.ts';

/*
 * Collects the writes of `Network.batch`, and then makes them as one record (`store/batches.ts`). All get the latest of
 * the times that they would have had singly. So each beats what its writer has seen, and of two batches, the same one
 * wins on every key.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'expiry'
  | 'localName'
  | 'nodes'
  | 'options'
  | 'random'
  | 'replica'
  | 'store'
  | 'versionVectors'
>;

/** What a batch needs of the writer. */
interface Writer {
  checkGrowth(address: EntryLocation, growth: number, subject: string): void;
  publish(kind: 'update' | 'delete', address: EntryLocation, version: EntryVersion): void;
}

/** The error for a misuse of `Network.batch`. */
export function misuse(problem: string): StateError {
  return new StateError('ERR_ARGUMENT_INVALID', `batch: ${problem}`, {});
}

/** The writes of a running batch, as entries that are not in the store. */
export class Batch {
  readonly #state: Context;
  readonly #network: string;
  readonly #entries = new Map<string, StoredEntry>();
  readonly #groups = new Map<string, OwnerGroup>();
  #time = 0;
  #misuse: StateError | null = null;

  constructor(state: Context, network: string) {
    this.#state = state;
    this.#network = network;
  }

  /** What the batch has written to a key. */
  get(address: EntryLocation): StoredEntry | undefined {
    return this.#entries.get(locationKey(address));
  }

  /** Throws for a misuse. So will the batch, because an async function between the two would hide the error. */
  refuse(problem: string): never {
    throw (this.#misuse = misuse(problem));
  }

  /** @throws StateError `ERR_ARGUMENT_INVALID` unless a batch can write to the table */
  checkTable({ keyspace, table }: EntryLocation): void {
    const network = networkOf(keyspace);
    const name = JSON.stringify(table);
    if (network !== this.#network)
      this.refuse(`the table ${name} is on ${network}, but the batch is on ${this.#network}`);
    if (!isLasting(keyspace)) this.refuse(`the table ${name} must have lifetime: 'network'`);
  }

  add(address: EntryLocation, version: EntryVersion): void {
    const group = this.#groups.getOrInsertComputed(
      address.keyspace,
      () => new OwnerGroup(address.keyspace, version.owner, 'present'),
    );
    this.#entries.set(locationKey(address), newEntry(group, address, version, 0));
    this.#time = Math.max(this.#time, version.time);
  }

  /** Stores and sends the writes, or throws before anything has changed. */
  commit(writer: Writer, router: Router): void {
    if (this.#misuse !== null) throw this.#misuse;
    if (this.#entries.size === 0) return;
    const state = this.#state;
    const { expiry, localName: owner, replica } = state;
    const time = this.#time;
    const entries = [...this.#entries.values()];
    this.#checkRoom(writer, entries);
    const writes = entries.map((entry): BatchWrite => {
      const { keyspace, table, key, isDeleted, value, history } = entry;
      const serial = isDeleted ? 0 : serialOf(state, entry);
      return { keyspace, table, key, time, owner, isDeleted, value, history, serial };
    });
    const packed = pack(writes);
    const bytes = withDeadline(packed, expiry.now() + RECORD_MS);
    this.#checkSize(bytes.length, 'limits.maxValueBytes', state.options.limits.maxValueBytes);
    const address = recordAddress(this.#network, idOf({ time, owner }, packed));
    const value = keepBytes(bytes);
    const record = { time, owner, isDeleted: false, value, history: NO_HISTORY, serial: 0 };
    const residualReapSeconds = RECORD_MS / 1_000;
    const encode = (): Uint8Array =>
      encodeTableEventMessage({ kind: 'create', ...address, ...record, residualReapSeconds });
    if (state.options.oversize === 'reject')
      this.#checkSize(encode().length, 'the room in a packet', router.gossip.eventRoomBytes);

    const hasRecord = !hasHolderOf3(state, this.#network);
    replica.watches.together(() => {
      if (hasRecord) {
        replica.write(address, record, 0, 'local', null);
        replica.batches.add(address, writes, RECORD_MS);
      }
      for (const it of writes) replica.write(it, it, it.isDeleted ? NEVER : 0, 'local');
      if (hasRecord) router.publish(address, value.length, encode);
      else for (const it of writes) writer.publish(it.isDeleted ? 'delete' : 'update', it, it);
    });
  }

  #checkRoom(writer: Writer, entries: readonly StoredEntry[]): void {
    const { attachments, options, replica, store } = this.#state;
    let growth = 0;
    for (const { keyspace, table, key, isLive, valueBytes } of entries) {
      const held = store.get(keyspace, table, key);
      if (held?.isLive === true) growth -= entryBytes(key, held.valueBytes);
      if (isLive && !isEndNotice(keyspace, valueBytes)) growth += entryBytes(key, valueBytes);
    }
    const firstLive = entries.find(({ isLive }) => isLive);
    if (firstLive !== undefined) writer.checkGrowth(firstLive, growth, 'the batch with the key');

    // Deletes may be what frees the tables, so they get as much again.
    const limitBytes = (firstLive === undefined ? 2 : 1) * options.limits.maxBatchBytes;
    if (replica.batches.bytes < limitBytes) return;
    const usedBytes = replica.batches.bytesOf((it) => attachments.joined(it) !== undefined);
    if (usedBytes < limitBytes) return;
    const text =
      `the batches of the last 15 minutes take ${usedBytes} bytes, and limits.maxBatchBytes is ${options.limits.maxBatchBytes}: ` +
      'try again later, write without a batch, or raise the limit';
    throw new StateError('ERR_TABLES_FULL', text, {
      network: this.#network,
      usedBytes,
      limitBytes,
    });
  }

  #checkSize(sizeBytes: number, limit: string, limitBytes: number): void {
    if (sizeBytes <= limitBytes) return;
    const text = `the batch is too large: ${sizeBytes} bytes, but ${limit} is ${limitBytes}; split it`;
    const fields = { network: this.#network, sizeBytes, limitBytes };
    throw new StateError('ERR_VALUE_TOO_LARGE', text, fields);
  }
}

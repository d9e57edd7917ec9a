import type { KeptTableEvent, TableEventReader } from '../../codec/index.ts';
import { asKeyspace, decodeBatchRecord, encodeBatchRecord } from '../../codec/index.ts';
import { CodecError } from '../../runtime/index.ts';
import { hashOf } from './checksums.ts';
import { payloadOf } from './deadlines.ts';
import type { EntryLocation, EntryVersion } from './entry.ts';
import { isExpiredStub } from './expired-stubs.ts';
import { isExpiring, isLasting, keyspaceOf, networkOf } from './keyspaces.ts';
import type { TableLocation } from './map-keys.ts';
import { serialOfHash } from './version-vectors.ts';

/*
 * A batch (`Network.batch`) is sent and saved as one entry of a hidden, expiring table: its record. The value lists the
 * batch's writes, which all have the record's time and owner. Whoever stores a record stores its writes in the same
 * step. From then on they are ordinary entries, which copies and repairs carry too, in any order. So while a sender's
 * record is young, it marks each of them with the record's id, and a member without that record refuses them.
 *
 *   0 ── the writes are marked ── 10 minutes ── they travel singly ── 15 minutes ── the record ends
 *
 * `replica/batch-records.ts` keeps that time. A record is no entry to a program or to a limit on entries.
 */

/** The table of the records. Programs cannot use the name. */
export const BATCH_TABLE = '\0batches';

/** How long a record lives. */
export const RECORD_MS = 900_000;

/** A write of a batch. */
export type BatchWrite = EntryLocation & EntryVersion;

/** A write that was read from a record. */
export type UnpackedWrite = TableEventReader & EntryVersion;

/** What a record has in place of the keyspace of a write, so that it cannot name another network. */
const PLAIN = asKeyspace('');
const EXPIRING = asKeyspace('\0');

export function isBatchRecord(at: TableLocation): boolean {
  return at.table === BATCH_TABLE && isLasting(at.keyspace) && isExpiring(at.keyspace);
}

/** Whether a version is a record with its writes, and not the stub or tombstone of one. */
export function isWholeRecord(
  address: TableLocation,
  version: Pick<EntryVersion, 'isDeleted' | 'value'>,
): boolean {
  return isBatchRecord(address) && !version.isDeleted && !isExpiredStub(version.value);
}

/** Where the record with an id is stored. */
export function recordAddress(network: string, id: number): EntryLocation {
  return { keyspace: keyspaceOf(network, 'network', true), table: BATCH_TABLE, key: String(id) };
}

/** The id of a record, which ties what `pack` returns to the time and owner of its batch. */
export function idOf(
  { time, owner }: Pick<EntryVersion, 'time' | 'owner'>,
  bytes: Uint8Array,
): number {
  const fields = { keyspace: PLAIN, table: '', key: '', owner, time, isDeleted: false };
  return serialOfHash(hashOf(fields, bytes));
}

/** Returns the value of a record, without its deadline. The writes' time and owner are left out. */
export function pack(writes: readonly BatchWrite[]): Uint8Array {
  return encodeBatchRecord(writes.values().map(packed));
}

function packed(write: BatchWrite): KeptTableEvent {
  const { table, key, value, history, serial } = write;
  const kind = write.isDeleted ? 'delete' : 'update';
  const keyspace = isExpiring(write.keyspace) ? EXPIRING : PLAIN;
  const [time, owner, residualReapSeconds] = [0, '', 0];
  return { kind, time, owner, keyspace, table, key, value, residualReapSeconds, history, serial };
}

/**
 * Returns the writes of a whole record, or null if it is malformed or from a later release. A record that was written
 * again, as by an import of 3.0, has none: with its new time, they would beat the deletes that followed the batch.
 */
export function unpack(address: EntryLocation, record: EntryVersion): UnpackedWrite[] | null {
  const { keyspace } = address;
  const bytes = payloadOf({ keyspace, value: record.value });
  const plain = keyspaceOf(networkOf(keyspace), 'network');
  let writes: TableEventReader[];
  try {
    writes = decodeBatchRecord(bytes);
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
  if (address.key !== String(idOf(record, bytes))) return [];
  for (const write of writes) {
    if (write.table === BATCH_TABLE) return null;
    write.keyspace = write.keyspace === EXPIRING ? keyspace : plain;
    write.time = record.time;
    write.owner = record.owner;
    write.batch = 0;
  }
  return writes as UnpackedWrite[];
}

import { malformedError, requireWithin } from '../errors.ts';
import { requireName } from '../field-checks.ts';
import type { networkdb as schema } from '../generated/networkdb.js';
import { MAX_SERIAL_RANGES } from '../limits.ts';
import type { Keyspace } from './keyspace.ts';
import { asKeyspace } from './keyspace.ts';

/* Version vectors say which writes to lasting tables a member has seen. They travel inside a comparison message. */

/** The serial numbers from the first to the last, inclusive. */
export type SerialRange = readonly [first: number, last: number];

/** What a member remembers of one lasting table. */
export interface TableVector {
  readonly keyspace: Keyspace;
  readonly table: string;
  /** The Lamport time of the newest evicted tombstone, or 0. */
  readonly cutoff: number;
  /** The writes and touches that the member has seen. */
  readonly seen: readonly SerialRange[];
  /** The latest date that was used to expire the table's entries, even if the clock was wrong. 0 without expiry. */
  readonly date: number;
}

/** What a member remembers of the tables of one keyspace. */
export interface KeyspaceVectors {
  readonly keyspace: Keyspace;
  /** uint32. In a bulk sync, how many entries of the keyspace the sync covers. Otherwise 0. */
  readonly entries: number;
  /** uint32. How many of them were not sent, because the receiver with `storeId` held them. Both are absent for none. */
  readonly omitted?: number;
  readonly storeId?: number;
  readonly tables: readonly TableVector[];
}

/** Reads ranges from a flat list of their ends. @returns null unless all are ranges of safe, positive integers */
export function serialRangesOf(ends: readonly unknown[]): SerialRange[] | null {
  const ranges: SerialRange[] = [];
  for (let at = 0; at < ends.length; at += 2) {
    const [first, last] = [ends[at], ends[at + 1]];
    if (!isCount(first) || !isCount(last) || first === 0 || last < first) return null;
    ranges.push([first, last]);
  }
  return ranges;
}

/** Converts version vectors for the generated encoder. */
export function vectorFields({ keyspace, tables, ...counts }: KeyspaceVectors): object {
  const fields = tables.map(({ table, cutoff, seen, date }) => {
    return { table, cutoff, seen: seen.flat(), date };
  });
  return { ...counts, name: keyspace, tables: fields };
}

/** Converts decoded version vectors. @throws CodecError for invalid input, `ERR_CODEC_LIMIT` for too many ranges */
export function vectorsOf(decoded: readonly unknown[]): KeyspaceVectors[] {
  let count = 0;
  requireWithin('spaces of a memory', decoded.length, MAX_SERIAL_RANGES);
  return (decoded as readonly schema.SpaceMemory[]).map((vector) => {
    const { name, entries, tables, omitted, storeId } = vector;
    const keyspace = asKeyspace(requireName(name));
    const decodedTables: readonly unknown[] = tables;
    const read = (decodedTables as readonly schema.TableMemory[]).map(
      ({ table, cutoff, seen: ends, date }) => {
        count += Math.max(1, ends.length / 2);
        requireWithin('ranges of serial numbers', count, MAX_SERIAL_RANGES);
        const seen = serialRangesOf(ends);
        if (seen === null || !isCount(cutoff) || !isCount(date))
          throw malformedError('a memory has a wrong number');
        return { keyspace, table, cutoff, seen, date };
      },
    );
    return { keyspace, entries, tables: read, ...(omitted > 0 && { omitted, storeId }) };
  });
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

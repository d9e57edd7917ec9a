import { asKeyspace } from './keyspace.ts';
import type { Keyspace } from './keyspace.ts';
import { decodeBody, encodeBody } from '../bytes/protobuf.ts';
import type { WireTime } from '../bytes/wire-time.ts';
import { fromWireTime, toWireTime } from '../bytes/wire-time.ts';
import { requireName } from '../field-checks.ts';
import { malformedError, requireWithin } from '../errors.ts';
import { MAX_BULK_SYNC_NETWORKS, MAX_COMPARED_IDS, MAX_COMPARED_RANGES } from '../limits.ts';
import { networkdb as schema } from '../generated/networkdb.js';
import type { KeyspaceVectors } from './version-vectors.ts';
import { vectorsOf, vectorFields } from './version-vectors.ts';

/** The most owners that a request may list in `arriving` for one keyspace. */
export const MAX_ARRIVING = 64;

/*
 * The requests and replies that members use to compare tables. Each keyspace of entries has a list of
 * ranges, sorted by owner and time. Each range starts where the previous one ends.
 */

/** A range within a keyspace, and a summary of its entries. */
export interface ComparedRange {
  /** Owner, time and hash mark the end of the range, usually its last entry. */
  readonly owner: string;
  readonly time: WireTime;
  /** uint32. */
  readonly hash: number;
  /** `same`: equal or skipped. `checksum`: the sender's checksum. `ids`: the sender's entries. `differs`: in replies. */
  readonly kind: 'same' | 'checksum' | 'ids' | 'differs';
  /** int32 each, two for a checksum and two for each entry. */
  readonly hashes: readonly number[];
  /** Hashes of entries that are about to expire, which checksums exclude. */
  readonly late: readonly number[];
  /** uint32. In a range that differs, the number of the sender's entries. Absent for 0. */
  readonly count?: number;
}

/** The writes of one owner from a Lamport time on. */
export interface Arriving {
  readonly owner: string;
  readonly from: WireTime;
}

/** The ranges of one keyspace. */
export interface ComparedKeyspace {
  readonly name: Keyspace;
  readonly ranges: readonly ComparedRange[];
  /** uint32. In a reply about a whole keyspace, the total of its entries' Lamport times. Absent for 0. */
  readonly timeTotal?: number;
  /** In a request: the writes that links are still bringing to the sender. Absent for none. */
  readonly arriving?: readonly Arriving[];
}

/** A comparison request or reply. */
export interface Comparison {
  readonly node: string;
  readonly isAnswer: boolean;
  /** uint32. A reply repeats the number of its request. */
  readonly number: number;
  /** uint32. The start id of the sender's process. Absent for 0, which names none. */
  readonly process?: number;
  /** uint32. In a reply: the `process` of its request. Absent for 0. */
  readonly asker?: number;
  /** uint32. In a reply: the date by which its sender expires entries, in seconds since 1970. Absent for 0. */
  readonly date?: number;
  /** A Lamport time. Later writes may still be in flight. */
  readonly settled: WireTime;
  readonly keyspaces: readonly ComparedKeyspace[];
  /** In a reply: missing entries were sent by stream just before it. Absent for false. */
  readonly hasEntries?: boolean;
  /** In a reply: missing entries were left out, because the request named them as arriving. Absent for false. */
  readonly hasWithheld?: boolean;
  /** In a request: asks for the {@link KeyspaceVectors} of each keyspace whose checksum matches. Absent for false. */
  readonly wantsMemory?: boolean;
  /** In the reply to that, and at the end of a bulk sync. Absent for none. */
  readonly memories?: readonly KeyspaceVectors[];
  /** In a request: the ranges describe entries that a bulk sync is about to send. Absent for false. */
  readonly isOffer?: boolean;
  /**
   * In the reply to that, a uint32 for each range that is not skipped: an {@link OFFERED_CHECKSUM}, or a bit for each listed
   * entry that the receiver lacks. Absent for none.
   */
  readonly lacks?: readonly number[];
  /** uint32. In the same reply: changes when the receiver restarts or drops a network's entries. Absent for 0. */
  readonly storeId?: number;
  /** In a bulk sync request: a large answer should be offered first. Absent for false. */
  readonly wantsOffer?: boolean;
  /** In a request for a member's own entries: which lasting entries the answer covers. Absent for the default. */
  readonly lasting?: 'none' | 'all' | undefined;
  /** uint32. In a bulk sync request: the answer should stop if it carries fewer bytes per second. Absent for 0. */
  readonly minRate?: number | undefined;
  /** In a reply without a request: the numbers of the bulk sync requests whose answer has ended early. Absent for none. */
  readonly unfinished?: readonly number[];
  /** uint32. With that: the bytes per second of an answer that was too slow. Absent for 0, which means that it has failed. */
  readonly slowRate?: number;
  /** In an offer that is too large for a packet: the reply may still take one. Absent for false. */
  readonly replyByPacket?: boolean;
}

/** What the receiver of an offer says of a range's checksum. */
export const OFFERED_CHECKSUM = { same: 0, differs: 1, empty: 2 } as const;

const KINDS = ['same', 'checksum', 'ids', 'differs'] as const;
const LASTING = [undefined, 'none', 'all'] as const;

/** Encodes the body of a comparison. */
export function encodeComparison({ settled, keyspaces, ...message }: Comparison): Uint8Array {
  return encodeBody(schema.Comparison, {
    ...message,
    memories: (message.memories ?? []).map(vectorFields),
    lacks: (message.lacks ?? []) as number[],
    lasting: LASTING.indexOf(message.lasting),
    minRate: message.minRate ?? 0,
    unfinished: (message.unfinished ?? []) as number[],
    settled: toWireTime(settled),
    spaces: keyspaces.map(({ ranges, arriving = [], ...keyspace }) => ({
      ...keyspace,
      arriving: arriving.map(({ owner, from }) => ({ owner, from: toWireTime(from) })),
      ranges: ranges.map((range) => ({
        ...range,
        time: toWireTime(range.time),
        kind: KINDS.indexOf(range.kind),
        hashes: range.hashes as number[],
        late: range.late as number[],
      })),
    })),
  });
}

/** Decodes a comparison. @throws CodecError for invalid input, `ERR_CODEC_LIMIT` for too many ranges */
export function decodeComparison(data: Uint8Array): Comparison {
  const m = decodeBody('comparison', schema.Comparison, data);
  let count = 0;
  const keyspaces = (m.spaces as ReadKeyspace[]).map(({ name, ranges, timeTotal, arriving }) => {
    count += Math.max(1, ranges.length);
    requireWithin('ranges of a comparison', count, MAX_COMPARED_RANGES);
    requireWithin('arriving owners of a space', arriving.length, MAX_ARRIVING);
    return {
      name: asKeyspace(requireName(name)),
      ranges: ranges.map(rangeOf),
      ...(timeTotal > 0 && { timeTotal }),
      ...(arriving.length > 0 && { arriving: arriving.map(arrivingOf) }),
    };
  });
  const [node, settled] = [requireName(m.node), fromWireTime(m.settled)];
  const { isAnswer, number, process, asker, hasEntries, hasWithheld, wantsMemory } = m;
  const { isOffer, lacks, storeId, wantsOffer, minRate, unfinished, slowRate, replyByPacket } = m;
  const lasting = LASTING[m.lasting];
  requireWithin('ranges of a comparison', lacks.length, MAX_COMPARED_RANGES);
  requireWithin('unfinished requests', unfinished.length, MAX_BULK_SYNC_NETWORKS);
  return {
    ...{ node, isAnswer, number, settled, keyspaces },
    ...(process > 0 && { process }),
    ...(asker > 0 && { asker }),
    ...(m.date > 0 && { date: m.date }),
    ...(hasEntries && { hasEntries }),
    ...(hasWithheld && { hasWithheld }),
    ...(wantsMemory && { wantsMemory }),
    ...(m.memories.length > 0 && { memories: vectorsOf(m.memories) }),
    ...(isOffer && { isOffer }),
    ...(lacks.length > 0 && { lacks }),
    ...(storeId > 0 && { storeId }),
    ...(wantsOffer && { wantsOffer }),
    ...(lasting !== undefined && { lasting }),
    ...(minRate > 0 && { minRate }),
    ...(unfinished.length > 0 && { unfinished }),
    ...(slowRate > 0 && { slowRate }),
    ...(replyByPacket && { replyByPacket }),
  };
}

/** Decoding fills in every field, which the generated types do not say. */
type ReadKeyspace = Omit<Required<ComparedKeyspace>, 'ranges' | 'arriving'> & {
  ranges: ReadRange[];
  arriving: ReadArriving[];
};
type ReadArriving = Pick<schema.Arriving, keyof Arriving>;
type ReadRange = Pick<schema.ComparedRange, keyof ComparedRange>;

function arrivingOf({ owner, from }: ReadArriving): Arriving {
  return { owner, from: fromWireTime(from) };
}

function rangeOf(m: ReadRange): ComparedRange {
  const { owner, hash, count, hashes, late } = m;
  const kind = KINDS[m.kind];
  if (kind === undefined) throw malformedError('a comparison range has an unknown kind');
  const ids = Math.max(hashes.length, late.length) / 2;
  requireWithin('entries of a range', ids, MAX_COMPARED_IDS);
  const isWhole = hashes.length % 2 === 0 && late.length % 2 === 0;
  if (!isWhole || (kind === 'checksum' && hashes.length !== 2)) {
    throw malformedError('a comparison range has the wrong number of hashes');
  }
  const time = fromWireTime(m.time);
  return { owner, time, hash, kind, hashes, late, ...(count > 0 && { count }) };
}

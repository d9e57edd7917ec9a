import type { ComparedKeyspace, Keyspace } from '../../../codec/index.ts';
import { compoundMessageBytes, compoundPartBytes } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { currentWrite } from '../../replica/write.ts';
import { comparisonBytes, requestHead } from '../compare/client.ts';
import { summarizeKeyspace, summarizeOwners } from '../compare/ranges.ts';
import type { KeptWrite } from '../spread/write-numbers.ts';
import type { OwnWrites } from './own-writes.ts';

/*
 * The query of a poll (`polls.ts`) is one packet: our newest writes, and behind them the checksums of all that stands for
 * our writes at that moment (`own-writes.ts`). The checksums leave out nothing that it carries. So a match is as exact as
 * a reconciliation, also if the member has refused a write.
 */

export type QueryContext = Uses<
  | 'clock'
  | 'countdown'
  | 'counters'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'options'
  | 'replica'
  | 'store'
>;

/** What a poll is to confirm. */
export interface PollSubject {
  readonly network: string;
  readonly keyspaces: readonly Keyspace[];
  /** True for all their entries, whoever wrote them, because this node is leaving. False for its own writes. */
  readonly isHandOver: boolean;
}

/** One packet's writes and checksums. */
export interface PollQuery {
  readonly events: readonly Uint8Array[];
  readonly checksums: readonly ComparedKeyspace[];
}

/** An older write has arrived or been mended, and is not carried. */
const UNDER_WAY_MS = 2_000;

/**
 * A query has a checksum for at most this many other owners in a keyspace. Beyond that, it has one for the whole
 * keyspace, which also differs while anybody else's write is on its way.
 */
const MAX_OTHER_OWNERS = 6;

const LONGEST_NUMBER = 0xff_ff_ff_ff;

/**
 * Makes the query for a subject.
 *
 * @param kept - the writes to its network that not every link has carried, oldest first
 * @returns null if the checksums exceed a packet
 */
export function pollQuery(
  state: QueryContext,
  ownWrites: OwnWrites,
  { keyspaces, isHandOver }: PollSubject,
  kept: readonly KeptWrite[],
): PollQuery | null {
  const { clock, localName, membership, store } = state;
  const checksums = keyspaces.map((keyspace) => {
    const others = ownWrites.foreignGroups(keyspace).map(({ owner }) => owner);
    return isHandOver || others.length > MAX_OTHER_OWNERS
      ? summarizeKeyspace(store, keyspace)
      : summarizeOwners(store, keyspace, [localName, ...others]);
  });
  let roomBytes = membership.sender.packetRoomBytes - queryBytes(state, { events: [], checksums });
  if (roomBytes < 0) return null;
  const now = clock.now();
  const events: Uint8Array[] = [];
  for (const location of kept.toReversed()) {
    if (now - location.at > UNDER_WAY_MS) break;
    const write = keyspaces.includes(location.keyspace) ? currentWrite(state, location, now) : null;
    if (write === null) continue;
    if ((roomBytes -= compoundPartBytes(write.message.length)) < 0) break;
    events.unshift(write.message);
  }
  return { events, checksums };
}

/** The size of a query's message. */
export function queryBytes(
  state: Uses<'counters' | 'localName' | 'membership'>,
  { events, checksums }: PollQuery,
): number {
  const request = comparisonBytes(state, {
    ...requestHead(state, LONGEST_NUMBER),
    keyspaces: checksums,
  });
  const parts = [...events, request].map(({ length }) => compoundPartBytes(length));
  return compoundMessageBytes(parts.reduce((a, b) => a + b));
}

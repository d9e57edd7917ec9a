import type { ComparedKeyspace, Keyspace } from '../../../codec/index.ts';
import { compoundMessageBytes, compoundPartBytes } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { currentWrite } from '../../replica/write.ts';
import { comparisonBytes, requestHead } from '../compare/client.ts';
import { summarizeKeyspace, summarizeOwners } from '../compare/ranges.ts';
import type { KeptWrite } from '../spread/write-numbers.ts';
import type { OwnWrites } from './own-writes.ts';

/*
 * The query of a first poll (`first-polls.ts`) is one packet: our newest writes, and behind them the checksums of all
 * that stands for our writes at that moment (`own-writes.ts`). Unlike a later poll (`polls.ts`), its checksums leave out
 * nothing that it carries. So a match is as exact as a reconciliation, also if the member has refused a write.
 */

export type QueryContext = Uses<
  'clock' | 'countdown' | 'counters' | 'localName' | 'membership' | 'nodes' | 'options' | 'store'
>;

/** One packet's writes and checksums. */
export interface PollQuery {
  readonly events: readonly Uint8Array[];
  readonly checksums: readonly ComparedKeyspace[];
}

/** An older write has been gossiped, and is not carried. */
const UNDER_WAY_MS = 2_000;

/**
 * A query has a checksum for at most this many other owners in a keyspace. Beyond that, it has one for the whole
 * keyspace, which also differs while anybody else's write is on its way.
 */
const MAX_OTHER_OWNERS = 6;

const LONGEST_NUMBER = 0xff_ff_ff_ff;

/**
 * Makes the query for some keyspaces.
 *
 * @param kept - the writes to their network that not every link has carried, oldest first
 * @returns null if the checksums exceed a packet
 */
export function pollQuery(
  state: QueryContext,
  ownWrites: OwnWrites,
  keyspaces: readonly Keyspace[],
  kept: readonly KeptWrite[],
): PollQuery | null {
  const { clock, localName, membership, store } = state;
  const checksums = keyspaces.map((keyspace) => {
    const others = ownWrites.foreignGroups(keyspace).map(({ owner }) => owner);
    return others.length > MAX_OTHER_OWNERS
      ? summarizeKeyspace(store, keyspace)
      : summarizeOwners(store, keyspace, [localName, ...others]);
  });
  let partsBytes = 0;
  const makeRoomFor = ({ length }: Uint8Array): boolean => {
    partsBytes += compoundPartBytes(length);
    return compoundMessageBytes(partsBytes) <= membership.sender.packetRoomBytes;
  };
  const request = { ...requestHead(state, LONGEST_NUMBER), keyspaces: checksums };
  if (!makeRoomFor(comparisonBytes(state, request))) return null;
  const now = clock.now();
  const events: Uint8Array[] = [];
  for (const location of kept.toReversed()) {
    if (now - location.at > UNDER_WAY_MS) break;
    const write = keyspaces.includes(location.keyspace) ? currentWrite(state, location, now) : null;
    if (write === null) continue;
    if (!makeRoomFor(write.message)) break;
    events.unshift(write.message);
  }
  return { events, checksums };
}

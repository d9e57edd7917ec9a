import type { AliveMessage, DeadMessage, SuspectMessage } from '../../codec/index.ts';
import type { MemberTable } from '../members/member-table.ts';
import { nameHash } from '../members/member-table.ts';
import { isMember } from '../members/member.ts';

/*
 * What the teller of news (`teller.ts`) and its listeners (`listener.ts`) agree on. Times are shares of the probe
 * timeout, which is the longest round trip that a cluster expects.
 */

/** Says that a node is alive, suspect or dead. */
export type Claim = AliveMessage | SuspectMessage | DeadMessage;

/** An ack waits this long for a packet to share. */
export const ACK_SHARE: number = 1 / 16;
/** The teller looks at the acks this often, for one probe timeout at most. */
export const REVIEW_SHARE: number = 1 / 12;
/** If none has come for this long, and most have, it leaves the rest to its deputies. */
export const QUIET_SHARE: number = 1 / 8;
/** A seed waits this long for its joiner to tell of itself. */
export const JOINER_SHARE: number = 1 / 2;
/** An accuser waits this long for the spokesman to tell its accusation. */
export const ACCUSATION_SHARE: number = 1 / 8;
/** A deputy waits this long for the closing note. */
export const DEPUTY_SHARE = 1.5;
/** It sends a member that the note names this many copies, this far apart. They outlast a short outage, as gossip does. */
export const COPIES = 3;
export const COPY_SHARE = 0.4;

/** For this long, both sides remember what was told. */
export const RECENT_MS = 2_000;

/** A checksum of the members' names. It leaves out those that the news itself may add or remove. */
export function namesSum(table: MemberTable, except: readonly string[]): number {
  let sum = table.namesSum;
  for (const name of new Set(except)) {
    const record = table.get(name);
    if (record !== undefined && isMember(record)) sum = (sum - nameHash(name)) >>> 0;
  }
  return sum;
}

/** Orders the members anew for each telling. The first few are its deputies. */
export function deputyRank(name: string, id: number): number {
  return Math.imul(nameHash(name) ^ id, 0x9e37_79b1) >>> 0;
}

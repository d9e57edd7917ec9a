import type { MemberFacts } from '../members/member.ts';

/*
 * Tells which features of the protocol a peer supports. Only Go nodes lack any of them.
 */

type Peer = Pick<MemberFacts, 'versions'>;

/** The highest version of memberlist's protocol that a peer understands. */
export function maxVersionOf({ versions }: Peer): number | undefined {
  return versions[1];
}

/** Whether a peer answers a ping over a stream, as it does from protocol version 3 on. */
export function answersStreamPings(peer: Peer): boolean {
  return (maxVersionOf(peer) ?? 0) >= 3;
}

/** Whether a peer sends a nack when an indirect ping gets no answer, as it does from protocol version 4 on. */
export function sendsNacks(peer: Peer): boolean {
  return (maxVersionOf(peer) ?? 0) >= 4;
}

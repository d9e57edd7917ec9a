import type { MemberlistConfig } from '../config/config.ts';
import type { MemberFacts } from '../members/member.ts';

/*
 * What a peer can do. A member of this release can do everything.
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

/** The peers that can compare checksums in a push/pull. Nothing announces that, so each is tried once. */
export class ComparingPeers {
  readonly #wireHasChecksums: boolean;
  /** A restart replaces a member's facts, so we notice an upgrade. */
  readonly #withoutChecksums = new WeakSet<MemberFacts>();

  constructor({ wire }: Pick<MemberlistConfig, 'wire'>) {
    this.#wireHasChecksums = wire === 'protobuf';
  }

  mayInclude(peer: MemberFacts): boolean {
    return this.#wireHasChecksums && !this.#withoutChecksums.has(peer);
  }

  repliedWithoutChecksums(peer: MemberFacts): void {
    this.#withoutChecksums.add(peer);
  }
}

import type { MemberlistConfig } from '../config/config.ts';
import type { MemberFacts } from '../members/member.ts';

/*
 * Tells which features of the protocol a peer supports. Only Go nodes and earlier releases lack any of them.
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

/**
 * Tracks which peers can compare checksums in a push/pull, in place of exchanging their whole state. Peers do not
 * announce that ability, so we assume it until a peer replies without checksums.
 */
export class ComparingPeers {
  readonly #wireHasChecksums: boolean;
  /**
   * The peers that have replied without checksums. A restarted member gets a new `MemberFacts` object, so it is tried
   * again after an upgrade.
   */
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

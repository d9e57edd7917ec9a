import type { Address } from '../../runtime/index.ts';

/** The pings that the layer above can send, and what they have measured. */
export interface Pings {
  /** Pings a member. `done` is called when it has answered or the time is up. */
  roundTrip(member: string, timeoutMs: number, done: (isAnswered: boolean) => void): void;
  /**
   * The estimated round trip to a member, in milliseconds. It is capped at `probe.timeoutMs`, so that timeouts which
   * are derived from it stay bounded.
   */
  roundTripMsTo(member: string): number;
  /**
   * Finds out whether a process answers two pings, even if it has been declared failed. This node's stalls do not count.
   *
   * @param byStream - whether to ping over a stream too, for a path without UDP
   * @param awaitsKey - whether to wait past the timeout for a process that rejects our key. It is asked for a newer one,
   * for under two seconds, because only its answer tells a rotation that this node has missed from another cluster
   * @param done - also learns whether that stream found a closed port, or was rejected for its key or label
   */
  answers(
    peer: { readonly name: string; readonly address: Address },
    options: {
      readonly timeoutMs: number;
      readonly byStream: boolean;
      readonly awaitsKey?: boolean;
    },
    done: (hasAnswered: boolean, isTurnedAway?: boolean) => void,
  ): void;
  /** When a member last answered one of this node's probes, directly or by way of a helper. -Infinity if never. */
  probeAnsweredAt(member: string): number;
  /** Probes a member out of turn, because it is late in acknowledging writes. */
  overdue(member: string): void;
}

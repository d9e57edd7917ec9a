/**
 * Why a member is suspected. `silent`: it missed a probe, although its host accepted the connection. `unreachable`: it
 * missed a probe, and its host accepted no connection. `refused`: its link (the long-lived stream between it and this
 * node) broke, and a new connection was refused. `closed`: its link broke, and a new connection was accepted and then
 * closed.
 */
export type SuspicionReason = 'silent' | 'unreachable' | 'refused' | 'closed';

/** What the failure detector knows about other members, and about their view of this node. */
export interface Suspicions {
  /**
   * The members that missed the latest roll call, in which this node pings all members to count those that it can
   * reach (`roll-call.ts`). Once this method has been called, every suspicion starts a roll call.
   */
  silentMembers(): ReadonlySet<string>;
  /** Why this node suspects a member, even if it has not gossiped that. Null if it does not. */
  reasonFor(member: string): SuspicionReason | null;
  /** Calls a function, in the middle of an update, whenever a member's state or `reasonFor` may have changed. */
  watch(listener: (member: string) => void): void;
  /** The clock time since which the member table lists a member as suspect, or Infinity if it does not. */
  accusedSince(member: string): number;
  /** Whether the given member, or any member if none is given, has not answered since its link broke. */
  hasBrokenLink(member?: string): boolean;
  /** The clock time at which this node last learnt that another member may have suspected it; -Infinity if never. */
  suspectedAt(): number;
  /** The probe interval, or Infinity without probes. */
  suspectAfterMs(): number;
}

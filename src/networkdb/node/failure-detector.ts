import { hearsOfSuspicion } from '../older/index.ts';
import type { Uses } from '../replica/context.ts';

/**
 * What the node knows of suspicions. An add-on that flushes with `suspects: 'skip'` decides from it which suspects it
 * can do without, and whether others may have done without this node. Times are those of `LocalNode.clock`.
 */
export interface FailureDetector {
  /** A stall of this length can make this node a suspect: the probe interval. Infinity if probes are off. */
  readonly suspectAfterMs: number;
  /** When this node last learnt that another may have suspected it, or -Infinity. */
  readonly suspectedAt: number;
  /**
   * Why a member is a suspect, or null.
   *
   * - `silent`: it has missed a probe while its host held the connection open, as for a frozen process.
   * - `unreachable`: it has missed a probe, without that sign. It may be running, and not know that it is suspected.
   * - `refused`: its link broke, and its host refuses connections.
   * - `closed`: its link broke, and connections are accepted and closed, as by a sidecar.
   */
  reasonFor(member: string): 'silent' | 'unreachable' | 'refused' | 'closed' | null;
  /**
   * Since when the cluster has gossiped a member as suspect. Infinity if it does not, as while only this node suspects
   * it.
   */
  accusedSince(member: string): number;
  /**
   * Whether a member, or without one any member, has not answered since its link broke. It may suspect this node, and be
   * unable to say so. That lasts for a probe interval at most.
   */
  hasBrokenLink(member?: string): boolean;
  /** Whether a member has a `FailureDetector` too. Releases up to 1.1 have none. */
  runsOn(member: string): boolean;
}

export function failureDetector(
  state: Uses<'localName' | 'membership' | 'nodes' | 'options'>,
): FailureDetector {
  const { membership } = state;
  return {
    get suspectAfterMs() {
      return membership.readinessEvidence?.suspectAfterMs() ?? Infinity;
    },
    get suspectedAt() {
      return membership.readinessEvidence?.suspectedAt() ?? -Infinity;
    },
    reasonFor: (member) => membership.readinessEvidence?.suspicionOf(member) ?? null,
    accusedSince: (member) => membership.readinessEvidence?.accusedSince(member) ?? Infinity,
    hasBrokenLink: (member) => membership.readinessEvidence?.hasBrokenLink(member) ?? false,
    runsOn: (member) => hearsOfSuspicion(state, member),
  };
}

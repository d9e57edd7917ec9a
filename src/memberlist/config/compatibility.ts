import type { NodeState, VersionVector } from '../../codec/index.ts';
import { isMember } from '../members/member.ts';
import type { Rule } from '../../runtime/index.ts';
import { rule } from '../../runtime/index.ts';

/** The protocol versions that this node supports, in memberlist's numbering. */
export const PROTOCOL_VERSION = { min: 1, max: 5, current: 2 } as const;

/** Application protocol versions, each 0 to 255. */
export interface DelegateVersion {
  readonly min: number;
  readonly max: number;
  /** The version in use, from `min` to `max`. */
  readonly current: number;
}

export const delegateVersionRule: Rule<DelegateVersion> = rule.group<DelegateVersion>(
  { min: rule.integer(0, 0, 255), max: rule.integer(0, 0, 255), current: rule.integer(0, 0, 255) },
  ({ min, max, current }, validator) => {
    const path = 'delegateVersion.current';
    if (!validator.passed('delegateVersion.min', 'delegateVersion.max', path)) return;
    validator.integer(path, current, min, max);
  },
);

/** The version vector of this node. */
export function localVersions(config: {
  readonly protocolVersion: number;
  readonly delegateVersion: DelegateVersion;
}): VersionVector {
  const { min, max } = PROTOCOL_VERSION;
  const { protocolVersion, delegateVersion: delegate } = config;
  return Uint8Array.of(min, max, protocolVersion, delegate.min, delegate.max, delegate.current);
}

/**
 * Whether a version vector has six bytes and a valid protocol range.
 *
 * @remarks memberlist's alive sanity check; a vector of another length would crash older Go peers
 * when relayed.
 */
export function areSaneProtocolVersions(versions: VersionVector): boolean {
  const [min = 0, max = 0] = versions;
  return versions.length === 6 && min > 0 && max > 0 && min <= max;
}

/** The fields of a member record that the compatibility check reads. */
export interface VersionedNode {
  readonly name: string;
  readonly state: NodeState;
  readonly versions: VersionVector;
}

/**
 * Returns the first incompatible node, or null if there is none.
 *
 * It computes the range of versions that all live nodes in both lists understand. Every node's current protocol version
 * and delegate version must lie in that range.
 *
 * @param theirs - the peer's records; only alive nodes count
 * @param ours - the local records; alive and suspect nodes count
 * @remarks memberlist verifyProtocol
 */
export function findIncompatible(
  theirs: readonly VersionedNode[],
  ours: readonly VersionedNode[],
): VersionedNode | null {
  // Most nodes share one interned vector, so of consecutive nodes with the same vector only the first is checked.
  const nodes: VersionedNode[] = [];
  const add = (node: VersionedNode): void => {
    if (node.versions !== nodes.at(-1)?.versions) nodes.push(node);
  };
  for (const node of theirs) if (node.state === 'alive') add(node);
  for (const node of ours) if (isMember(node)) add(node);
  const range = { min: 0, max: 255, delegateMin: 0, delegateMax: 255 };
  for (const { versions } of nodes) {
    if (versions.length < 6) continue;
    const [min = 0, max = 0, , delegateMin = 0, delegateMax = 0] = versions;
    range.min = Math.max(range.min, min);
    range.max = Math.min(range.max, max);
    range.delegateMin = Math.max(range.delegateMin, delegateMin);
    range.delegateMax = Math.min(range.delegateMax, delegateMax);
  }
  for (const node of nodes) {
    const [, , current = 0, , , delegate = 0] = node.versions;
    if (current < range.min || current > range.max) return node;
    if (delegate < range.delegateMin || delegate > range.delegateMax) return node;
  }
  return null;
}

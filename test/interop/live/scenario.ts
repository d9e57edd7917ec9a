import type { Company } from '../suite/row.ts';
import type { Build, Family } from './builds.ts';
import type { Allowed } from './judge.ts';
import type { Mode } from './modes.ts';
import type { Kind } from './peer.ts';
import type { InteropCluster, MemberNode } from './cluster.ts';

/** A test in a mixed cluster of our members and Go's. Afterwards all must agree. */
export interface Scenario {
  readonly name: string;
  readonly family: Family;
  /** Selects the applicable modes. Defaults to all modes of the family. */
  readonly fits?: (mode: Mode, build: Build) => boolean;
  readonly allowed?: Allowed;
  /** The kinds that can be the acting node. Defaults to both. */
  readonly acting?: readonly Kind[];
  /** The acting kind in a quick run, if the other takes minutes. Alternates by default. */
  readonly quick?: Kind;
  /** Limits which rows may run concurrently. No limit by default. */
  readonly company?: Company;
  /** The number of machines, one per member. By default all members run on loopback. */
  readonly machines?: number;
  /**
   * @param acting - the kind of node that performs the scenario's action
   * @returns an optional note for the report
   */
  readonly run: (cluster: InteropCluster, acting: Kind) => Promise<string | undefined>;
}

export function otherKind(kind: Kind): Kind {
  return kind === 'ours' ? 'go' : 'ours';
}

/** Adds members of alternating kinds, starting with `acting`, and waits until all agree. */
export async function grow(
  cluster: InteropCluster,
  acting: Kind,
  size: number,
): Promise<MemberNode[]> {
  for (let at = 0; at < size; at += 1) {
    await cluster.add(at % 2 === 0 ? acting : otherKind(acting));
  }
  await cluster.agree();
  return [...cluster.nodes];
}

/** Formats a duration for the report. */
export function shown(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

/** The nodes as a tuple of at least two; the first is the acting one. */
export function actorAndRest(
  nodes: readonly MemberNode[],
): [MemberNode, MemberNode, ...MemberNode[]] {
  const [actor, second, ...rest] = nodes;
  if (actor === undefined || second === undefined)
    throw new Error('the scenario needs at least two members');
  return [actor, second, ...rest];
}

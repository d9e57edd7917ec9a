import type { NetworkDBOptions } from '../../../src/index.ts';
import type { Below, Step } from '../run/script.ts';
import type { Plan, Settings } from '../run/settings.ts';

/*
 * The plan of a run with full clusters. A member at a limit refuses or evicts what the others keep sending, so its
 * tables may never match theirs. Each step starts a cluster of its own with one low limit, so any can be left out.
 */

/** The limits on what a member stores, and values that `cluster.ts` exceeds. */
export const LOW_LIMITS = [
  { maxTombstones: 20 },
  { maxEntries: 40 },
  { maxBytes: 4_000 },
  { maxValueBytes: 200 },
  { maxNetworks: 2 },
  { maxNetworksPerNode: 2 },
  { maxNodes: 3 },
] as const satisfies readonly NonNullable<NetworkDBOptions['limits']>[];

const FULL_EVERY = 60;
const FIRST_FULL_SEED = 38;

export function isFullSeed(seed: number): boolean {
  return seed % FULL_EVERY === FIRST_FULL_SEED;
}

/** Turns the settings of a seed into the plan of such a run. A step's `other` is the index of its limit. */
export function fullPlanOf(drawn: Settings, below: Below): Plan {
  // Evictions have the most ways to go wrong, so every run has them. The other limits take turns.
  const others = LOW_LIMITS.length - 1;
  const turn = drawn.seed + Math.trunc(drawn.seed / FULL_EVERY);
  const steps = [0, 1 + ((2 * turn) % others), 1 + ((2 * turn + 1) % others)].map(
    (other, id): Step => ({
      id,
      kind: 'idle',
      node: 0,
      other,
      key: below(1 << 16),
      ms: below(5_000),
    }),
  );
  const own = { isFull: true, isPrompt: false, faults: ['idle'], nodes: 3 + below(3) } as const;
  return { settings: { ...drawn, ...own }, steps };
}

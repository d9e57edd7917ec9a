import type { Below, Step, StepKind } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';

/*
 * The plan of a run in which whole clusters end. In an ordinary run, some member always stays and keeps the entries.
 * Here each step starts a cluster of its own and ends it, so any can be left out.
 */

/** Where a cluster keeps its entries: in one file for all, in a file for each member, in one member's file, or nowhere. */
export const LAYOUTS = ['shared', 'each', 'one', 'none'] as const;

export type Layout = (typeof LAYOUTS)[number];

/** All members stop (`leave`), or some or all leave their network first (`exit`). */
const EPISODES = ['leave', 'exit'] as const satisfies StepKind[];

/** Each layout meets each episode. A shared file has the most ways to go wrong, so it does so three times. */
const ROUNDS: readonly Layout[] = [...LAYOUTS, 'shared', 'shared'];

/** In these, all members lose their power (`blackout`). */
const POWER_CUTS = (['each', 'shared', 'one'] as const).map((layout) => ({
  kind: 'blackout' as const,
  layout,
}));

/** The faults of the paths that such a run takes over from its seed. */
const OF_PATHS: readonly Fault[] = ['loss', 'jitter', 'duplicates', 'reorder'];

/** The drawn loss is up to a quarter. At that rate members fail by chance, and their stops are not orderly. */
const LOSS_SHARE = 0.1;

const ENDINGS_EVERY = 30;
const FIRST_ENDINGS_SEED = 25;

export function isEndingsSeed(seed: number): boolean {
  return seed % ENDINGS_EVERY === FIRST_ENDINGS_SEED;
}

/** Turns the settings of a seed into the plan of such a run. A step's `other` is the index of its layout. */
export function endingsPlanOf(drawn: Settings, below: Below): Plan {
  const ends = ROUNDS.flatMap((layout) => EPISODES.map((kind) => ({ kind, layout })));
  const steps = [...ends, ...POWER_CUTS].map(({ kind, layout }, id): Step => {
    return {
      id,
      kind,
      node: 0,
      other: LAYOUTS.indexOf(layout),
      key: below(1 << 16),
      ms: below(500),
    };
  });
  const faults = [...drawn.faults.filter((fault) => OF_PATHS.includes(fault)), ...EPISODES];
  const own = { isEndings: true, isPrompt: false, faults, nodes: 2 + below(5) } as const;
  return { settings: { ...drawn, ...own, lossRate: LOSS_SHARE * drawn.lossRate }, steps };
}

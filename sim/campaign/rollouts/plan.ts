import type { Below, Step, StepKind } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';

/*
 * The plan of a run of rollouts by programs that set no option for their safety. Each step starts a service of its own
 * and replaces all its replicas under one fault, so any can be left out.
 */

/** What stands between the new replicas and the old ones. */
export const HURDLES = ['silence', 'refusal', 'outage', 'freeze', 'partition', 'none'] as const;

export type Hurdle = (typeof HURDLES)[number];

/** Faults that never end by themselves (`dead-end.ts`). */
export const DEAD_ENDS = ['old key', 'dead pods', 'dead holders', 'moved seed'] as const;

const KIND = 'deploy' satisfies StepKind;

/** The faults of the paths that such a run takes over from its seed. */
const OF_PATHS: readonly Fault[] = ['jitter', 'duplicates', 'reorder'];

const ROLLOUTS_EVERY = 30;
const FIRST_ROLLOUTS_SEED = 16;

export function isRolloutsSeed(seed: number): boolean {
  return seed % ROLLOUTS_EVERY === FIRST_ROLLOUTS_SEED;
}

/**
 * Turns the settings of a seed into the plan of such a run. A step's `other` is the index of its hurdle or dead end, `ms` is how
 * long that lasts, and `key` is the seed of all else.
 */
export function rolloutsPlanOf(drawn: Settings, below: Below): Plan {
  const steps = [...HURDLES, ...DEAD_ENDS].map((_, id): Step => {
    return { id, kind: KIND, node: 0, other: id, key: below(1 << 16), ms: 5_000 + below(200_000) };
  });
  const faults: Fault[] = [...drawn.faults.filter((fault) => OF_PATHS.includes(fault)), KIND];
  return { settings: { ...drawn, isRollouts: true, isPrompt: false, faults }, steps };
}

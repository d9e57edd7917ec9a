import type { Below, Step, StepKind } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';
import type { Size } from './thresholds.ts';

/*
 * The plan of a large run: a busy service with many members, many entries or large values. Most runs are large in
 * only one way, and have few episodes, so that they take seconds.
 */

/** The episodes of `episodes.ts`. */
const EPISODES = ['deploy', 'bounce', 'crash', 'split', 'pause'] as const satisfies StepKind[];

/** `flush` is an episode of its own shape, whose first and last it is. */
export type Episode = (typeof EPISODES)[number] | 'flush';

/** One seed in so many is a large run. */
const LARGE_EVERY = 15;
const FIRST_LARGE_SEED = 13;

type Shape = Size & { readonly episodes: number };

/** Large seeds take these in turn. The first grows past 1,024 entries while it runs. */
const USUAL: readonly Shape[] = [
  { members: 3, entries: 960, valueBytes: 20, burst: 30, episodes: 5 },
  { members: 35, entries: 60, valueBytes: 2_000, burst: 5, episodes: 3 },
  { members: 4, entries: 4_200, valueBytes: 100, burst: 300, episodes: 5 },
  { members: 4, entries: 110, valueBytes: 40_000, burst: 5, episodes: 5 },
  { members: 18, entries: 120, valueBytes: 2_500, burst: 10, episodes: 4 },
  { members: 6, entries: 1_100, valueBytes: 200, burst: 30, episodes: 5 },
];

/** Many members with small settings, whose occasional flushes poll before they dial. */
const SETTINGS: Shape = { members: 40, entries: 30, valueBytes: 20, burst: 3, episodes: 4 };

/** The three slowest shapes come once in 300 seeds. */
const SHAPES: readonly Shape[] = [
  ...USUAL,
  ...USUAL.with(1, SETTINGS),
  ...USUAL.with(1, { members: 35, entries: 1_100, valueBytes: 20, burst: 300, episodes: 3 }),
  { members: 3, entries: 1_100, valueBytes: 20, burst: 33_000, episodes: 3 },
  { members: 131, entries: 30, valueBytes: 20, burst: 5, episodes: 3 },
];

export function isLargeSeed(seed: number): boolean {
  return seed % LARGE_EVERY === FIRST_LARGE_SEED;
}

/**
 * Turns the settings of a seed into the plan of a large run.
 *
 * @param faultOf - the fault that `--off` must name to remove a kind of step
 */
export function largePlanOf(
  drawn: Settings,
  below: Below,
  faultOf: (step: Pick<Step, 'kind'>) => Fault | null,
): Plan {
  const turn =
    drawn.variant.isAllLarge === true ? drawn.seed : Math.floor(drawn.seed / LARGE_EVERY);
  const shape = SHAPES[turn % SHAPES.length] as Shape;
  const { episodes, members, ...large } = shape;
  const unplayed: Episode[] = [];
  const steps = Array.from({ length: episodes }, (_, id): Step => {
    if (unplayed.length === 0) unplayed.push(...EPISODES);
    const isFlush = shape === SETTINGS && (id === 0 || id === episodes - 1);
    const kind = isFlush ? 'flush' : (unplayed.splice(below(unplayed.length), 1)[0] as Episode);
    // Faults last 0.3 to 19 s, so that only some get a member declared dead.
    const ms = Math.round(300 * 2 ** (below(61) / 10));
    return { id, kind, node: below(members), other: below(60), key: 0, ms };
  });
  const latencyMs = [0.05, 0.25, 0.25, 1, 5][below(5)] as number;
  const jitterMs = below(2) * latencyMs;
  const faults = [...new Set(steps.flatMap((step) => faultOf(step) ?? []))];
  if (jitterMs > 0) faults.push('jitter');
  return {
    settings: { ...drawn, large, isPrompt: false, faults, nodes: members, latencyMs, jitterMs },
    steps,
  };
}

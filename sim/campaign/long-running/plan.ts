import type { Fault, Plan, Settings } from '../run/settings.ts';
import type { Below, Step, StepKind } from '../run/script.ts';

/*
 * The plan of an old cluster. An ordinary run lasts a minute or two, which uses up no budget. In an old one the
 * budgets are tiny, every process is replaced many times, and members and files return after long absences.
 *
 * Each step is a whole episode that ends with a healthy cluster (`episodes.ts`), so any of them can be left out.
 */

/** The episodes, with their weights. They have the names of the ordinary steps that are most like them. */
const EPISODES = {
  setting: 3,
  deploy: 2,
  leave: 3,
  start: 3,
  split: 3,
  pause: 2,
  lone: 1,
  crash: 2,
  blackout: 1,
  idle: 1,
  burst: 1,
} as const satisfies Partial<Record<StepKind, number>>;

export type Episode = keyof typeof EPISODES;

const EPISODES_PER_RUN = 12;

/** The faults of the links that an old run takes over from its seed. Packets are lost only while members write. */
const OF_LINKS: readonly Fault[] = ['loss', 'jitter', 'duplicates', 'reorder'];

/**
 * Turns the settings of a seed into the plan of an old cluster.
 *
 * @param faultOf - the fault that `--off` must name to remove a kind of step
 */
export function oldPlanOf(
  drawn: Settings,
  below: Below,
  faultOf: (step: Pick<Step, 'kind'>) => Fault | null,
): Plan {
  const kinds = Object.entries(EPISODES).flatMap(([kind, weight]) =>
    new Array<Episode>(weight).fill(kind as Episode),
  );
  const steps = Array.from({ length: EPISODES_PER_RUN }, (_, id): Step => {
    const kind = kinds[below(kinds.length)] as Episode;
    return { id, kind, node: below(60), other: below(60), key: below(60), ms: below(60_000) };
  });
  const faults = new Set<Fault>([
    ...drawn.faults.filter((fault) => OF_LINKS.includes(fault)),
    ...steps.flatMap((step) => faultOf(step) ?? []),
    // Few member records. The other budgets are small in every old run.
    ...(below(2) === 0 ? (['tight'] as const) : []),
  ]);
  const nodes = 2 + below(3);
  return {
    settings: { ...drawn, isOld: true, isPrompt: false, faults: [...faults], nodes },
    steps,
  };
}

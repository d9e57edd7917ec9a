import type { Below, Step, StepKind } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';

/*
 * The plan of a turnover: a cluster on a sound network whose members are replaced and lost. In an ordinary run, nobody
 * can say how many members there should be. Here each step ends with all that should run, so any can be left out.
 */

/** The episodes of `episodes.ts`. They have the names of the ordinary steps that are most like them. */
const EPISODES = [
  'crash',
  'crash',
  'deploy',
  'vanish',
  'leave',
  'idle',
] as const satisfies StepKind[];

export type Episode = (typeof EPISODES)[number];

const EPISODES_PER_RUN = 6;

/**
 * Turns the settings of a seed into the plan of a turnover.
 *
 * @param faultOf - the fault that `--off` must name to remove a kind of step
 */
export function turnoverPlanOf(
  drawn: Settings,
  below: Below,
  faultOf: (step: Pick<Step, 'kind'>) => Fault | null,
): Plan {
  const steps = Array.from({ length: EPISODES_PER_RUN }, (_, id): Step => {
    const kind = EPISODES[below(EPISODES.length)] as Episode;
    return { id, kind, node: below(60), other: below(60), key: below(60), ms: below(60_000) };
  });
  const faults = [...new Set(steps.flatMap((step) => faultOf(step) ?? []))];
  const own = { isTurnover: true, isPrompt: false, faults, nodes: 3 + below(3) } as const;
  return { settings: { ...drawn, ...own }, steps };
}

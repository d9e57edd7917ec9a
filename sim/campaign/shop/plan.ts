import type { NetworkDBOptions } from '../../../src/networkdb/index.ts';
import type { Below, Step, StepKind } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';

/*
 * The plan of a shop: a tuned service that keeps flags and sessions behind a load balancer. Ordinary runs give each
 * write a value of its own, by which their rules recognise it. Programs write the same few values again and again.
 */

/** The episodes of `episodes.ts`. */
const EPISODES = [
  'pause',
  'pause',
  'pause',
  'split',
  'split',
  'crash',
  'deploy',
  'idle',
] as const satisfies StepKind[];

/** Each run ends with a `race`. */
export type Episode = (typeof EPISODES)[number] | 'race';

const EPISODES_PER_RUN = 8;

/** What the README, the guide and the tuning pages recommend. A run takes one of each row. */
const RECIPES: readonly (readonly NetworkDBOptions[])[] = [
  [
    {},
    { probe: { intervalMs: 250 } },
    { probe: { intervalMs: 250 }, suspicion: { mult: 8 } },
    { probe: { intervalMs: 500 } },
    { probe: { intervalMs: 2_000 } },
    { probe: { timeoutMs: 800 }, suspicion: { mult: 8 } },
    { profile: 'wan' },
  ],
  [{}, { gossip: { intervalMs: 50 } }, { gossip: { intervalMs: 100 } }],
  [
    {},
    { tables: { batchMs: 0 } },
    { tables: { batchMs: 50 } },
    { tables: { route: 'gossip', batchMs: 200 } },
  ],
];

const SESSION_WAITS_MS = [250, 1_000, 1_000, 5_000, 5_000];

/**
 * Turns the settings of a seed into the plan of a shop.
 *
 * @param faultOf - the fault that `--off` must name to remove a kind of step
 */
export function shopPlanOf(
  drawn: Settings,
  below: Below,
  faultOf: (step: Pick<Step, 'kind'>) => Fault | null,
): Plan {
  const oneOf = <T>(items: readonly T[]): T => items[below(items.length)] as T;
  const waitMs = oneOf(SESSION_WAITS_MS);
  const steps = Array.from({ length: EPISODES_PER_RUN }, (_, id): Step => {
    const kind = oneOf(EPISODES);
    // Faults last 0.3 to 19 s. Half the stalls end shortly before requests stop waiting, when only a suspicion lets a logout pass.
    const isClose = kind === 'pause' && below(2) === 0;
    const ms = Math.round(
      isClose ? (waitMs * (55 + below(40))) / 100 : 300 * 2 ** (below(61) / 10),
    );
    return { id, kind, node: below(60), other: below(60), key: below(1 << 16), ms };
  });
  steps.push({ ...(steps.at(-1) as Step), id: EPISODES_PER_RUN, kind: 'race' });
  const faults = [...new Set(steps.flatMap((step) => faultOf(step) ?? []))];
  const options = RECIPES.map(oneOf).reduce((all, one) => ({ ...all, ...one }));
  const shop = { options, waitMs };
  return { settings: { ...drawn, shop, isPrompt: false, faults, nodes: 3 + below(3) }, steps };
}

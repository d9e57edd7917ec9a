import type { Below, Step, StepKind } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';

/*
 * The plan of a run with tenants. Several services share a cluster, each on a network of its own. Each tenant has a
 * network too: the hubs hold them all, and the workers join a few at a time.
 */

/** The episodes of `episodes.ts`. */
const EPISODES = [
  'enter',
  'exit',
  'call',
  'leave',
  'idle',
  'deploy',
  'pause',
  'crash',
  'split',
  'bounce',
  'blackout',
  'isolate',
  'vanish',
  'lone',
] as const satisfies StepKind[];

export type Episode = (typeof EPISODES)[number];

/** The episodes that need today's release. They come last, with the draws of the first. */
const LAST: readonly Episode[] = ['isolate', 'vanish', 'lone'];

/** The tenants at the start, which seeds take in turn. With 200, a deploy's joins exceed the connections that a member accepts. */
const TENANTS = [40, 200, 100];

/** What the links of the run may do to packets. */
const LINK_FAULTS: readonly Fault[] = ['loss', 'jitter', 'duplicates', 'reorder'];

/** The drawn loss is up to a quarter. At that rate members fail by chance, and no join could promise the tables. */
const LOSS_SHARE = 0.1;

/** One seed in so many has tenants. */
const TENANTS_EVERY = 30;
const FIRST_TENANTS_SEED = 24;

export function isTenantsSeed(seed: number): boolean {
  return seed % TENANTS_EVERY === FIRST_TENANTS_SEED;
}

/**
 * Turns the settings of a seed into the plan of a run with tenants. It has each episode once, in a random order.
 *
 * @param faultOf - the fault that `--off` must name to remove a kind of step
 */
export function tenantsPlanOf(
  drawn: Settings,
  below: Below,
  faultOf: (step: Pick<Step, 'kind'>) => Fault | null,
): Plan {
  const turn =
    drawn.variant.isAllTenants === true ? drawn.seed - 1 : Math.floor(drawn.seed / TENANTS_EVERY);
  const { releases } = drawn.variant;
  const episodes = EPISODES.filter((it) => !LAST.includes(it));
  const unplayed = [...episodes];
  const steps = episodes.map((_, id): Step => {
    const [kind] = unplayed.splice(below(unplayed.length), 1) as [Episode];
    // Faults last 0.3 to 19 s, so that only some get a member declared dead.
    const ms = Math.round(300 * 2 ** (below(61) / 10));
    return { id, kind, node: below(60), other: below(60), key: below(1 << 16), ms };
  });
  if (releases === 'today' || releases === 'mixed')
    for (const kind of LAST) steps.push({ ...(steps[0] as Step), id: steps.length, kind });
  const faults = [
    ...drawn.faults.filter((fault) => LINK_FAULTS.includes(fault)),
    ...new Set(steps.flatMap((step) => faultOf(step) ?? [])),
  ];
  const tenants = TENANTS.at(turn % TENANTS.length) as number;
  const [lossRate, nodes] = [drawn.lossRate * LOSS_SHARE, 2 + below(2)];
  return { settings: { ...drawn, tenants, isPrompt: false, faults, lossRate, nodes }, steps };
}

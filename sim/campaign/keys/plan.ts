import type { Below, Step, StepKind } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';

/*
 * The plan of a run that changes its key again and again. Each step is one change, and its `other` is the index of the
 * trouble that meets it. Every step ends in a whole cluster, so any can be left out.
 */

/** A rotation that revokes nothing, a revocation, two revocations at once, and the operator's three steps. */
const CHANGES = ['rekey', 'revoke', 'revoke', 'race', 'changeKey'] as const satisfies StepKind[];

export const TROUBLES = [
  'none',
  'a partition before',
  'a partition meanwhile',
  'a partition and newcomers',
  'a partition and a restart',
  'a restart',
  'a crash of the caller',
  'a freeze of the caller',
  'a store that fails',
  'a partition and a deploy',
] as const;

export type Trouble = (typeof TROUBLES)[number];

/** The faults of the paths that such a run takes over from its seed. */
const OF_PATHS: readonly Fault[] = ['loss', 'jitter', 'duplicates', 'reorder'];

/** The drawn loss is up to a quarter. At that rate members fail by chance, and a revocation shuts them out. */
const LOSS_SHARE = 0.2;
const STEPS = 6;

const KEYS_EVERY = 60;
const FIRST_KEYS_SEED = 51;

export function isKeysSeed(seed: number): boolean {
  return seed % KEYS_EVERY === FIRST_KEYS_SEED;
}

/** Turns the settings of a seed into the plan of such a run. */
export function keysPlanOf(drawn: Settings, below: Below): Plan {
  const steps = Array.from({ length: STEPS }, (_, id): Step => {
    const kind = CHANGES[below(CHANGES.length)] as StepKind;
    const [node, other] = [below(1 << 8), below(TROUBLES.length)];
    return { id, kind, node, other, key: below(1 << 16), ms: below(100) };
  });
  const faults: Fault[] = [...drawn.faults.filter((fault) => OF_PATHS.includes(fault)), 'rotate'];
  const own = { isKeys: true, isPrompt: false, faults, nodes: 3 + below(4) } as const;
  return { settings: { ...drawn, ...own, lossRate: LOSS_SHARE * drawn.lossRate }, steps };
}

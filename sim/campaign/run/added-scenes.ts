import type { Feature } from '../service/caller.ts';
import { nth } from '../service/caller.ts';
import type { Below, Step, StepKind } from './script.ts';
import { CALM_KINDS } from './script.ts';
import type { Plan, Settings } from './settings.ts';

/*
 * Inserts scenes into a finished plan. They are drawn last, so a seed keeps its other steps and settings, and most seeds
 * that tests name go on showing what they showed. Add a new feature at the end of the list.
 */

/** A step of a scene. What it leaves out is drawn. */
type Move = Partial<Step> & { readonly kind: StepKind };

interface Addition {
  readonly feature: Feature;
  /** In how many of 24 runs the feature is on; null if the plan has decided that. */
  readonly share: number | null;
  /** The most scenes in a run. */
  readonly most: number;
  readonly fits?: (settings: Settings) => boolean;
  /** @param node - the member that the plan's next step is about, so that its fault often hits the scene */
  readonly scene: (node: number, key: number) => readonly Move[];
}

/** Larger runs are dear enough already. */
const MAX_NODES = 9;

const ADDITIONS: readonly Addition[] = [
  { feature: 'limits', share: null, most: 6, scene: () => [{ kind: 'consume' }] },
  {
    feature: 'listeners',
    share: 6,
    most: 5,
    // A message may be under way when its subscription opens or closes.
    scene: (node, key) => [
      { kind: 'publish', node: node + 1, key },
      { kind: 'subscribe', node, key },
    ],
  },
  {
    feature: 'drop',
    share: 10,
    most: 1,
    // Each receiver costs 32 MiB. That takes too long with encryption, a narrow uplink, or a deploy of many processes.
    fits: ({ nodes, faults, isEncrypted }) =>
      nodes <= 4 &&
      !isEncrypted &&
      faults.includes('messages') &&
      !faults.includes('narrow') &&
      !(faults.includes('vanish') && faults.includes('deploy')),
    scene: (node) => [{ kind: 'spill', node: node + 1 }],
  },
  {
    feature: 'sessions',
    share: 5,
    most: 8,
    scene: (node, key) => [
      { kind: 'visit', node, key },
      { kind: 'visit', node: node + 1, key },
    ],
  },
  {
    feature: 'locks',
    share: 5,
    most: 6,
    scene: (node, key) => [
      { kind: 'lock', node, key },
      { kind: 'sleep', ms: 10 + (key % 400) },
      { kind: 'lock', node: node + 1, key },
      { kind: 'lock', key },
    ],
  },
  {
    feature: 'order',
    share: 6,
    most: 6,
    scene: (node) => [
      { kind: 'announce', node },
      { kind: 'announce', node: node + 1 },
    ],
  },
  {
    feature: 'registry',
    share: 7,
    most: 10,
    // A change is still on its way when the next one comes, or the fault.
    scene: (node, key) => [
      { kind: nth(['register', 'register', 'ail', 'standBy'] as const, key) ?? 'ail', node },
      { kind: 'sleep', ms: nth([1, 30, 300, 1_200], key >> 2) ?? 0 },
      {
        kind:
          nth(['withdraw', 'withdraw', 'register', 'ail', 'standBy'] as const, key >> 4) ?? 'ail',
        node,
      },
    ],
  },
];

/** Returns the plan with some further features, and their steps. */
export function withAddedScenes({ settings, steps: given }: Plan, below: Below): Plan {
  const [faults, steps] = [[...settings.faults], [...given]];
  const draw = (): number => below(1 << 16);
  for (const { feature, share, most, fits, scene } of ADDITIONS) {
    const isDrawn = share !== null && below(24) < share && settings.nodes <= MAX_NODES;
    if (isDrawn && fits?.(settings) !== false) faults.push(feature);
    for (let left = faults.includes(feature) ? 1 + below(most) : 0; left > 0; left -= 1) {
      const at = below(steps.filter(({ kind }) => !CALM_KINDS.includes(kind)).length);
      const moves = scene(steps[at]?.node ?? 0, draw())
        .filter(({ kind }) => kind !== 'publish' || faults.includes('messages'))
        .map((move) => ({ id: 0, node: draw(), other: draw(), key: draw(), ms: 0, ...move }));
      steps.splice(at, 0, ...moves);
    }
  }
  return { settings: { ...settings, faults }, steps: steps.map((step, id) => ({ ...step, id })) };
}

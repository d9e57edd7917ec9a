import type { TableRoute } from '../../../src/networkdb/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { batchesPlanOf } from '../batches/plan.ts';
import { endingsPlanOf, isEndingsSeed } from '../endings/plan.ts';
import { fullPlanOf, isFullSeed } from '../full/plan.ts';
import { isKeysSeed, keysPlanOf } from '../keys/plan.ts';
import { hostPlanOf } from '../host/plan.ts';
import { isLargeSeed, largePlanOf } from '../large/plan.ts';
import { NOT_IN_LIVENESS, shortened, withLiveness } from '../liveness/plan.ts';
import { oldPlanOf } from '../long-running/plan.ts';
import { isMachinesSeed, machinesPlanOf } from '../machines/plan.ts';
import { featureOf, isAct } from '../service/acts.ts';
import { FEATURES, ADDED_FEATURES } from '../service/caller.ts';
import { shopPlanOf } from '../shop/plan.ts';
import { isTenantsSeed, tenantsPlanOf } from '../tenants/plan.ts';
import { isRolloutsSeed, rolloutsPlanOf } from '../rollouts/plan.ts';
import { turnoverPlanOf } from '../turnover/plan.ts';
import type { Below, Step, StepKind } from './script.ts';
import { scriptOf } from './script.ts';
import type { Fault, Plan, Settings, Variant } from './settings.ts';
import { FAULTS, PLAIN } from './settings.ts';
import { withAddedScenes } from './added-scenes.ts';

/*
 * A run as data. The plan is generated from the seed in advance, so removing steps does not change the others.
 * A step refers to nodes, networks and keys by number, modulo the number that exist when it runs. Steps that
 * no longer apply are skipped.
 *
 * Most kinds of fault are on in half of the runs, because all faults at once can hide a bug that one would show.
 * A "prompt" run has no loss, no failures and no periodic bulk sync, so gossip and first syncs must deliver
 * everything within seconds.
 *
 * Source: TigerBeetle's simulator draws its faults like this; "swarm testing" (Groce and others, ISSTA 2012).
 */

/** The fault that each kind of step injects, if any. */
const FAULT_OF: Partial<Record<StepKind, Fault>> = {
  cut: 'oneWay',
  split: 'split',
  clog: 'clog',
  slowUplink: 'slowUplink',
  dns: 'dns',
  pause: 'pause',
  crash: 'crash',
  leave: 'leave',
  clockRate: 'clockRate',
  clockJump: 'clockJump',
  exit: 'exit',
  rotate: 'rotate',
  forge: 'forge',
  isolate: 'split',
  bounce: 'exit',
  vanish: 'vanish',
  deploy: 'deploy',
  lone: 'lone',
  blackout: 'blackout',
  idle: 'idle',
  date: 'date',
  twin: 'file',
  cron: 'cron',
  rekey: 'rekey',
  revoke: 'rekey',
  knock: 'rekey',
  stray: 'rekey',
  leak: 'rekey',
  changeKey: 'rekey',
};

/** Faults allowed in a prompt run: they lose nothing and make no node look dead. */
const HARMLESS: readonly Fault[] = [
  ...(['jitter', 'duplicates', 'reorder', 'leave', 'return', 'exit', 'large', 'rotate'] as const),
  ...(['forge', 'deploy', 'noLinks', 'file', 'rekey'] as const),
  ...FEATURES,
];

/** How many nodes, by percent of the runs. */
const SIZES: readonly (readonly [percent: number, least: number, most: number])[] = [
  [40, 2, 3],
  [92, 3, 4],
  [96, 5, 6],
  [98, 7, 9],
  [100, 10, 16],
];

/** Sizes for prompt runs, which are short. */
const PROMPT_SIZES: typeof SIZES = [
  [35, 2, 3],
  [85, 3, 5],
  [97, 5, 8],
  [100, 8, 16],
];

/** One seed in so many has 20 to 64 nodes, which is enough for relayed gossip and for forwarders. It is slow. */
const CROWD_EVERY = 150;

/** What such a run goes without, because its cost grows with the square of the nodes or with idle time. */
const NOT_IN_CROWD: readonly Fault[] = ['limits', 'idle', 'deploy', 'blackout', 'noLinks', 'tight'];

/** One seed in so many is an old cluster, unless earlier releases take part. */
const OLD_EVERY = 30;
const FIRST_OLD_SEED = 27;

/** Likewise for a host that several services share. */
const HOST_EVERY = 30;
const FIRST_HOST_SEED = 14;

/** One seed in so many checks what operators are told of members that are replaced or lost. */
const TURNOVER_EVERY = 30;
const FIRST_TURNOVER_SEED = 19;

/** One seed in so many is a tuned service with flags and sessions, whose values repeat. */
const SHOP_EVERY = 15;
const FIRST_SHOP_SEED = 7;

/** In how many of 24 runs a fault is drawn. */
const SHARES: Partial<Record<Fault, number>> = {
  ...Object.fromEntries(FEATURES.map((feature) => [feature, 18])),
  ...{ tight: 3, rotate: 5, forge: 5, rekey: 7, noLinks: 3, blackout: 6, date: 8, narrow: 6 },
  ...{ idle: 8, deploy: 8, brokenPath: 6, flood: 5, burst: 12 },
  // A rate limit sends all the time, so it reports losses that would excuse those of other channels.
  limits: 6,
};

/** Generates the plan for a seed. */
export function planOf(seed: number, variant: Variant = PLAIN): Plan {
  const random = new SeededRandom(seed);
  for (let i = 0; i < 4; i += 1) random.uint32();
  const below = (n: number): number => randomBelow(random, n);
  const settings = { ...settingsOf(seed, below), variant };
  if (variant.isLiveness === true) {
    const sickened = withLiveness(settings, below);
    return shortened(reduced(ordinaryPlanOf(sickened, below), { off: NOT_IN_LIVENESS }));
  }
  if (variant.isAllShops === true) return shopPlanOf(settings, below, faultOf);
  if (variant.isAllLarge === true) return largePlanOf(settings, below, faultOf);
  if (variant.isAllTenants === true) return tenantsPlanOf(settings, below, faultOf);
  if (variant.isAllEndings === true) return endingsPlanOf(settings, below);
  if (variant.isAllRollouts === true) return rolloutsPlanOf(settings, below);
  if (variant.isAllFull === true) return fullPlanOf(settings, below);
  if (variant.isAllBatches === true) return batchesPlanOf(settings, below);
  if (variant.isAllMachines === true) return machinesPlanOf(settings, below);
  if (variant.isAllKeys === true) return keysPlanOf(settings, below);
  const isOld = variant.releases === 'today' && seed % OLD_EVERY === FIRST_OLD_SEED;
  if (isOld || variant.isAllOld === true) return oldPlanOf(settings, below, faultOf);
  if (variant.releases === 'today' && seed % HOST_EVERY === FIRST_HOST_SEED)
    return hostPlanOf(settings, below, faultOf);
  if (variant.releases === 'today' && seed % TURNOVER_EVERY === FIRST_TURNOVER_SEED)
    return turnoverPlanOf(settings, below, faultOf);
  if (variant.releases === 'today' && isEndingsSeed(seed)) return endingsPlanOf(settings, below);
  if (variant.releases === 'today' && isFullSeed(seed)) return fullPlanOf(settings, below);
  if (variant.releases === 'today' && isMachinesSeed(seed)) return machinesPlanOf(settings, below);
  if (isKeysSeed(seed)) return keysPlanOf(settings, below);
  const isUniform = variant.releases !== 'mixed';
  if (isUniform && seed % SHOP_EVERY === FIRST_SHOP_SEED)
    return shopPlanOf(settings, below, faultOf);
  if (isTenantsSeed(seed)) return tenantsPlanOf(settings, below, faultOf);
  if (isRolloutsSeed(seed)) return rolloutsPlanOf(settings, below);
  if (isLargeSeed(seed)) return largePlanOf(settings, below, faultOf);
  return ordinaryPlanOf(settings, below);
}

function ordinaryPlanOf(settings: Settings, below: Below): Plan {
  const isOn = (kind: StepKind): boolean => {
    const fault = faultOf({ kind });
    return fault === null || settings.faults.includes(fault);
  };
  return withAddedScenes({ settings, steps: scriptOf({ ...settings, isOn }, below) }, below);
}

/** The fault that a step injects or the feature that it uses, or null. */
export function faultOf({ kind }: Pick<Step, 'kind'>): Fault | null {
  return isAct(kind) ? featureOf(kind) : (FAULT_OF[kind] ?? null);
}

/**
 * Returns a reduced copy of a plan.
 *
 * @param o - `keep`: steps to keep; `nodes`: node count; `off`: faults to remove from the settings and the steps
 */
export function reduced(
  { settings, steps }: Plan,
  o: {
    readonly keep?: ReadonlySet<number>;
    readonly nodes?: number;
    readonly off?: readonly Fault[];
  },
): Plan {
  const { keep, nodes = settings.nodes, off = [] } = o;
  const without = settings.faults.filter((fault) => !off.includes(fault));
  const stays = (step: Step): boolean => {
    const fault = faultOf(step);
    return (keep?.has(step.id) ?? true) && (fault === null || !off.includes(fault));
  };
  return {
    settings: { ...settings, ...quietened(settings, off), nodes, faults: without },
    steps: steps.filter(stays),
  };
}

/** The link settings with the given faults turned off. */
function quietened(settings: Settings, off: readonly Fault[]): Partial<Settings> {
  return {
    lossRate: off.includes('loss') ? 0 : settings.lossRate,
    jitterMs: off.includes('jitter') ? 0 : settings.jitterMs,
    duplicateRate: off.includes('duplicates') ? 0 : settings.duplicateRate,
    reorderRate: off.includes('reorder') ? 0 : settings.reorderRate,
    mtu: off.includes('mtu') ? NO_MTU : settings.mtu,
  };
}

const MINUTES_10 = 600_000;

/** No datagram is too large. */
export const NO_MTU = 65_507;

function settingsOf(seed: number, below: Below): Omit<Settings, 'variant'> {
  const isPrompt = below(3) === 0;
  const isCrowd = seed % CROWD_EVERY === CROWD_EVERY - 1;
  const isAdded = (fault: Fault): boolean => ADDED_FEATURES.some((each) => each === fault);
  const all = FAULTS.filter((fault) => !isAdded(fault) && below(24) < (SHARES[fault] ?? 12));
  // An operator rotates keys by hand or with rotateKey(), and the old peer can only do the first.
  const isExcluded = (fault: Fault): boolean =>
    (all.includes('rekey') && (fault === 'rotate' || fault === 'forge')) ||
    (isCrowd && NOT_IN_CROWD.includes(fault));
  const drawn = all.filter((fault) => !isExcluded(fault));
  const faults = isPrompt ? drawn.filter((fault) => HARMLESS.includes(fault)) : drawn;
  const has = (fault: Fault): boolean => faults.includes(fault);
  const percent = below(100);
  const [, least, most] = (isPrompt ? PROMPT_SIZES : SIZES).find(([limit]) => percent < limit) ?? [
    0, 2, 3,
  ];
  const isForgetting = below(100) < (has('idle') ? 50 : 5) && !isPrompt && !isCrowd;
  const usual = Math.min(least + below(most - least + 1), isForgetting ? 4 : most);
  const nodes = isCrowd ? 20 + below(45) : usual;
  const isFast = below(3) !== 0;
  return {
    seed,
    isPrompt,
    isOld: false,
    isSharedHost: false,
    faults,
    nodes,
    networks: 1 + below(below(4) === 0 && nodes <= 4 ? 3 : 1),
    tables: 1 + below(2),
    keys: 1 + below(5),
    wire: below(3) !== 0 ? 'protobuf' : 'memberlist',
    profile: below(2) === 0 ? 'lan' : 'local',
    isEncrypted: has('rotate') || has('rekey') || below(8) === 0,
    label: below(4) === 0 ? 'blue' : '',
    compression: below(2) === 0 ? null : below(2) === 0,
    lossRate: has('loss') ? (1 + below(25)) / 100 : 0,
    duplicateRate: has('duplicates') ? (1 + below(20)) / 100 : 0,
    reorderRate: has('reorder') ? (1 + below(30)) / 100 : 0,
    jitterMs: has('jitter') ? 1 + below(80) : 0,
    // Below a millisecond, a whole exchange can overtake a message that waits for a timer.
    latencyMs: [0.25, 1, 1, 5, 25][below(5)] as number,
    mtu: has('mtu') ? 500 + below(800) : NO_MTU,
    pushPullMs: isFast || isPrompt ? 3_000 + below(5_000) : 15_000,
    bulkSyncMs: isPrompt ? MINUTES_10 : isFast ? 3_000 + below(5_000) : 15_000,
    bootstrapMs: isFast ? 4_000 + below(6_000) : 20_000,
    retransmitMult: [1, isPrompt ? 1 : 4, 2, 4][below(4)] as number,
    reapEntryMs: isForgetting ? 90_000 : 1_800_000,
    // DNS faults matter only if nodes use names.
    usesNames: below(has('dns') ? 8 : 2) !== 0,
    hasDisk: below(2) === 0,
    hasKeyFile: has('rekey') && below(3) !== 0,
    isJoinedAtStart: below(5) !== 0,
    isForgetting,
    route: (['auto', 'auto', 'gossip', 'links'] as const)[below(4)] as TableRoute,
    batchMs: [null, null, null, 0, 30, 200][below(6)] as number | null,
  };
}

import type { Profile, WireName } from '../../../src/memberlist/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';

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

/** The kinds of fault. Each is drawn in half of the runs, unless `SELDOM` lists it. */
export const FAULTS = [
  'loss',
  'jitter',
  'duplicates',
  'reorder',
  'mtu',
  'oneWay',
  'split',
  'clog',
  'dns',
  'pause',
  'crash',
  'return',
  'leave',
  'clockRate',
  'clockJump',
  'exit',
  'large',
  'rotate',
  'tight',
  'forge',
] as const;

/** One kind of fault. */
export type Fault = (typeof FAULTS)[number];

/** The fault that each kind of step injects, if any. */
const FAULT_OF: Partial<Record<StepKind, Fault>> = {
  cut: 'oneWay',
  split: 'split',
  clog: 'clog',
  dns: 'dns',
  pause: 'pause',
  crash: 'crash',
  leave: 'leave',
  clockRate: 'clockRate',
  clockJump: 'clockJump',
  exit: 'exit',
  rotate: 'rotate',
  forge: 'forge',
};

/** Faults allowed in a prompt run: they lose nothing and make no node look dead. */
const HARMLESS: readonly Fault[] = [
  ...['jitter', 'duplicates', 'reorder', 'leave', 'return', 'exit', 'large', 'rotate', 'forge'],
] as Fault[];

/** What a step does. */
export type StepKind =
  | 'sleep'
  | 'write'
  | 'race'
  | 'enter'
  | 'exit'
  | 'watch'
  | 'cut'
  | 'split'
  | 'clog'
  | 'heal'
  | 'dns'
  | 'pause'
  | 'crash'
  | 'leave'
  | 'start'
  | 'clockRate'
  | 'clockJump'
  | 'rotate'
  | 'forge';

/** One step; what a number means depends on the kind. */
export interface Step {
  /** Index in the full plan. It stays the same when other steps are removed. */
  readonly id: number;
  readonly kind: StepKind;
  readonly node: number;
  readonly other: number;
  readonly key: number;
  readonly ms: number;
}

/** Settings for a whole run. */
export interface Settings {
  readonly seed: number;
  /** Whether every second process runs the first release. */
  readonly isMixed: boolean;
  readonly isPrompt: boolean;
  readonly faults: readonly Fault[];
  readonly nodes: number;
  readonly networks: number;
  readonly tables: number;
  readonly keys: number;
  readonly wire: WireName;
  readonly profile: Profile;
  readonly isEncrypted: boolean;
  readonly label: string;
  readonly compression: boolean | null;
  readonly lossRate: number;
  readonly duplicateRate: number;
  readonly reorderRate: number;
  readonly jitterMs: number;
  readonly latencyMs: number;
  /** Datagrams above this many bytes vanish on half of the links. */
  readonly mtu: number;
  readonly pushPullMs: number;
  readonly bulkSyncMs: number;
  readonly bootstrapMs: number;
  readonly retransmitMult: number;
  readonly reapEntryMs: number;
  /** Nodes find each other by a name, not by addresses. */
  readonly usesNames: boolean;
  /** Nodes keep their peers on disk. */
  readonly hasDisk: boolean;
  /** Whether all nodes are on all networks before the steps begin. */
  readonly isJoinedAtStart: boolean;
  /** Whether the run checks that all tombstones are eventually reaped. */
  readonly isForgetting: boolean;
}

/** A whole run. */
export interface Plan {
  readonly settings: Settings;
  readonly steps: readonly Step[];
}

/** How many nodes, by percent of the runs. */
const SIZES: readonly (readonly [percent: number, least: number, most: number])[] = [
  [60, 2, 3],
  [90, 3, 4],
  [98, 5, 6],
  [99, 7, 9],
  [100, 10, 16],
];

/** Sizes for prompt runs, which are short. */
const PROMPT_SIZES: typeof SIZES = [
  [35, 2, 3],
  [75, 3, 5],
  [95, 5, 8],
  [100, 8, 16],
];

/** Rarer faults, each drawn in one of N runs. */
const SELDOM: Partial<Record<Fault, number>> = { tight: 8, rotate: 4, forge: 4 };

/** These low bits of `other` turn a write into a delete. */
const DELETE = 15;

type Below = (n: number) => number;

/** Generates the plan for a seed. */
export function planOf(seed: number, isMixed = false): Plan {
  const random = new SeededRandom(seed);
  for (let i = 0; i < 4; i += 1) random.uint32();
  const below = (n: number): number => randomBelow(random, n);
  const settings = { ...settingsOf(seed, below), isMixed };
  const weights = weightsOf(settings, below);
  const { isPrompt, nodes, faults } = settings;
  const isLarge = nodes > (isPrompt ? 8 : 6);
  const count = isLarge ? 8 + below(10) : isPrompt ? 12 + below(60) : 10 + below(24);
  const steps: Step[] = [];
  const add = (kind: StepKind, ms?: number): Step => {
    const [node, other, key] = [below(1 << 16), below(1 << 16), below(1 << 16)];
    const isLong = below(4) === 0 && !isPrompt;
    const longest = kind === 'sleep' ? (isLong ? 6_000 : 600) : 9_000;
    const step = { id: steps.length, kind, node, other, key, ms: ms ?? 10 + below(longest) };
    steps.push(step);
    return step;
  };
  const canReturn = faults.includes('return');
  while (steps.length < count) {
    const kind = pick(weights, below);
    if (kind === 'pause' && faults.includes('crash') && below(3) !== 0) {
      // Crash a paused node while a new node is waiting for it.
      add('pause', 4_000 + below(5_000));
      if (below(4) !== 0) add('start');
      add('sleep', 300 + below(1_700));
      add('crash');
      if (canReturn) add('start');
      continue;
    }
    if (kind === 'dns') {
      // Start a node during the DNS fault, so that there is a lookup to fail.
      add('dns', 3_000 + below(9_000));
      if (below(4) !== 0) add('start');
      add('sleep', 500 + below(3_000));
      continue;
    }
    const step = add(kind);
    if (kind === 'write' && faults.includes('forge') && below(2) === 0) add('forge');
    if (kind === 'write' && below(3) === 0) {
      // Delete so soon that the delete may overtake the write.
      add('sleep', 4 + below(20));
      steps.push({ ...step, id: steps.length, other: step.other | DELETE });
    }
    // Give the cluster time to notice the fault.
    const isFault = kind === 'crash' || kind === 'split' || kind === 'cut' || kind === 'pause';
    if (isFault && below(2) === 0) {
      add('write');
      add('sleep', 4_000 + below(10_000));
      add('write');
    }
    if ((kind === 'crash' || kind === 'leave') && canReturn && below(2) === 0) add('start');
    if ((kind === 'split' || kind === 'cut') && below(2) === 0) add('heal');
  }
  return { settings, steps };
}

/** The fault that a step injects, or null. */
export function faultOf({ kind }: Step): Fault | null {
  return FAULT_OF[kind] ?? null;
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

function settingsOf(seed: number, below: Below): Omit<Settings, 'isMixed'> {
  const isPrompt = below(3) === 0;
  const drawn = FAULTS.filter((fault) => below(SELDOM[fault] ?? 2) === 0);
  const faults = isPrompt ? drawn.filter((fault) => HARMLESS.includes(fault)) : drawn;
  const has = (fault: Fault): boolean => faults.includes(fault);
  const percent = below(100);
  const [, least, most] = (isPrompt ? PROMPT_SIZES : SIZES).find(([limit]) => percent < limit) ?? [
    0, 2, 3,
  ];
  const isForgetting = below(100) < 12 && !isPrompt;
  const nodes = Math.min(least + below(most - least + 1), isForgetting ? 4 : 20);
  const isFast = below(3) !== 0;
  return {
    seed,
    isPrompt,
    faults,
    nodes,
    networks: 1 + below(below(2) === 0 ? 1 : 5),
    tables: 1 + below(2),
    keys: 1 + below(5),
    wire: below(2) === 0 ? 'protobuf' : 'memberlist',
    profile: below(2) === 0 ? 'lan' : 'local',
    isEncrypted: has('rotate') || below(8) === 0,
    label: below(4) === 0 ? 'blue' : '',
    compression: below(2) === 0 ? null : below(2) === 0,
    lossRate: has('loss') ? (1 + below(25)) / 100 : 0,
    duplicateRate: has('duplicates') ? (1 + below(20)) / 100 : 0,
    reorderRate: has('reorder') ? (1 + below(30)) / 100 : 0,
    jitterMs: has('jitter') ? 1 + below(80) : 0,
    latencyMs: [1, 1, 1, 5, 25][below(5)] as number,
    mtu: has('mtu') ? 500 + below(800) : NO_MTU,
    pushPullMs: isFast || isPrompt ? 3_000 + below(5_000) : 15_000,
    bulkSyncMs: isPrompt ? MINUTES_10 : isFast ? 3_000 + below(5_000) : 15_000,
    bootstrapMs: isFast ? 4_000 + below(6_000) : 20_000,
    retransmitMult: [1, isPrompt ? 1 : 4, 2, 4][below(4)] as number,
    reapEntryMs: isForgetting ? 90_000 : 1_800_000,
    // DNS faults matter only if nodes use names.
    usesNames: below(has('dns') ? 8 : 2) !== 0,
    hasDisk: below(2) === 0,
    isJoinedAtStart: below(3) !== 0,
    isForgetting,
  };
}

/** The weight of each kind of step. Disabled faults have weight 0. */
function weightsOf({ faults }: Settings, below: Below): readonly (readonly [StepKind, number])[] {
  const of = (fault: Fault, weight: number): number =>
    faults.includes(fault) ? 1 + below(weight) : 0;
  const [crash, leave] = [of('crash', 6), of('leave', 4)];
  const [cut, split] = [of('oneWay', 5), of('split', 7)];
  return [
    ['sleep', 16 + below(16)],
    ['write', 16 + below(24)],
    ['race', below(8)],
    ['enter', 6 + below(14)],
    ['exit', of('exit', 6)],
    ['watch', 1 + below(4)],
    ['cut', cut],
    ['split', split],
    ['clog', of('clog', 5)],
    ['heal', cut + split],
    ['dns', of('dns', 5)],
    ['pause', of('pause', 4)],
    ['crash', crash],
    ['leave', leave],
    ['start', of('return', 4) + crash + leave],
    ['clockRate', of('clockRate', 3)],
    ['clockJump', of('clockJump', 3)],
    ['rotate', 3 * of('rotate', 6)],
    ['forge', 2 * of('forge', 4)],
  ];
}

function pick(weights: readonly (readonly [StepKind, number])[], below: Below): StepKind {
  let left = below(weights.reduce((sum, [, weight]) => sum + weight, 0));
  for (const [kind, weight] of weights) {
    if (left < weight) return kind;
    left -= weight;
  }
  return 'sleep';
}

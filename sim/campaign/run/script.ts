import type { Act, Draws } from '../service/acts.ts';
import { DELETE, FOR_MAJORITY, ONE_MESSAGE } from '../service/acts.ts';

/*
 * Draws the steps of a plan. Steps that are drawn one by one rarely meet in the order that loses data, so many come
 * as a scene: a write and then a leave, a flush by a member that is cut off, a delete and then a long silence.
 */

/** What a step does. */
export type StepKind =
  | Act
  | ('sleep' | 'read' | 'race' | 'cron' | 'enter' | 'exit' | 'bounce' | 'idle')
  | ('cut' | 'split' | 'isolate' | 'clog' | 'slowUplink' | 'heal' | 'dns')
  | ('pause' | 'crash' | 'vanish' | 'leave' | 'start' | 'lone' | 'twin' | 'deploy' | 'blackout')
  | ('clockRate' | 'clockJump' | 'date' | 'forge')
  | ('survey' | 'verify' | 'operate')
  | ('rotate' | 'rekey' | 'revoke' | 'knock' | 'stray' | 'leak' | 'changeKey');

/** One step. What a number means depends on the kind, but the same `node` is the same member. */
export interface Step extends Draws {
  /** Index in the full plan. It stays the same when other steps are removed. */
  readonly id: number;
  readonly kind: StepKind;
  readonly ms: number;
}

/** Draws an integer below `n`. */
export type Below = (n: number) => number;

/** What the steps depend on. */
export interface Stage {
  readonly isPrompt: boolean;
  readonly isForgetting: boolean;
  readonly nodes: number;
  /** Whether the run has the fault or the feature that a step needs. */
  readonly isOn: (kind: StepKind) => boolean;
}

type Weights = readonly (readonly [StepKind, number])[];

/** The greatest weight of each act. A run draws its weights below these, so that runs differ in character. */
const ACTS: Weights = [
  ['write', 24],
  ['setting', 24],
  ['burst', 5],
  ['flush', 10],
  ['publish', 20],
  ['flood', 3],
  ['listen', 3],
  ['track', 10],
  ['watch', 3],
  ['call', 10],
  ['lease', 10],
  ['touch', 10],
  ['drain', 3],
  ['tag', 3],
  ['hit', 12],
];

const EVENTS: Weights = [
  ['race', 8],
  ['cron', 6],
  ['read', 4],
  ['survey', 3],
  ['enter', 10],
  ['exit', 4],
  ['bounce', 4],
  ['cut', 5],
  ['split', 5],
  ['isolate', 6],
  ['clog', 5],
  ['slowUplink', 5],
  ['dns', 4],
  ['pause', 5],
  ['crash', 7],
  ['vanish', 4],
  ['leave', 7],
  ['start', 6],
  ['lone', 4],
  ['twin', 3],
  ['deploy', 3],
  ['blackout', 3],
  ['idle', 6],
  ['clockRate', 3],
  ['clockJump', 3],
  ['date', 3],
  ['forge', 12],
  ['rotate', 18],
  ['rekey', 6],
  ['revoke', 4],
];

/** Steps that need a calm cluster, and so come after all others. */
export const CALM_KINDS: readonly StepKind[] = [
  'knock',
  'stray',
  'leak',
  'verify',
  'operate',
  'changeKey',
];

/** Steps that take long, of which a run has only this many. */
const AT_MOST: Partial<Record<StepKind, number>> = {
  ...{ burst: 4, flood: 1, deploy: 1, blackout: 2, idle: 1, isolate: 3, rekey: 3, revoke: 1 },
  ...{ load: 1, survey: 2 },
};

/** The `key` of the largest burst to a table with `lifetime: 'owner'`. */
const OWNED_BURST = 7;

/** The steps of a run. */
export function scriptOf(stage: Stage, below: Below): readonly Step[] {
  const { isPrompt, nodes } = stage;
  const script = new Script(stage, below);
  const count = nodes > (isPrompt ? 6 : 5) ? 10 + below(15) : 20 + below(50);
  while (script.steps.length < count) script.scene();
  if (below(3) === 0) script.add('verify');
  if (below(3) === 0) script.add('operate');
  for (let i = below(4); i >= 0; i -= 1) script.add(CALM_KINDS[below(3)] as StepKind);
  script.add('knock');
  // Few runs have more than four members, so all of those change their key, except crowds.
  if (nodes <= 4 ? below(2) === 0 : nodes <= 16) script.add('changeKey');
  return script.steps;
}

class Script {
  readonly steps: Step[] = [];
  readonly #stage: Stage;
  readonly #below: Below;
  readonly #acts: Weights;
  readonly #all: Weights;

  constructor(stage: Stage, below: Below) {
    this.#stage = stage;
    this.#below = below;
    const drawn = (weights: Weights): Weights =>
      weights.map(([kind, most]) => [kind, stage.isOn(kind) ? 1 + below(most) : 0]);
    this.#acts = drawn(ACTS);
    this.#all = [['sleep', 20 + below(20)], ...this.#acts, ...drawn(EVENTS)];
  }

  /** Draws a step, and adds it unless the run lacks its fault or has had enough of its kind. */
  add(kind: StepKind, given: Partial<Step> = {}): Step {
    const below = this.#below;
    const { isPrompt, isOn } = this.#stage;
    const [node, other, key] = [below(1 << 16), below(1 << 16), below(1 << 16)];
    const isLong = below(4) === 0 && !isPrompt;
    const ms = 10 + below(kind === 'sleep' ? (isLong ? 6_000 : 600) : 9_000);
    const step = { node, other, key, ms, ...given, kind, id: this.steps.length };
    const count = this.steps.filter((each) => each.kind === kind).length;
    if (isOn(kind) && count < (AT_MOST[kind] ?? Infinity)) this.steps.push(step);
    return step;
  }

  /** Adds a step, and often some that make it dangerous. */
  scene(): void {
    const kind = pick(this.#all, this.#below);
    const scene = this.#scenes[kind];
    if (scene === undefined) this.add(kind);
    else scene();
  }

  readonly #scenes: Partial<Record<StepKind, () => void>> = {
    write: () => {
      const write = this.add('write');
      if (this.#oneIn(2)) this.add('forge');
      this.#maybeDelete(write);
    },
    setting: () => this.#maybeDelete(this.add('setting')),
    burst: () => {
      const burst = this.add('burst');
      if (this.#oneIn(2)) return;
      this.#sleep(0, 3_000);
      this.add('sweep', burst);
    },
    // A failure comes when everybody has forgotten the deletes of a burst.
    idle: () => {
      if (this.#oneIn(3)) return void this.add('idle');
      const burst = this.add('burst', { key: OWNED_BURST, other: 1 });
      this.#sleep(1_000, 1_000);
      this.add('sweep', burst);
      this.#sleep(2_000, 1_000);
      this.add('idle');
      this.add('crash', { node: burst.node + 1 });
      this.#sleep(8_000, 4_000);
    },
    // Only a restart shows what a second start has done to the file.
    twin: () => {
      this.add('twin');
      this.#sleep(4_000, 2_000);
      this.add('blackout');
    },
    // The key is written again while the flush waits, and the writer may die as soon as it is told.
    flush: () => {
      const write = this.add(this.#oneIn(5) ? 'burst' : this.#oneIn(3) ? 'write' : 'setting');
      const { node, key } = write;
      this.add('flush', { node });
      if (this.#oneIn(2)) return;
      this.#sleep(0, 3);
      this.add(write.kind, { node, key });
    },
    leave: () => {
      const { node } = this.#act();
      if (this.#oneIn(2)) this.add(this.#oneIn(2) ? 'burst' : 'setting', { node });
      this.add('leave', { node });
      if (this.#oneIn(2)) this.add('start');
    },
    // The member has more to send than its uplink carries in several seconds.
    slowUplink: () => {
      const { node } = this.add('slowUplink');
      for (let i = this.#below(4); i > 0; i -= 1) this.#act({ node: node + (i % 2) });
      this.#sleep(3_000, 12_000);
    },
    bounce: () => {
      const { node } = this.add('load');
      this.#sleep(1_200, 1_000);
      this.add('bounce', { node: node + 1 });
    },
    // Others go on sending while the newcomer joins.
    start: () => {
      this.add('start');
      for (let i = this.#below(4); i > 0; i -= 1) {
        this.#sleep(0, 40);
        this.#act();
      }
    },
    // Both sides write one setting, long after they have given each other up.
    isolate: () => {
      const { node } = this.add('isolate');
      if (this.#oneIn(3)) return this.#afterGivingUp(node);
      for (let i = this.#below(4); i > 0; i -= 1) this.#act({ node });
      const { key } = this.add('setting', { node });
      if (this.#oneIn(2)) this.add('flush', { node });
      this.#sleep(8_000, 18_000);
      this.add('setting', { node: node + 1, key });
      this.add('publish', { node: node + 1 });
      for (let i = this.#below(4); i > 0; i -= 1) this.#act({ node: node + (i % 2) });
      if (this.#oneIn(3)) this.add('survey');
      if (this.#oneIn(2)) for (const at of [node, node + 1]) this.add('rekey', { node: at });
      if (this.#oneIn(4)) this.add('idle');
      if (!this.#oneIn(4)) this.add('heal');
    },
    // A paused member dies while a new one waits for it, or sleeps until it has been given up.
    pause: () => {
      if (this.#oneIn(2)) return this.#fault('pause', { ms: 100 + this.#below(25_000) });
      this.add('pause', { ms: 4_000 + this.#below(5_000) });
      if (!this.#oneIn(4)) this.add('start');
      this.#sleep(300, 1_700);
      this.add('crash');
      this.add('start');
    },
    // A member starts during the fault, so that there is a lookup to fail.
    dns: () => {
      this.add('dns', { ms: 3_000 + this.#below(9_000) });
      if (!this.#oneIn(4)) this.add('start');
      this.#sleep(500, 3_000);
    },
    crash: () => this.#fault('crash', {}, 'start'),
    vanish: () => this.#fault('vanish', {}, 'start'),
    split: () => this.#fault('split', {}, 'heal'),
    cut: () => this.#fault('cut', {}, 'heal'),
    rotate: () => {
      for (let i = 0; i < 3; i += 1) {
        this.add('rotate');
        this.#act();
        this.#sleep(10, 300);
      }
    },
    cron: () => {
      for (let i = this.#below(3); i >= 0; i -= 1) {
        this.add('cron');
        this.#sleep(1_000, 1_500);
      }
    },
  };

  /** A fault, often with time for the cluster to notice it, and often with its end. */
  #fault(kind: StepKind, given: Partial<Step>, end?: StepKind): void {
    this.add(kind, given);
    if (this.#oneIn(2)) {
      this.#act();
      this.#sleep(4_000, 12_000);
      this.#act();
      this.#act();
    }
    if (end !== undefined && !this.#oneIn(3)) this.add(end);
  }

  /** Nobody calls before both sides have given each other up, so no earlier loss has been reported. */
  #afterGivingUp(node: number): void {
    this.#sleep(20_000, 10_000);
    this.add('publish', { ...ONE_MESSAGE, node: node + 1 });
    this.add('setting', { node, other: 0 });
    this.add('flush', { node, other: FOR_MAJORITY });
    this.#sleep(100, 3_000);
    this.add('heal');
  }

  /** Deletes so soon that the delete may overtake the write. */
  #maybeDelete(write: Step): void {
    if (!this.#oneIn(4)) return;
    this.#sleep(4, 20);
    this.add(write.kind, { ...write, other: write.other | DELETE });
  }

  #act(given: Partial<Step> = {}): Step {
    return this.add(pick(this.#acts, this.#below), given);
  }

  #sleep(leastMs: number, moreMs: number): void {
    this.add('sleep', { ms: leastMs + this.#below(moreMs) });
  }

  #oneIn(n: number): boolean {
    return this.#below(n) === 0;
  }
}

function pick(weights: Weights, below: Below): StepKind {
  let left = below(weights.reduce((sum, [, weight]) => sum + weight, 0));
  for (const [kind, weight] of weights) {
    if (left < weight) return kind;
    left -= weight;
  }
  return 'sleep';
}

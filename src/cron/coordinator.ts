import type { Network } from '../networkdb/index.ts';
import type { Clock } from '../runtime/index.ts';
import { checkFields, GossipError, StateError, Validator } from '../runtime/index.ts';
import type { Run } from './claims.ts';
import { Claims, MAX_TASK_LENGTH } from './claims.ts';

/*
 * Elects one member for each run of a task that all members have scheduled.
 *
 *   due ──> taken already? ──> no run
 *     └──> took the latest run, and on time ──> takes it at once, runs
 *     └──> else waits (1 + rank) steps for a claim ──> claimed ──> no run
 *                                                 └──> none ──> takes it, runs
 *
 * One member keeps running a task while it lives. When it is gone, the next in rank takes over one
 * step later. Ranks come from `membersFor` and exclude the previous runner, so members agree on
 * them even if they disagree on whether it is alive. A late member also waits, because another may
 * have taken over while it was blocked.
 */

/** Options of {@link cronCoordinator}. */
export interface CronOptions {
  /**
   * Milliseconds that a member waits for each member ranked before it. Must exceed clock skew plus
   * gossip delay, and be shorter than the shortest task period.
   *
   * @defaultValue 500
   */
  readonly stepMs?: number | undefined;
  /**
   * The full size of the network. Tasks run only while more than half this many members are present.
   *
   * @defaultValue each side of a partition runs all tasks
   */
  readonly majorityOf?: number | undefined;
}

/** How to run a task. */
export interface CronRunOptions {
  /**
   * Shortest interval between two scheduled runs, in milliseconds. A member blocked for up to half
   * this interval still knows which run it is late for.
   *
   * @defaultValue 1000
   */
  readonly everyMs?: number | undefined;
}

/** Decides which member runs a task. Implements node-cron's `RunCoordinator` and stops with its node. */
export class CronCoordinator {
  readonly #network: Network;
  readonly #clock: Clock;
  readonly #claims: Claims;
  readonly #stepMs: number;
  readonly #majorityOf: number | undefined;

  /** Use {@link cronCoordinator}. @internal */
  constructor(network: Network, { stepMs = 500, majorityOf }: CronOptions) {
    this.#network = network;
    this.#clock = network.node.clock;
    this.#claims = new Claims(network);
    this.#stepMs = stepMs;
    this.#majorityOf = majorityOf;
  }

  /**
   * Called by node-cron for each run of a task with `distributed: true`.
   *
   * @param key - name of the task, a colon, and when the run is due as an ISO date
   * @throws StateError `ERR_ARGUMENT_INVALID` for a malformed key or a name over 200 characters
   */
  async shouldRun(key: string): Promise<boolean> {
    const [, task, date = ''] = /^(.*):(\d{4}-\d\d-\d\dT[\d:.]+Z)$/s.exec(key) ?? [];
    const dueAt = Date.parse(date);
    if (task !== undefined && !Number.isNaN(dueAt)) return this.#elect({ task, dueAt, sameMs: 1 });
    const text = 'the key of a run must be the name of its task, a colon and an ISO date';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { key });
  }

  /**
   * Runs the job if this member is elected. With a scheduler that has no coordinator hook, call this
   * on every member in place of the job.
   *
   * @param task - a name of at most 200 characters, the same on all members
   * @returns the job's result; undefined when another member runs it
   * @throws any error from the job; StateError `ERR_ARGUMENT_INVALID`
   */
  async run<T>(
    task: string,
    job: () => T,
    options: CronRunOptions = {},
  ): Promise<Awaited<T> | undefined> {
    checkFields('run', options, ['everyMs']);
    const { everyMs = SECOND_MS } = options;
    const isEvery = Number.isFinite(everyMs) && everyMs >= SECOND_MS;
    if (typeof job !== 'function' || !isEvery) {
      const text = 'run takes the name of a task, a function, and everyMs of 1000 or more';
      throw new StateError('ERR_ARGUMENT_INVALID', text, { task, everyMs });
    }
    // Schedulers fire on or just after a whole second, but timers can be a millisecond or two early.
    const dueAt = Math.floor((this.#now() + EARLY_MS) / SECOND_MS) * SECOND_MS;
    const isOurs = await this.#elect({ task, dueAt, sameMs: everyMs / 2 });
    return isOurs ? await job() : undefined;
  }

  /** Claims the run if this member is elected. A node that has left or closed never claims. */
  async #elect(run: Run): Promise<boolean> {
    const { task } = run;
    if (typeof task !== 'string' || task === '' || task.length > MAX_TASK_LENGTH) {
      const text = `the name of a task must be text of 1 to ${MAX_TASK_LENGTH} characters`;
      throw new StateError('ERR_ARGUMENT_INVALID', text, { task });
    }
    try {
      if (!(await this.#isOurs(run))) return false;
      this.#claims.take(run);
      return true;
    } catch (error) {
      if (error instanceof GossipError && GONE.includes(error.code)) return false;
      throw error;
    }
  }

  async #isOurs(run: Run): Promise<boolean> {
    const isLate = this.#now() - run.dueAt > this.#stepMs / 2;
    if (await this.#isTaken(run, 0)) return false;
    const { name: localName } = this.#network.node;
    const holder = this.#claims.holder(run.task);
    if (holder === localName && !isLate) return this.#members(run).includes(localName);
    // Recompute ranks each turn, because membership changes. A member that missed its turn gets another.
    for (let turn = 0; ; turn += 1) {
      if (await this.#isTaken(run, this.#stepMs)) return false;
      const ranks = this.#members(run).filter((name) => name === localName || name !== holder);
      const rank = ranks.indexOf(localName);
      if (rank < 0 || rank === turn % ranks.length) return rank >= 0;
    }
  }

  /** Whether another member has claimed the run or does so within `withinMs`. */
  async #isTaken(run: Run, withinMs: number): Promise<boolean> {
    if (withinMs > 0 && (await this.#claims.taken(run, withinMs))) return true;
    // After an event loop stall, timers fire before pending claims are read.
    await new Promise<void>((resolve) => {
      this.#clock.afterPendingInput(resolve);
    });
    return this.#claims.isTaken(run);
  }

  #members({ task }: Run): readonly string[] {
    return this.#network.membersFor(task, { majorityOf: this.#majorityOf });
  }

  #now(): number {
    return this.#clock.wallTime?.() ?? this.#clock.now();
  }
}

/**
 * Runs each task once per network instead of once per member. All members need the same options.
 *
 * @param network - join the cluster first: until then the node is alone and runs every task
 * @throws ConfigError `ERR_CONFIG_INVALID`; StateError `ERR_ARGUMENT_INVALID`
 */
export function cronCoordinator(network: Network, options: CronOptions = {}): CronCoordinator {
  checkFields('cronCoordinator', options, ['stepMs', 'majorityOf']);
  const { stepMs, majorityOf } = options;
  const validator = new Validator();
  if (stepMs !== undefined) validator.duration('stepMs', stepMs);
  if (majorityOf !== undefined) validator.integer('majorityOf', majorityOf, 1);
  validator.throwIfAny();
  return new CronCoordinator(network, options);
}

const SECOND_MS = 1000;
const EARLY_MS = 100;
const GONE: readonly string[] = ['ERR_LEFT', 'ERR_CLOSED', 'ERR_NETWORK_NOT_JOINED'];

import type { Network } from '../../networkdb/index.ts';
import type { Clock } from '../../runtime/index.ts';
import {
  checkFields,
  checkNetwork,
  GossipError,
  StateError,
  Validator,
} from '../../runtime/index.ts';
import type { Call, Run } from './calls.ts';
import { exactCall, movedTo, nextAfter, SECOND_MS, timedCall } from './calls.ts';
import {
  RunReservations,
  RESERVATIONS_TABLE,
  MAX_TASK_LENGTH,
  MAX_TASKS,
} from './run-reservations.ts';
import type { Task } from './tasks.ts';
import { Tasks } from './tasks.ts';

/*
 * Elects one member for each run of a task.
 *
 *   call ──> covered by a run? ──> no run
 *     └──> waits until the next run is due, if that is later
 *            └──> took the latest run, and on time ──────────────────┐
 *            └──> else waits for its turn ──> reserved ──> no run    │
 *                                       └──> not reserved ───────────┴─> reserves, tells the others, runs
 *
 * One member keeps running a task while it lives. When it is gone, the next in rank takes over one
 * step later. Ranks come from `membersFor` and exclude the previous runner, so members agree on
 * them even if they disagree on whether it is alive. A late member also waits, because another may
 * have taken over while it was blocked. Draining members come after all others, as a last resort.
 */

/** Options of {@link cronCoordinator}. */
export interface CronOptions {
  /**
   * Milliseconds that a member waits for each member ranked before it. Must exceed clock skew plus
   * gossip delay, and be shorter than the shortest task period. A job also waits up to this long for all
   * members to confirm its reservation.
   *
   * @defaultValue 500
   */
  readonly stepMs?: number | undefined;
  /**
   * The highest number of members that run at once, including the extra ones of a deploy. Tasks run only while this
   * member is in contact with more than half this many.
   *
   * @defaultValue each side of a partition runs all tasks
   */
  readonly majorityOf?: number | undefined;
}

/** How to run a task. */
export interface CronRunOptions {
  /**
   * The period of an interval timer, or the shortest interval of a cron expression, in milliseconds.
   * Interval timers need it, because they fire at different moments on each member.
   *
   * @defaultValue 1000
   */
  readonly everyMs?: number | undefined;
}

/** A run that this member has reserved. */
interface Turn {
  readonly state: Task;
  /** Reports that the run has ended, so that `db.stop()` no longer waits for it. */
  readonly end: () => void;
}

/** Decides which member runs a task. Implements node-cron's `RunCoordinator` and stops with its node. */
export class CronCoordinator {
  readonly #network: Network;
  readonly #clock: Clock;
  readonly #reservations: RunReservations;
  readonly #tasks: Tasks;
  /** Ends the wait of each task's latest call, while this member is joining. */
  readonly #waits = new Map<string, AbortController>();
  /** The latest run of each task that node-cron has begun here and not completed. */
  readonly #scheduled = new Map<string, { readonly key: string; readonly end: () => void }>();
  /** The calls whose runs this member has taken. */
  readonly #taken = new WeakSet<Call>();
  readonly #stepMs: number;
  readonly #majorityOf: number | undefined;

  /** Use {@link cronCoordinator}. @internal */
  constructor(network: Network, { stepMs = 500, majorityOf }: CronOptions) {
    this.#network = network;
    this.#clock = network.node.clock;
    this.#reservations = new RunReservations(network);
    this.#stepMs = stepMs;
    this.#majorityOf = majorityOf;
    this.#tasks = new Tasks(network);
    // The node tracks its majority only after the first such call, so make that call now.
    if (majorityOf !== undefined) network.membersFor('', { majorityOf });
    network.node.report(() =>
      Array.from(this.#tasks.rows(), (row) => {
        const latest = this.#reservations.latest(row.task);
        return { ...row, runner: latest?.member ?? null, lastRunAt: latest?.dueAt ?? null };
      }),
    );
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
    if (task !== undefined && !Number.isNaN(dueAt)) {
      const turn = await this.#elect(exactCall(task, dueAt, this.#now()));
      if (turn === null) return false;
      const [oldest = task] = this.#scheduled.keys();
      this.#endScheduled(
        this.#scheduled.has(task) || this.#scheduled.size < MAX_TASKS ? task : oldest,
      );
      this.#scheduled.set(task, { key, end: turn.end });
      return true;
    }
    const text = 'the key of a run must be the name of its task, a colon and an ISO date';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { key });
  }

  /** Called by node-cron when a run that `shouldRun` allowed has ended. Until then, `db.stop()` waits for it. */
  onComplete(key: string): void {
    for (const [task, run] of this.#scheduled) if (run.key === key) this.#endScheduled(task);
  }

  /**
   * Runs the job if this member is elected. With a scheduler that has no coordinator hook, call this
   * on every member in place of the job.
   *
   * With an interval timer, a call may wait up to half a period, for the moment at which the next run is due.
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
    const turn = await this.#elect(
      timedCall(task, this.#now(), everyMs, this.#tasks.latestCall(task)),
    );
    if (turn === null) return undefined;
    const { end, state } = turn;
    const startedAt = this.#clock.now();
    state.outcome = 'running';
    try {
      const result = await job();
      state.outcome = 'ok';
      return result;
    } catch (error) {
      state.outcome = 'failed';
      state.error = error instanceof Error ? error.message.slice(0, MAX_ERROR_LENGTH) : null;
      state.failures += 1;
      throw error;
    } finally {
      state.tookMs = Math.round(this.#clock.now() - startedAt);
      end();
    }
  }

  #endScheduled(task: string): void {
    this.#scheduled.get(task)?.end();
    this.#scheduled.delete(task);
  }

  /** @returns the turn if this member is to run the task. A node that has left or closed never reserves */
  async #elect(asked: Call): Promise<Turn | null> {
    const { task } = asked;
    if (typeof task !== 'string' || task === '' || task.length > MAX_TASK_LENGTH) {
      const text = `the name of a task must be text of 1 to ${MAX_TASK_LENGTH} characters`;
      throw new StateError('ERR_ARGUMENT_INVALID', text, { task });
    }
    let end: (() => void) | undefined;
    try {
      const previous = this.#tasks.latestCall(task);
      const state = this.#tasks.called(asked);
      if (this.#network.standing === 'joining' && !(await this.#untilReady(task))) return null;
      const call = await this.#untilDue(asked);
      let turn = call === null ? 'taken' : await this.#untilTurn(call);
      // A member that has missed no run has nothing to catch up with, and a wait would make another one take over.
      const tookPrevious = previous !== undefined && this.#taken.has(previous);
      if (call !== null && turn === 'ours' && (!tookPrevious || this.#isLate(call)))
        turn = await this.#untilCaughtUp(call, asked);
      if (call !== null && turn === 'barred') void this.#observe(call, state);
      else state.isMissing = false;
      if (call === null || turn !== 'ours') return null;
      // No other member takes a reserved run, so `db.stop()` must wait for the run from the moment of the reservation.
      end = this.#network.node.beginJob();
      if (!(await this.#reserve(call))) {
        end();
        return null;
      }
      this.#taken.add(asked);
      const fresh = { ranAt: call.dueAt, outcome: null, tookMs: null, error: null };
      return { state: Object.assign(state, fresh, { runs: state.runs + 1 }), end };
    } catch (error) {
      end?.();
      if (error instanceof GossipError && GONE.includes(error.code)) return null;
      throw error;
    }
  }

  /** Waits while this member is joining. @returns false if a later call of the task has taken this one's place */
  async #untilReady(task: string): Promise<boolean> {
    const wait = new AbortController();
    this.#waits.get(task)?.abort();
    this.#waits.set(task, wait);
    try {
      await this.#network.ready({ signal: wait.signal });
    } catch (error) {
      if (!wait.signal.aborted) throw error;
    } finally {
      if (this.#waits.get(task) === wait) this.#waits.delete(task);
    }
    return !wait.signal.aborted;
  }

  /** Waits until a period has passed since the latest run. @returns the call as of then; null if it is needless */
  async #untilDue(call: Call): Promise<Call | null> {
    if (await this.#isTaken(call, 0)) return null;
    const latest = this.#latest(call);
    if (latest === undefined || call.periodMs === 0) return call;
    const nextAt = nextAfter(latest);
    const waitMs = nextAt - call.at;
    if (waitMs <= 0 || waitMs > call.periodMs) return call;
    const { member } = latest;
    const isOthers = member !== this.#network.node.name && this.#members(call).includes(member);
    if (call.isPunctual && !isOthers) return call;
    // Do not delay a first call for long, because the program may be awaiting it during startup.
    if (!call.isPeriodic && waitMs > MAX_FIRST_WAIT_MS) return isOthers ? null : call;
    return (await this.#isTaken(call, waitMs)) ? null : movedTo(call, nextAt);
  }

  /** Waits for this member's turn. It is barred from one while it lacks a majority. */
  async #untilTurn(call: Call): Promise<'ours' | 'taken' | 'barred'> {
    const { name: localName } = this.#network.node;
    const holder = this.#latest(call)?.member;
    if (holder === localName && !this.#isLate(call) && this.#members(call).includes(localName))
      return 'ours';
    // Recompute ranks each time, because membership changes. A member that missed its turn gets another.
    for (let halves = 0; ; halves += 1) {
      if (await this.#isTaken(call, halves === 0 ? this.#stepMs : this.#stepMs / 2)) return 'taken';
      const working = this.#members(call);
      if (!working.includes(localName)) {
        if (working.length === 0 || !this.#network.node.isDraining) return 'barred';
        if (halves >= this.#lastResortTurn(call, working)) return 'ours';
        continue;
      }
      const all = working.filter((name) => name === localName || name !== holder);
      const listed = all.filter(
        (name) => name === localName || this.#tasks.isScheduledBy(call.task, name),
      );
      if (isTurnOf(localName, halves, all, listed)) return 'ours';
    }
  }

  /**
   * Waits for what other members' runs wrote while this one was away, and then for its turn again. A later call of the
   * task takes this one's place, so that runs do not pile up.
   */
  async #untilCaughtUp(call: Call, asked: Call): Promise<'ours' | 'taken' | 'barred'> {
    const { name, node } = this.#network;
    if (!(await node.caughtUp(name, this.#majorityOf))) return 'ours';
    return this.#tasks.latestCall(call.task) === asked ? this.#untilTurn(call) : 'taken';
  }

  /** The half step at which this draining member takes a run: when all working members have had their turns. */
  #lastResortTurn(call: Call, working: readonly string[]): number {
    const schedules = (name: string): boolean => this.#tasks.isScheduledBy(call.task, name);
    const listedCount = working.filter(schedules).length;
    // A working member's interval timer may fire up to half a period after this one.
    const phaseMs = listedCount > 0 && !call.isPunctual ? call.periodMs / 2 : 0;
    const rank = this.#network
      .peers()
      .filter((name) => schedules(name) && !working.includes(name))
      .indexOf(this.#network.node.name);
    return 2 * (listedCount + 2 + Math.max(0, rank) + phaseMs / this.#stepMs);
  }

  /** Reserves the run and tells the others, because the job may block this process. @returns whether the reservation stands */
  async #reserve(call: Call): Promise<boolean> {
    // Another call on this member may have waited for the same run.
    this.#reservations.rereadOwn(call.task);
    if (this.#reservations.isTaken(call) || this.#network.standing === 'joining') return false;
    const run = this.#reservations.take(call, this.#now());
    // A member that does not confirm must not stop the task, and nobody else takes a reserved run.
    await this.#network
      .flush({ tables: [RESERVATIONS_TABLE], timeoutMs: this.#stepMs })
      .catch(() => undefined);
    if (!this.#reservations.isBeaten(call, run)) return true;
    this.#reservations.withdraw(call.task, run);
    return false;
  }

  /** Notes whether any other member takes a run from which this one is barred. */
  async #observe(call: Call, state: Task): Promise<void> {
    const isTaken = await this.#reservations.taken(call, MISSED_AFTER_STEPS * this.#stepMs);
    state.isMissing = !isTaken;
    if (!isTaken) state.missed += 1;
  }

  /** Whether a member has reserved the run or does so within `withinMs`. */
  async #isTaken(call: Call, withinMs: number): Promise<boolean> {
    if (withinMs > 0 && (await this.#reservations.taken(call, withinMs))) return true;
    // After an event loop stall, timers fire before pending reservations are read.
    await new Promise<void>((resolve) => {
      this.#clock.afterPendingInput(resolve);
    });
    return this.#reservations.isTaken(call);
  }

  #isLate(call: Call): boolean {
    return !call.isPunctual && this.#now() - call.plannedAt > this.#stepMs / 2;
  }

  #latest({ task, dueAt }: Call): Run | undefined {
    return this.#reservations.latest(task, dueAt);
  }

  #members({ task }: Call): readonly string[] {
    return this.#network.membersFor(task, { majorityOf: this.#majorityOf });
  }

  #now(): number {
    return this.#clock.wallTime?.() ?? this.#clock.now();
  }
}

/**
 * Runs each task once per network instead of once per member. All members need the same options.
 *
 * @param network - while this member is joining it, the latest call of each task waits
 * @throws ConfigError `ERR_CONFIG_INVALID`; StateError `ERR_ARGUMENT_INVALID`
 */
export function cronCoordinator(network: Network, options: CronOptions = {}): CronCoordinator {
  checkNetwork('cronCoordinator', network);
  checkFields('cronCoordinator', options, ['stepMs', 'majorityOf']);
  const { stepMs, majorityOf } = options;
  const validator = new Validator();
  if (stepMs !== undefined) validator.duration('stepMs', stepMs);
  if (majorityOf !== undefined) validator.integer('majorityOf', majorityOf, 1);
  validator.throwIfAny();
  return new CronCoordinator(network, options);
}

const MAX_FIRST_WAIT_MS = 30_000;
const MISSED_AFTER_STEPS = 10;
const MAX_ERROR_LENGTH = 200;
const GONE: readonly string[] = ['ERR_LEFT', 'ERR_CLOSED', 'ERR_NETWORK_NOT_JOINED'];

/**
 * Whether a backup's turn has come. Backups take the whole steps by their rank among all, because a member lists a task
 * only from its first call. One that passes unlisted members takes a half step, so that two never share a turn.
 *
 * @param halves - how many half steps it has waited
 * @param all - the backups in order
 * @param listed - those of them that are known to schedule the task
 */
function isTurnOf(
  member: string,
  halves: number,
  all: readonly string[],
  listed: readonly string[],
): boolean {
  const turn = Math.min(2 * all.indexOf(member), 2 * listed.indexOf(member) + 3);
  return turn === halves % Math.min(2 * all.length, 2 * listed.length + 2);
}

import { bytesOf } from '../codec/index.ts';
import type { Inspector, NetworkDBOptions } from '../networkdb/index.ts';
import { inspect, isBatchRecord, NetworkDB, networkOf } from '../networkdb/index.ts';
import type { Logger } from '../runtime/index.ts';
import { guarded, StateError } from '../runtime/index.ts';
import {
  checkAboveZero,
  checkClockRate,
  checkDateOffset,
  checkDuration,
  checkFunction,
} from './arguments.ts';
import type { Checks } from './checkers/checks.ts';
import { MemoryFiles } from './files.ts';
import type { MemoryNames } from './network/names.ts';
import type { MemoryNetwork } from './network/network.ts';
import type { MemoryRuntime } from './runtime.ts';
import { createMemoryRuntime } from './runtime.ts';
import type { Trace } from './trace.ts';

/*
 * A simulated process has an address, a disk and simulated runtime ports. The code it runs is real.
 */

/** The dependencies of a process, supplied by the world. */
export interface ProcessParts {
  readonly name: string;
  readonly host: string;
  readonly seed: number;
  readonly network: MemoryNetwork;
  readonly names: MemoryNames;
  readonly trace: Trace;
  readonly files?: MemoryFiles;
  readonly dateOffsetMs?: number | undefined;
  readonly checks?: Checks | null;
  /** Throws when the simulation is over. */
  readonly guard?: () => void;
  /** Ends the simulation with an error. */
  readonly fail?: (error: unknown) => void;
}

/** Times that differ by less differ only by rounding. */
const SAME_INSTANT_MS = 1e-6;

/** Creates the node of a process. */
export type CreateDb = (options: NetworkDBOptions) => Promise<NetworkDB>;

/** A simulated process. */
export class SimProcess {
  readonly name: string;
  /** Address of the host it runs on. */
  readonly host: string;
  /** Its ports: give them to the code under test as the `runtime` option. */
  readonly runtime: MemoryRuntime;
  /** Its disk, which survives restarts. */
  readonly files: MemoryFiles;
  /** The network that it is on. @internal */
  readonly network: MemoryNetwork;
  readonly #trace: Trace;
  readonly #fail: ((error: unknown) => void) | null;
  readonly #disturb: () => void;
  readonly #guard: (() => void) | undefined;
  /** Callers of `awake`. Their timers die with the process, so its end must release them. */
  readonly #waiters: (() => void)[] = [];
  #isRunning = true;
  #pausedUntil = -Infinity;
  #ownTimers = 0;

  /** @hidden */
  constructor(parts: ProcessParts) {
    const { name, host, network, names, seed, trace } = parts;
    this.name = name;
    this.host = host;
    this.network = network;
    this.#trace = trace;
    this.#fail = parts.fail ?? null;
    this.#disturb = () => parts.checks?.disturbed();
    this.#guard = parts.guard;
    this.files = parts.files ?? new MemoryFiles();
    const logger: Logger = trace.logger(name);
    const { files } = this;
    this.runtime = createMemoryRuntime({
      ...{ network, host, seed, names, logger, files },
      tellsStalls: true,
      onListenerThrow: this.#failed,
    });
    this.note(`starts at ${host}`);
    if (parts.dateOffsetMs !== undefined) this.setDateOffset(parts.dateOffsetMs);
  }

  /** Whether it has neither crashed nor ended. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /**
   * Kills it without a leave: stops timers, resets peers, frees its port. Pending and later calls on its nodes fail
   * with `ERR_CLOSED`.
   *
   * @throws as {@link SimProcess.pause}
   */
  crash(): void {
    this.#assertRunning('crash()');
    this.halt();
    this.runtime.abandon(this.death());
  }

  /** Returns the function that creates the error for calls after a crash at this moment. @internal */
  protected death(): () => StateError {
    const { name, network } = this;
    const text = `${name} crashed at ${network.clock.now()} ms, so its db is unusable; use the node that restart() returns, or start() it again`;
    return () => new StateError('ERR_CLOSED', text, { process: name });
  }

  /** Stops the process itself. Used by `crash` and when the simulation ends. @internal */
  halt(): void {
    this.#exit('crashes');
  }

  /** Number of `sleep` and `every` timers, which belong to the scenario and end with the process. @internal */
  get ownTimers(): number {
    return this.#ownTimers;
  }

  /**
   * Freezes it for `durationMs`, like a blocked event loop: input and timers wait. If another pause has just ended,
   * what has waited runs first, as in one turn of the loop.
   *
   * @throws StateError with `ERR_ARGUMENT_INVALID`; with `ERR_CLOSED` if it has crashed or ended,
   * because a fault with no effect would let a test pass vacuously
   */
  pause(durationMs: number): void {
    checkDuration('durationMs', durationMs);
    this.#assertRunning('pause()');
    this.#disturb();
    this.note(`pauses for ${durationMs} ms`);
    const { clock } = this.network;
    const hasJustWoken = Math.abs(clock.now() - this.#pausedUntil) < SAME_INSTANT_MS;
    this.#pausedUntil = Math.max(this.#pausedUntil, clock.now() + durationMs);
    if (hasJustWoken) clock.afterPendingInput(() => this.runtime.pause(durationMs));
    else this.runtime.pause(durationMs);
  }

  /**
   * Sets its clock speed relative to the world's; 1 means no drift.
   *
   * @param rate - from a millionth to a million
   * @throws as {@link SimProcess.pause}
   */
  setClockRate(rate: number): void {
    checkClockRate(rate);
    this.#assertRunning('setClockRate()');
    this.#disturb();
    this.note(`has a clock that runs at ${rate}`);
    this.runtime.setClockRate(rate);
  }

  /** Moves its clock forward by `ms`. @throws as {@link SimProcess.pause} */
  jumpClock(ms: number): void {
    checkDuration('ms', ms);
    this.#assertRunning('jumpClock()');
    this.#disturb();
    this.note(`has a clock that jumps by ${ms} ms`);
    this.runtime.jumpClock(ms);
  }

  /**
   * Sets its date `ms` ahead of the world's, or behind it if `ms` is negative. Timers are not affected.
   *
   * @throws as {@link SimProcess.pause}
   */
  setDateOffset(ms: number): void {
    checkDateOffset('ms', ms);
    this.#assertRunning('setDateOffset()');
    this.#disturb();
    this.note(`has a date that is off by ${ms} ms`);
    this.runtime.setDateOffset(ms);
  }

  /**
   * Sleeps on this process's clock. Never resolves if the process is killed first.
   *
   * @throws as {@link SimProcess.pause}
   */
  async sleep(durationMs: number): Promise<void> {
    checkDuration('durationMs', durationMs);
    this.#assertRunning('sleep()');
    return new Promise((resolve) => {
      this.#schedule(durationMs, resolve);
    });
  }

  /**
   * Calls `run` every `intervalMs` until the process ends. Returns a function that cancels it.
   *
   * @param run - fails the simulation if it throws or rejects while the process runs. The next call
   * does not wait for its promise
   * @throws as {@link SimProcess.pause}
   */
  every(intervalMs: number, run: () => unknown): () => void {
    checkAboveZero('intervalMs', intervalMs);
    checkFunction('run', run);
    this.#assertRunning('every()');
    const call = guarded(run, this.#failed);
    const arm = () =>
      this.#schedule(intervalMs, () => {
        cancel = arm();
        call();
      });
    let cancel = arm();
    return () => {
      cancel();
    };
  }

  /** Schedules a timer that is counted separately from the tested code's. @returns a cancel function */
  #schedule(delayMs: number, run: () => void): () => void {
    let isPending = true;
    const done = (): void => {
      if (isPending) this.#ownTimers -= 1;
      isPending = false;
    };
    this.#ownTimers += 1;
    const timer = this.runtime.clock.schedule(delayMs, () => {
      done();
      run();
    });
    return () => {
      timer.cancel();
      done();
    };
  }

  /** Adds a trace line for this process. */
  note(text: string): void {
    this.#guard?.();
    this.#trace.add('process', this.name, text);
  }

  readonly #failed = (error: unknown): void => {
    if (this.#isRunning) this.#fail?.(error);
  };

  /** Whether the process is paused. @internal */
  get isPaused(): boolean {
    return this.#isRunning && this.network.clock.now() < this.#pausedUntil;
  }

  /** Waits until the pause or the process ends. @internal */
  protected async awake(): Promise<void> {
    while (this.isPaused) {
      await new Promise<void>((resolve) => {
        this.#waiters.push(resolve);
        this.runtime.clock.schedule(0, resolve);
      });
    }
  }

  #assertRunning(call: string): void {
    if (this.#isRunning) return;
    const text = `${this.name} is no longer running: ${call} would have no effect`;
    throw new StateError('ERR_CLOSED', text, { process: this.name });
  }

  /** Marks the process as having exited normally. @internal */
  ended(): void {
    this.#exit('ends');
  }

  #exit(note: string): void {
    this.#isRunning = false;
    this.note(note);
    this.runtime.crash();
    for (const resolve of this.#waiters.splice(0)) resolve();
  }
}

/** A simulated process with a node of the cluster in it. */
export class SimNode extends SimProcess {
  readonly config: NetworkDBOptions;
  readonly #trace: Trace;
  readonly #checks: Checks | null;
  #life: string | null = null;
  #db: NetworkDB | null = null;
  #port: number | null = null;

  /** @hidden */
  constructor(parts: ProcessParts, config: NetworkDBOptions) {
    super(parts);
    this.config = config;
    this.#trace = parts.trace;
    this.#checks = parts.checks ?? null;
  }

  /** The node, a real `NetworkDB` instance. */
  get db(): NetworkDB {
    if (this.#db === null) throw new StateError('ERR_CLOSED', `${this.name} has not started yet`);
    return this.#db;
  }

  /** The node if it is open; null while it is starting, closing or closed. @internal */
  get openDb(): NetworkDB | null {
    return this.#inspector?.isOpen() === true ? this.#db : null;
  }

  /** The node's advertised port; null until it is bound. @internal */
  get port(): number | null {
    return this.#port;
  }

  /** Creates the node and binds its sockets. @internal */
  async open(create: CreateDb = (options) => NetworkDB.create(options)): Promise<void> {
    const base = { ...this.config, nodeName: this.name, bindAddress: this.host };
    const db = await create({ ...base, runtime: this.runtime });
    this.#db = db;
    inspect(db).hearClosed(() => {
      this.#closed();
    });
    this.#port = db.localMember.port;
    this.#life = this.#checks?.started(db, { ...base, runtime: {} }, this.runtime.clock) ?? null;
    const { name } = this;
    if (this.#trace.hasWrites) this.#traceWrites(db);
    const report = (what: string) => (member: { readonly name: string }) => {
      this.#trace.add('member', name, `${what} ${member.name}`);
    };
    db.on('join', report('sees'));
    db.on('suspect', report('suspects'));
    db.on('fail', report('declares dead'));
    db.on('leave', report('receives a leave from'));
    db.on('update', report('receives an update from'));
    db.on('warning', ({ code, message }) => {
      this.#trace.add('member', name, `warns ${code} ${message}`);
    });
  }

  /** Waits for any pause to end, then leaves the cluster and exits. Resolves early if the process is killed. */
  async stop(): Promise<void> {
    if (this.isPaused) await this.awake();
    if (!this.isRunning) return;
    await this.db.leave().catch(() => undefined);
    await this.close();
  }

  /** Waits for any pause to end, then exits without leaving the cluster. `db.close()` also ends the process. */
  async close(): Promise<void> {
    if (this.isPaused) await this.awake();
    if (!this.isRunning) return;
    await this.#db?.close();
    this.#closed();
  }

  override halt(): void {
    super.halt();
    this.#lifeEnds();
  }

  override ended(): void {
    super.ended();
    this.#lifeEnds();
  }

  get #inspector(): Inspector | undefined {
    return this.#db === null ? undefined : inspect(this.#db);
  }

  #traceWrites(db: NetworkDB): void {
    const { name } = this;
    inspect(db).watchEntries((entry) => {
      if (isBatchRecord(entry)) return;
      const { keyspace: network, table, key, owner, time, isDeleted, value } = entry;
      const isOwn = owner === name;
      const verb = isOwn ? (isDeleted ? 'deletes' : 'writes') : 'takes';
      const what = isDeleted ? (isOwn ? '' : ' deleted') : ` ${bytesOf(value).length} bytes`;
      const from = isOwn ? '' : ` by ${owner}`;
      this.#trace.add(
        'entry',
        name,
        `${verb} ${networkOf(network)}/${table}/${key}${what}${from} at time ${time}`,
      );
    });
  }

  /** Runs when the node closes through `close()`, `stop()` or `db.close()`. */
  #closed(): void {
    if (!this.isRunning) return;
    const { timers = 0, ...held } = this.runtime.held();
    const left = { timers: timers - this.ownTimers, ...held, ...this.#inspector?.leftBehind() };
    if (this.#life !== null) this.#checks?.closed(this.#life, left);
    this.ended();
    this.runtime.finishDeferred();
  }

  #lifeEnds(): void {
    if (this.#life !== null) this.#checks?.ended(this.#life);
  }
}

import type { Clock, Timer } from '../../runtime/index.ts';
import { GossipError } from '../../runtime/index.ts';
import { ClockView } from './clock-view.ts';
import { EventQueue, QueuedEvent, VIRTUAL_EPOCH_MS } from './event-queue.ts';
import type { EventClock, EventPhase } from './event-queue.ts';
import { tolerateOptions } from '../arguments.ts';

/*
 * Virtual time: it stands still while code runs and jumps from one pending call to the next.
 *
 * Invariant: calls run in time order, with ties in scheduling order. `afterPendingInput` calls run
 * after all others of the same instant, including those added during it. Runs are thus deterministic.
 */

/** More calls than this in one instant are treated as an infinite loop. */
const MAX_CALLS_PER_INSTANT = 5_000_000;

/** A call that was scheduled on the clock itself. */
class ScheduledCall extends QueuedEvent implements Timer {
  readonly #queue: EventQueue;
  readonly #run: () => void;

  constructor(queue: EventQueue, run: () => void) {
    super();
    this.#queue = queue;
    this.#run = run;
  }

  override fire(): void {
    this.#run();
  }

  cancel(): void {
    this.#queue.cancel(this);
  }
}

/** A {@link Clock} that the test or simulation moves by hand. */
export class VirtualClock implements Clock, EventClock {
  readonly #queue = new EventQueue();
  #now: number;
  #isRunning = false;
  #callsThisInstant = 0;

  /** @param startMs - the first reading; any finite number */
  constructor(startMs = 0) {
    this.#now = startMs;
  }

  now(): number {
    return this.#now;
  }

  wallTime(): number {
    return VIRTUAL_EPOCH_MS + this.#now;
  }

  /** Number of pending calls. */
  get pendingCount(): number {
    return this.#queue.size;
  }

  schedule(delayMs: number, run: () => void): Timer {
    const call = new ScheduledCall(this.#queue, run);
    this.enqueue(delayMs, 0, call);
    return call;
  }

  afterPendingInput(run: () => void): Timer {
    const call = new ScheduledCall(this.#queue, run);
    this.enqueue(0, 1, call);
    return call;
  }

  /** Schedules an existing event object. @internal */
  enqueue(delayMs: number, phase: EventPhase, event: QueuedEvent): void {
    if (!Number.isFinite(delayMs)) {
      throw new GossipError('ERR_ARGUMENT_INVALID', `a delay must be finite, got ${delayMs}`);
    }
    this.#queue.add(this.#now + Math.max(0, delayMs), phase, event);
  }

  /** Removes an event if it is queued. @internal */
  dequeue(event: QueuedEvent): void {
    this.#queue.cancel(event);
  }

  /**
   * Returns a clock for one node. It shows the same time, but all its calls can be stopped together, as
   * when the process dies.
   *
   * @param options - `tellsStalls`: report pauses and jumps to the node, which otherwise has to detect
   * them from late timers
   */
  view(options: { readonly tellsStalls?: boolean } = {}): ClockView {
    tolerateOptions('view', options, ['tellsStalls']);
    return new ClockView(this, options.tellsStalls ?? false);
  }

  /** When the next call is due; null when nothing is pending. */
  nextTime(): number | null {
    return this.#queue.nextTime();
  }

  /** Runs the next call, moving time to it; false when nothing is pending. */
  runNext(): boolean {
    const time = this.#queue.nextTime();
    if (time === null) return false;
    this.#step(time);
    return true;
  }

  /** Advances time by `durationMs`, running every call that falls due. */
  runFor(durationMs: number): void {
    this.runUntil(() => false, durationMs);
  }

  /**
   * Runs until the condition holds, at most for `maxMs` of virtual time.
   *
   * @param condition - evaluated before the first call and after each one
   * @returns whether it holds; if not, time has advanced by `maxMs`
   */
  runUntil(condition: () => boolean, maxMs: number): boolean {
    const end = this.#now + maxMs;
    while (!condition()) {
      const time = this.#queue.nextTime();
      if (time === null || time > end) {
        this.#moveTo(end);
        return condition();
      }
      this.#step(time);
    }
    return true;
  }

  #step(time: number): void {
    if (this.#isRunning) {
      throw new GossipError(
        'ERR_INTERNAL',
        'virtual time cannot be run from inside one of its calls',
      );
    }
    this.#moveTo(time);
    this.#callsThisInstant += 1;
    if (this.#callsThisInstant > MAX_CALLS_PER_INSTANT) {
      throw new GossipError('ERR_INTERNAL', `virtual time is stuck at ${time} ms`);
    }
    const event = this.#queue.take();
    this.#isRunning = true;
    try {
      event?.fire();
    } catch (error) {
      throw withVirtualTime(error, time);
    } finally {
      this.#isRunning = false;
    }
  }

  #moveTo(time: number): void {
    if (time <= this.#now) return;
    this.#now = time;
    this.#callsThisInstant = 0;
  }
}

/** Adds `virtualTimeMs` to an error. Wraps a thrown value that is not an Error. */
function withVirtualTime(thrown: unknown, virtualTimeMs: number): Error {
  const error =
    thrown instanceof Error && Object.isExtensible(thrown)
      ? thrown
      : new Error(`thrown at ${virtualTimeMs} ms of virtual time`, { cause: thrown });
  return Object.assign(error, { virtualTimeMs });
}

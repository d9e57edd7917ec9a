import type { Clock, StateError, Timer } from '../../runtime/index.ts';
import { GossipError } from '../../runtime/index.ts';
import { checkClockRate } from '../arguments.ts';
import type { EventClock } from './event-queue.ts';
import { QueuedEvent, VIRTUAL_EPOCH_MS } from './event-queue.ts';

/*
 * One process's clock. It shows virtual time by default, but can run faster or slower, or jump
 * forward as after a virtual machine was suspended.
 *
 * Invariant: due times refer to this clock, not the world's, and a call never runs before this clock
 * shows its due time. Every pending call is rescheduled when the rate or offset changes.
 */

/**
 * A scheduled call. One object serves as timer, queue event and list node, because a set and separate
 * objects would slow down every timer.
 */
class PendingCall extends QueuedEvent implements Timer {
  readonly #view: ClockView;
  /** Reading of the view's clock at which it is due. */
  readonly dueAt: number;
  run: () => void;
  previous: PendingCall | null = null;
  next: PendingCall | null = null;

  constructor(view: ClockView, dueAt: number, run: () => void) {
    super();
    this.#view = view;
    this.dueAt = dueAt;
    this.run = run;
  }

  override fire(): void {
    this.#view.fire(this);
  }

  cancel(): void {
    this.#view.cancel(this);
    // A cancelled call can stay in the queue for a long time, so release its callback.
    this.run = NOTHING;
  }
}

/** A call deferred to the end of the current instant. `stop` does not dequeue it. */
class DeferredCall extends QueuedEvent implements Timer {
  readonly #view: ClockView;
  readonly #clock: EventClock;
  run: () => void;

  constructor(view: ClockView, clock: EventClock, run: () => void) {
    super();
    this.#view = view;
    this.#clock = clock;
    this.run = run;
  }

  override fire(): void {
    this.#view.fireDeferred(this);
  }

  cancel(): void {
    this.#clock.dequeue(this);
    this.run = NOTHING;
  }
}

/** Marks the end of a stall. Fires before the calls that the stall delayed. */
class StallEnd extends QueuedEvent {
  readonly #view: ClockView;
  readonly beganAt: number;

  constructor(view: ClockView, beganAt: number) {
    super();
    this.#view = view;
    this.beganAt = beganAt;
  }

  override fire(): void {
    this.#view.fireStallEnd(this);
  }
}

const NOTHING = (): void => undefined;

/** Pending calls in the order in which they were added. */
class PendingCalls {
  #first: PendingCall | null = null;
  #last: PendingCall | null = null;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(call: PendingCall): void {
    call.previous = this.#last;
    if (this.#last === null) this.#first = call;
    else this.#last.next = call;
    this.#last = call;
    this.#size += 1;
  }

  /** Does nothing if the call was already removed. */
  remove(call: PendingCall): void {
    const { previous, next } = call;
    if (previous === null && next === null && this.#first !== call) return;
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    call.previous = null;
    call.next = null;
    this.#size -= 1;
  }

  clear(): void {
    while (this.#first !== null) this.remove(this.#first);
  }

  *[Symbol.iterator](): Generator<PendingCall> {
    for (let call = this.#first; call !== null; call = call.next) yield call;
  }
}

/** One process's view of a virtual clock. */
export class ClockView implements Clock {
  readonly #clock: EventClock;
  readonly #pending = new PendingCalls();
  #isStopped = false;
  #finishesDeferred = false;
  /** Neither stopped nor paused. The fast path for every timer. */
  #runsFreely = true;
  #pausedUntil = -Infinity;
  /** This clock showed `shown` when the world's showed `at`, and has run at `rate` since. */
  #skew: { readonly at: number; readonly shown: number; readonly rate: number } | null = null;

  /** Lower bound for `now`. If rounding showed a call less than its due time, it could wait forever. */
  #shownAtLeast = -Infinity;

  /** How far its date is ahead of the world's, in milliseconds. Timers do not depend on it. */
  dateOffsetMs = 0;

  /** Defined only if the view reports stalls. */
  readonly onStall?: NonNullable<Clock['onStall']>;
  readonly #stallListeners: ((beganAt: number, endedAt: number) => void)[] = [];
  #stallEnd: StallEnd | null = null;
  readonly #crashListeners: ((death: () => StateError) => void)[] = [];
  #death: (() => StateError) | null = null;

  constructor(clock: EventClock, tellsStalls: boolean) {
    this.#clock = clock;
    if (!tellsStalls) return;
    this.onStall = (listener) => {
      this.#stallListeners.push(listener);
    };
  }

  /** Number of pending calls. */
  get pendingCount(): number {
    return this.#pending.size;
  }

  now(): number {
    const now = this.#clock.now();
    const skew = this.#skew;
    if (skew === null) return now;
    return Math.max(this.#shownAtLeast, skew.shown + (now - skew.at) * skew.rate);
  }

  /** The wall time follows this clock, including its drift and jumps. */
  wallTime(): number {
    return VIRTUAL_EPOCH_MS + this.dateOffsetMs + this.now();
  }

  schedule(delayMs: number, run: () => void): Timer {
    const dueAt = this.now() + Math.max(0, delayMs);
    const pending = new PendingCall(this, dueAt, run);
    this.#clock.enqueue(delayMs / this.#rate, 0, pending);
    this.#pending.add(pending);
    return pending;
  }

  afterPendingInput(run: () => void): Timer {
    const call = new DeferredCall(this, this.#clock, run);
    this.#clock.enqueue(0, 1, call);
    return call;
  }

  /**
   * Suspends this view's calls for `durationMs` of world time. Calls that fall due run afterwards, as
   * after a blocked event loop.
   */
  pause(durationMs: number): void {
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#clock.now() + durationMs);
    this.#runsFreely = false;
    this.#stall();
  }

  /** Nothing scheduled through this view runs any more. */
  stop(): void {
    this.#isStopped = true;
    this.#runsFreely = false;
    for (const pending of this.#pending) this.#clock.dequeue(pending);
    this.#pending.clear();
  }

  /** @internal */
  onCrash(listener: (death: () => StateError) => void): void {
    if (this.#death === null) this.#crashListeners.push(listener);
    else listener(this.#death);
  }

  /** Tells the nodes on this clock that their process has crashed. @internal */
  reportCrash(death: () => StateError): void {
    this.#death = death;
    // A world keeps its ended processes, and these listeners would keep their nodes.
    this.#stallListeners.length = 0;
    for (const listener of this.#crashListeners.splice(0)) listener(death);
  }

  /** Still runs deferred calls after `stop`, as a real process does before it exits by itself. @internal */
  finishDeferred(): void {
    this.#finishesDeferred = true;
  }

  /**
   * Sets this clock's speed relative to the world's.
   *
   * @param rate - from a millionth to a million; 1 means no drift
   */
  setRate(rate: number): void {
    checkClockRate(rate);
    this.#shift(this.now(), rate);
  }

  /** Moves this clock forward. Calls that become due run next. @param ms - 0 or more */
  jump(ms: number): void {
    if (!(ms >= 0 && Number.isFinite(ms))) {
      throw new GossipError('ERR_ARGUMENT_INVALID', `a clock jump must be 0 ms or more, got ${ms}`);
    }
    this.#stall();
    this.#shift(this.now() + ms, this.#rate);
  }

  get #rate(): number {
    return this.#skew?.rate ?? 1;
  }

  #shift(shown: number, rate: number): void {
    this.#skew = { at: this.#clock.now(), shown, rate };
    // Calls that a jump makes due together keep their original order.
    for (const pending of [...this.#pending].sort((a, b) => a.dueAt - b.dueAt)) {
      this.#clock.dequeue(pending);
      this.#clock.enqueue((pending.dueAt - shown) / rate, 0, pending);
    }
  }

  /** Reports a stall when it ends. Overlapping stalls are reported as one. */
  #stall(): void {
    if (this.#stallListeners.length === 0) return;
    this.#stallEnd ??= new StallEnd(this, this.now());
    this.#clock.dequeue(this.#stallEnd);
    const leftMs = Math.max(0, this.#pausedUntil - this.#clock.now());
    this.#clock.enqueue(leftMs, 0, this.#stallEnd);
  }

  /** Whether the process may run now. If it is paused, requeues the event for the end of the pause. */
  #mayRun(event: QueuedEvent): boolean {
    if (this.#isStopped) return false;
    const pausedMs = this.#pausedUntil - this.#clock.now();
    if (pausedMs > 0) {
      this.#clock.enqueue(pausedMs, 0, event);
      return false;
    }
    this.#runsFreely = true;
    return true;
  }

  /** Runs a call that is due. @internal */
  fire(pending: PendingCall): void {
    if (!this.#runsFreely && !this.#mayRun(pending)) return;
    this.#pending.remove(pending);
    if (this.#skew !== null) this.#shownAtLeast = Math.max(this.#shownAtLeast, pending.dueAt);
    pending.run();
  }

  /** Runs a call deferred to the end of the instant. @internal */
  fireDeferred(call: DeferredCall): void {
    if (this.#runsFreely || this.#finishesDeferred || this.#mayRun(call)) call.run();
  }

  /** Reports the end of a stall, unless the process is still paused. @internal */
  fireStallEnd(end: StallEnd): void {
    if (!this.#runsFreely && !this.#mayRun(end)) return;
    this.#stallEnd = null;
    for (const listener of this.#stallListeners) listener(end.beganAt, this.now());
  }

  /** Cancels a pending call. @internal */
  cancel(pending: PendingCall): void {
    this.#pending.remove(pending);
    this.#clock.dequeue(pending);
  }
}

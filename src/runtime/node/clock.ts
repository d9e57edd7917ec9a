import type { Clock, Timer } from '../time/clock.ts';
import { TurnShare } from '../time/turn-share.ts';
import { GossipError } from '../errors.ts';
import type { StallListener } from './stall-watch.ts';
import { STALL_MS, StallWatch } from './stall-watch.ts';
import { canWatchTurns, realIdleMs, realImmediate, realNow, realTimeout } from './timers.ts';

/*
 * Node timers can fire up to a millisecond early by `performance.now()`, and a delay above 2^31 - 1
 * becomes 1 ms. So each firing checks the due time and re-arms for any remainder. Callbacks never run
 * early, and any delay works.
 */

const MAX_TIMEOUT_MS = 0x7fff_ffff;

/** From this delay on, a timer is set a millisecond late. One that fires early wakes the process twice. */
const LONG_DELAY_MS = 10;

/** After a stall, several bursts of input may be waiting. */
const PENDING_INPUT_TURNS = 2;
const PENDING_INPUT_TURNS_AFTER_STALL = 4;

/** The clocks of a thread share its event loop. */
const SHARE = new TurnShare();
const STALLS = canWatchTurns
  ? new StallWatch({
      now: realNow,
      idleMs: realIdleMs,
      afterTurn: (run) => realImmediate(run, false),
      after: (delayMs, run) => realTimeout(delayMs, run, false),
    })
  : null;

/**
 * Real time: monotonic milliseconds and Node's timers. A pending timer keeps the process alive.
 *
 * @returns a clock; all clocks of a process share one origin
 */
export function nodeClock(): Clock {
  return new NodeClock();
}

class NodeClock implements Clock {
  readonly now = realNow;
  readonly onStall?: NonNullable<Clock['onStall']>;
  readonly #stallListeners: StallListener[] = [];
  /** Stalls are watched only while timers are pending, so a node that has closed leaves nothing behind. */
  #pendingCount = 0;
  #afterStall = false;

  constructor() {
    if (STALLS === null) return;
    this.onStall = (listener) => {
      this.#stallListeners.push(listener);
      if (this.#pendingCount > 0) STALLS.add(this.#reportStall);
    };
  }

  wallTime(): number {
    return Date.now();
  }

  schedule(delayMs: number, run: () => void): Timer {
    if (!Number.isFinite(delayMs)) {
      throw new GossipError('ERR_ARGUMENT_INVALID', `a delay must be finite, got ${delayMs}`);
    }
    const delay = Math.max(0, delayMs);
    const due = realNow() + delay;
    const fire = (): void => {
      const now = realNow();
      if (now < due) return void (timer = timeout(due - now, fire));
      timer = null;
      this.#run(due, now, run);
    };
    let timer: Timer | null = timeout(delay >= LONG_DELAY_MS ? delay + 1 : delay, fire);
    this.#pendingCount += 1;
    if (this.#pendingCount === 1 && this.#stallListeners.length > 0) STALLS?.add(this.#reportStall);
    const cancel = (): void => {
      if (timer === null) return;
      timer.cancel();
      timer = null;
      this.#timerEnded();
    };
    return { cancel };
  }

  afterPendingInput(run: () => void): Timer {
    // The first turn may be past its poll phase; the second has a full one. A poll phase reads at most
    // 32 datagrams per socket, so wait two extra turns after a stall.
    let turns = this.#afterStall ? PENDING_INPUT_TURNS_AFTER_STALL : PENDING_INPUT_TURNS;
    const yieldedAt = this.now();
    let timer: Timer;
    const turn = (): void => {
      turns -= 1;
      if (turns > 0) return void (timer = realImmediate(turn));
      SHARE.resumed(yieldedAt, this.now());
      run();
    };
    timer = realImmediate(turn);
    return { cancel: () => timer.cancel() };
  }

  afterTurn(run: () => void): Timer {
    return realImmediate(run);
  }

  hasSpareTime(): boolean {
    return SHARE.hasSpareTime(this.now());
  }

  #run(due: number, now: number, run: () => void): void {
    this.#afterStall = now - due > STALL_MS;
    try {
      STALLS?.beforeTimer(due, now);
      run();
    } finally {
      this.#afterStall = false;
      this.#timerEnded();
    }
  }

  #timerEnded(): void {
    this.#pendingCount -= 1;
    if (this.#pendingCount === 0) STALLS?.delete(this.#reportStall);
  }

  readonly #reportStall: StallListener = (beganAt, endedAt) => {
    for (const listener of this.#stallListeners) listener(beganAt, endedAt);
  };
}

function timeout(delayMs: number, run: () => void): Timer {
  return realTimeout(Math.min(Math.ceil(delayMs), MAX_TIMEOUT_MS), run);
}

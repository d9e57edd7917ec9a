import type { Clock, Timer } from '../time/clock.ts';
import { TurnShare } from '../time/turn-share.ts';
import { GossipError } from '../errors.ts';
import { realImmediate, realNow, realTimeout } from './timers.ts';

/*
 * Node timers can fire up to a millisecond early by `performance.now()`, and a delay above 2^31 - 1
 * becomes 1 ms. So each firing checks the due time and re-arms for any remainder. Callbacks never run
 * early, and any delay works.
 */

const MAX_TIMEOUT_MS = 0x7fff_ffff;

/** A timer this late means that the event loop was blocked, so several bursts of input may be waiting. */
const STALL_MS = 100;
const PENDING_INPUT_TURNS = 2;
const PENDING_INPUT_TURNS_AFTER_STALL = 4;

/** The clocks of a thread share its event loop. */
const SHARE = new TurnShare();

/**
 * Real time: monotonic milliseconds and Node's timers. A pending timer keeps the process alive.
 *
 * @returns a clock; all clocks of a process share one origin
 */
export function nodeClock(): Clock {
  return new NodeClock();
}

class NodeClock implements Clock {
  #afterStall = false;

  now(): number {
    return realNow();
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
    let timer: Timer;
    const arm = (ms: number): void => {
      timer = realTimeout(Math.min(Math.ceil(ms), MAX_TIMEOUT_MS), fire);
    };
    const fire = (): void => {
      const left = due - realNow();
      if (left > 0) arm(left);
      else this.#run(-left, run);
    };
    arm(delay);
    return { cancel: () => timer.cancel() };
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

  hasSpareTime(): boolean {
    return SHARE.hasSpareTime(this.now());
  }

  #run(lateMs: number, run: () => void): void {
    this.#afterStall = lateMs > STALL_MS;
    try {
      run();
    } finally {
      this.#afterStall = false;
    }
  }
}

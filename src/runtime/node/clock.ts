import type { Clock, Timer } from '../time/clock.ts';
import { TurnShare } from '../time/turn-share.ts';
import { GossipError } from '../errors.ts';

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
    return performance.now();
  }

  wallTime(): number {
    return Date.now();
  }

  schedule(delayMs: number, run: () => void): Timer {
    if (!Number.isFinite(delayMs)) {
      throw new GossipError('ERR_ARGUMENT_INVALID', `a delay must be finite, got ${delayMs}`);
    }
    const delay = Math.max(0, delayMs);
    const due = performance.now() + delay;
    let handle: NodeJS.Timeout;
    const arm = (ms: number): void => {
      handle = setTimeout(fire, Math.min(Math.ceil(ms), MAX_TIMEOUT_MS));
    };
    const fire = (): void => {
      const left = due - performance.now();
      if (left > 0) arm(left);
      else this.#run(-left, run);
    };
    arm(delay);
    return { cancel: () => clearTimeout(handle) };
  }

  afterPendingInput(run: () => void): Timer {
    // The first turn may be past its poll phase; the second has a full one. A poll phase reads at most
    // 32 datagrams per socket, so wait two extra turns after a stall.
    let turns = this.#afterStall ? PENDING_INPUT_TURNS_AFTER_STALL : PENDING_INPUT_TURNS;
    const yieldedAt = this.now();
    let handle: NodeJS.Immediate;
    const turn = (): void => {
      turns -= 1;
      if (turns > 0) return void (handle = setImmediate(turn));
      SHARE.resumed(yieldedAt, this.now());
      run();
    };
    handle = setImmediate(turn);
    return { cancel: () => clearImmediate(handle) };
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

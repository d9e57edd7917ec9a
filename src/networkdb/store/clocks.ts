import type { Clock } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';

/*
 * Lamport time. One clock orders the joins and leaves of networks and the node events of the whole cluster, another the
 * writes to tables. Invariant: the clock is at or past every time it has accepted, so a write made now beats every
 * write seen. Times above 2^53 - 1 are always rejected. After its first exchange with a peer the clock counts as
 * settled, and also rejects times that are implausibly far ahead.
 *
 * Both clocks start at the date, counted in milliseconds since 2020. So a restarted cluster, which remembers nothing, is
 * not beaten by replayed packets. The table clock goes on following the date (`table-clock.ts`).
 */

/**
 * The date from which the clocks count: 1 January 2020. If they counted from 1970, members whose clocks start at 0
 * would reject our times as too far ahead.
 */
const DATE_ORIGIN_MS = 1_577_836_800_000;

/**
 * The latest plausible date (in 2051), as a Lamport time. A later date is ignored, because members whose clocks start
 * at 0 would reject writes stamped with it.
 */
const LATEST_START = 10 ** 12;

/** The date as a Lamport time. 0 if it is unknown or implausible. */
export function startOfClocks(clock: Pick<Clock, 'wallTime'>): number {
  const time = Math.floor((clock.wallTime?.() ?? 0) - DATE_ORIGIN_MS);
  return time > 0 && time <= LATEST_START ? time : 0;
}

/**
 * How far a received time in milliseconds may lie ahead of a clock that has had its first exchange with a peer. That is
 * 35 years.
 */
export const MAX_LAMPORT_JUMP: number = 2 ** 40;

/** The largest time. Numbers above it lose precision. */
export const MAX_LAMPORT_TIME: number = Number.MAX_SAFE_INTEGER;

/**
 * Largest time accepted from the network. It leaves headroom, because a clock at the maximum could
 * not stamp another write.
 */
export const MAX_ACCEPTED_TIME: number = MAX_LAMPORT_TIME - MAX_LAMPORT_JUMP;

/** Classifies a received time: usable, out of range, or too far ahead. */
export type TimeVerdict = 'ok' | 'unsafe' | 'jump';

/** A Lamport clock over safe integers. */
export class LamportClock {
  #time: number;
  #isSettled = false;
  readonly #maxJump: number;

  /**
   * @param start - time before the first event
   * @param maxJump - how far a received time may lie ahead, once the clock is settled
   */
  constructor(start = 0, maxJump: number = MAX_LAMPORT_JUMP) {
    this.#time = start;
    this.#maxJump = maxJump;
  }

  /** The current time. */
  get time(): number {
    return this.#time;
  }

  /** Starts rejecting large jumps. Called after the first exchange with a peer. */
  settle(): void {
    this.#isSettled = true;
  }

  /**
   * Advances the clock for a local event.
   *
   * @param floor - the least time for this event
   * @returns the new time
   * @throws StateError with `ERR_INTERNAL` when the range of safe integers is used up
   */
  increment(floor = 0): number {
    if (this.#time >= MAX_LAMPORT_TIME) {
      throw new StateError('ERR_INTERNAL', 'the Lamport clock has reached its maximum', {
        time: this.#time,
      });
    }
    this.#time = Math.max(this.#time + 1, floor);
    return this.#time;
  }

  /** Checks a received time without changing the clock. */
  judge(time: number | bigint): TimeVerdict {
    if (typeof time === 'bigint' || !Number.isInteger(time) || time < 0) return 'unsafe';
    if (time > MAX_ACCEPTED_TIME) return 'unsafe';
    if (this.#isSettled && time - this.#time > this.#maxJump) return 'jump';
    return 'ok';
  }

  /**
   * Advances past an observed time, even if it equals the current time.
   *
   * @param time - a time that {@link LamportClock.judge} accepted
   */
  witness(time: number): void {
    if (time < this.#time) return;
    this.#time = Math.min(time + 1, MAX_LAMPORT_TIME);
  }
}

/*
 * Retention of entries, attachments and nodes is measured in reaper ticks, not wall-clock time. Otherwise
 * a process suspended for an hour would drop all tombstones at once, and deleted entries would come back.
 */

/** Reaper time: the total duration of all ticks, in milliseconds. */
export class ReaperClock {
  #now = 0;

  /** Advances by one reaper tick. */
  advance(tickMs: number): void {
    this.#now += tickMs;
  }

  /** Returns the time `spanMs` from now, for use as `expiresAt`. */
  after(spanMs: number): number {
    return this.#now + spanMs;
  }

  /** Milliseconds until `expiresAt`; zero or less means past. */
  leftMs(expiresAt: number): number {
    return expiresAt - this.#now;
  }
}

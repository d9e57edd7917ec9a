import { PendingSet } from '../../../runtime/index.ts';

/*
 * What this node's calls have shown of one instance. Failures weigh like open calls, and do not exclude the instance. So
 * it is spared while the others have time, and used again when they are overloaded.
 *
 * A spared instance could never show that it has recovered. So after a pause, its failures are ignored for one trial
 * call. Pauses are counted in rounds, of as many calls as there are instances, which limits the share of failed trials.
 */

/** A moment in a balancer's life. */
export interface Moment {
  readonly ms: number;
  readonly calls: number;
  readonly successes: number;
}

/** A try that has not ended. */
export interface OpenTry {
  readonly startedAt: number;
  /** Called, perhaps several times, while the instance is off the list. */
  onUnlisted(): void;
}

/** `failedOnce` passes its check, and `failingCheck` has failed no call. */
export type Kind = 'sound' | 'failedOnce' | 'failingCheck' | 'broken';

const PAUSE_ROUNDS = { firstFailure: 16, repeatedFailures: 64, failingCheckToo: 256 };
/** A failure that takes long costs its caller more. The pause lasts this many times as long, up to a limit. */
const SLOW_PAUSE = { factor: 10, maxMs: 10_000 };
/** However few calls there are. An instance whose check fails needs no such limit, because the check reports its recovery. */
const MAX_PAUSE_MS = 300_000;
/** A call that may be repeated comes first as a trial, because its failure harms nobody. */
const HARMLESS_SHARE_OF_PAUSE = 0.75;
/** Open calls keep an instance unused for this long at most. They may be long polls, or lost. */
const OPEN_COUNTS_MS = 30_000;
/** Each further failure multiplies the weight by this, so that a few outweigh the open calls of a busy service. */
const FAILURE_GROWTH = 4;

/** The open calls and recent failures of one instance. */
export class Load {
  readonly open: PendingSet<OpenTry> = new PendingSet();
  /** The weight of the failures since the last success. */
  penalty = 0;
  /** Whether its check failed when the list last changed. */
  isFailing: boolean;
  /** The open tries that began before this time no longer count, and how many those are. */
  #ignored = { before: -Infinity, count: 0 };
  #usedAt = { ms: 0, calls: 0 };
  #failedAt: Moment | null = null;
  #minPauseMs = 0;

  constructor(isFailing: boolean) {
    this.isFailing = isFailing;
  }

  get kind(): Kind {
    if (this.penalty === 0) return this.isFailing ? 'failingCheck' : 'sound';
    return this.penalty === 1 && !this.isFailing ? 'failedOnce' : 'broken';
  }

  openCount(nowMs: number): number {
    if (this.open.size > 0 && nowMs - this.#usedAt.ms > OPEN_COUNTS_MS)
      this.#ignored = { before: nowMs, count: this.open.size };
    return this.open.size - this.#ignored.count;
  }

  /** Whether the pause after a failure is over. */
  isDueForTrial(now: Moment, instanceCount: number, isHarmless: boolean): boolean {
    const share = isHarmless ? HARMLESS_SHARE_OF_PAUSE : 1;
    const ms = (now.ms - this.#usedAt.ms) / share;
    const rounds = (now.calls - this.#usedAt.calls) / instanceCount / share;
    if (ms >= MAX_PAUSE_MS && !this.isFailing) return true;
    return ms >= this.#minPauseMs && rounds >= this.#pauseRounds();
  }

  begin(attempt: OpenTry, now: Moment): void {
    this.open.add(attempt);
    this.#usedAt = now;
  }

  end(attempt: OpenTry): void {
    this.open.delete(attempt);
    if (attempt.startedAt < this.#ignored.before) this.#ignored.count -= 1;
  }

  /**
   * A failure adds weight only if it is news about this instance: the try began after the last failure, and another
   * instance has succeeded since. Otherwise the first instance to recover from a shared outage would get all calls.
   */
  fail(startedAt: number, now: Moment): void {
    const last = this.#failedAt;
    if (last === null || (startedAt >= last.ms && now.successes > last.successes)) {
      this.penalty = this.penalty * FAILURE_GROWTH || 1;
      this.#failedAt = now;
    }
    this.#usedAt = now;
    this.#minPauseMs = Math.min(SLOW_PAUSE.maxMs, SLOW_PAUSE.factor * (now.ms - startedAt));
  }

  forgive(): void {
    this.penalty = 0;
    this.#failedAt = null;
  }

  #pauseRounds(): number {
    if (this.penalty === 1) return PAUSE_ROUNDS.firstFailure;
    return this.isFailing ? PAUSE_ROUNDS.failingCheckToo : PAUSE_ROUNDS.repeatedFailures;
  }
}

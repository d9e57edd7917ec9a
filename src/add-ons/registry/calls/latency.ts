import type { Choice, Pause } from './breakers/pause.ts';
import { LONGEST_PAUSE } from './breakers/pause.ts';
import type { Bag } from './stats/bag.ts';
import type { OpenTry } from './stats/in-flight.ts';
import { geometricMean, mean, nthLowest, WEIGHT } from './stats/means.ts';

/*
 * Latency-aware balancing: an instance that is several times slower than the others counts as that much busier, until a
 * trial call finds it quick again. Latency only demotes. An instance that is quicker gains nothing, because it may be
 * answering wrongly.
 */

/** An instance is slow from twice the usual latency on. The addend keeps jitter from counting in a very quick service. */
const SLOW = { times: 2, plusMs: 2 };
/**
 * The first pause is short, because a healthy instance may only have got three slow requests in a row. Each further slow
 * trial makes it this many times as long.
 */
const PAUSE_GROWTH = 4;
/** A try that found fewer tries than this before it shows how quick its instance is without a queue. */
const CALM_TRIES = 4;

/**
 * The latency above which one of these instances is slow. The upper median sets the pace, so that a quick half which
 * answers wrongly does not make the good half look slow.
 */
export function slowMsOf(sample: readonly { readonly latency: Latency }[]): number {
  const means: number[] = [];
  for (const { latency } of sample) if (latency.count > 0) means.push(latency.meanMs);
  return SLOW.times * nthLowest(means, Math.floor(means.length / 2) + 1) + SLOW.plusMs;
}

/** What the latency of an instance is measured against. */
export interface Pace {
  readonly instanceCount: number;
  readonly slowMs: number;
}

/** How long one instance takes for its good answers. All figures are 0 until the first. */
export class Latency {
  count = 0;
  meanMs = 0;
  /** The usual latency of the tries that found it with little to do. */
  calmMs = 0;
  /** The quickest of its latest three answers. One slow route does not raise it, and one quick answer lowers it. */
  recentMs = 0;
  readonly #pause: Pause;
  #calmCount = 0;
  /** The most tries that it has had when it took on a further one, and answered that. */
  #longestQueue = 0;
  /** When the youngest try began that it has answered. */
  #answeredUpTo = -Infinity;
  #lastMs = Infinity;
  #beforeLastMs = Infinity;
  /** The calls that it has got in a row although it was slow. */
  #slowTrials = 0;

  constructor(pause: Pause) {
    this.#pause = pause;
  }

  add({ queuedBehind, startedAt }: OpenTry, nowMs: number): void {
    const tookMs = nowMs - startedAt;
    this.meanMs = mean(this.meanMs, tookMs, WEIGHT.slow, (this.count += 1));
    if (queuedBehind < CALM_TRIES)
      this.calmMs = geometricMean(this.calmMs, tookMs, WEIGHT.slow, (this.#calmCount += 1));
    this.#longestQueue = Math.max(this.#longestQueue, queuedBehind);
    // A try that a later one has overtaken was slow by its own nature, as a long poll is.
    if (startedAt < this.#answeredUpTo) return;
    this.#answeredUpTo = startedAt;
    this.recentMs = Math.min(tookMs, this.#lastMs, this.#beforeLastMs);
    this.#beforeLastMs = this.#lastMs;
    this.#lastMs = tookMs;
  }

  /** Whether more than `count` tries that began before some time still wait. Those that have been overtaken are no queue. */
  queueExceeds(count: number, tries: Bag<OpenTry>, before: number = Infinity): boolean {
    return tries.hasMoreThan(
      count,
      (it) => it.startedAt >= this.#answeredUpTo && it.startedAt < before,
    );
  }

  /** Whether the queue before a try is nearer to the longest that the instance has accepted than to a calm one. */
  isFullBefore({ startedAt }: OpenTry, tries: Bag<OpenTry>): boolean {
    return this.queueExceeds((this.#longestQueue + CALM_TRIES) / 2, tries, startedAt);
  }

  /**
   * How many times too slow the instance is. It is 1 if the instance is not slow, or is due for a trial.
   *
   * @param stalledMs - how long it has owed an answer
   */
  slowness(stalledMs: number, { instanceCount, slowMs }: Pace, choice: Choice): number {
    const times = Math.max(this.recentMs, stalledMs) / slowMs;
    if (times <= 1) return 1;
    const rounds = Math.min(LONGEST_PAUSE.rounds, times * PAUSE_GROWTH ** this.#slowTrials);
    const length = { rounds, minMs: 0, maxMs: LONGEST_PAUSE.maxMs };
    return this.#pause.isOver(length, choice, instanceCount) ? 1 : times;
  }

  /** Notes that round robin has chosen the instance. */
  chosen({ slowMs }: Pace): void {
    this.#slowTrials = this.recentMs > slowMs ? this.#slowTrials + 1 : 0;
  }
}

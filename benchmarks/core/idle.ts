/*
 * What an idle cluster uses comes in waves, because members that start together also sync together. In the seconds of
 * a stop, the waves are larger than the stop itself. But they repeat, so the baseline of an event is what the idle
 * cluster uses at the same point of their cycle.
 */

/** Totals of some processes, at one time or between two. */
export type Usage = Readonly<Record<'ms' | 'cpuMs' | 'bytes' | 'dials', number>>;

/** The totals at the start and at the end of some work. */
export type Span = readonly [before: Usage, after: Usage];

/** One whole cycle of the idle cluster. */
export class IdleCycle {
  readonly #samples: readonly Usage[];
  readonly #lengthMs: number;

  /** @param samples - totals in the order of time, up to one that is `lengthMs` or more after the first */
  constructor(samples: readonly Usage[], lengthMs: number) {
    this.#samples = samples;
    this.#lengthMs = lengthMs;
  }

  perSecond(cost: keyof Usage): number {
    return (this.#perCycle(cost) * 1_000) / this.#lengthMs;
  }

  /** What was used in a span beyond the baseline. The span may lie before this cycle, or after it. */
  above([before, after]: Span, cost: keyof Usage): number {
    return after[cost] - before[cost] - (this.#at(after.ms, cost) - this.#at(before.ms, cost));
  }

  #perCycle(cost: keyof Usage): number {
    const first = this.#samples[0]!;
    return this.#sampled(first.ms + this.#lengthMs, cost) - first[cost];
  }

  /** The total at any time, if the cluster were always idle. */
  #at(ms: number, cost: keyof Usage): number {
    const cycles = Math.floor((ms - this.#samples[0]!.ms) / this.#lengthMs);
    return cycles * this.#perCycle(cost) + this.#sampled(ms - cycles * this.#lengthMs, cost);
  }

  #sampled(ms: number, cost: keyof Usage): number {
    const at = Math.max(1, this.#samples.findLastIndex((sample) => sample.ms < ms) + 1);
    const before = this.#samples[at - 1]!;
    const after = this.#samples[at] ?? before;
    const share = after === before ? 0 : (ms - before.ms) / (after.ms - before.ms);
    return before[cost] + share * (after[cost] - before[cost]);
  }
}

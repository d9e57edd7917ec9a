/*
 * What an idle cluster uses comes in waves, because members that start together also sync together. In the seconds of
 * a stop, the waves are larger than the stop itself. But they repeat, so the baseline of an event is what the idle
 * cluster uses at the same point of their cycle.
 *
 * The machine's speed also drifts, and the cluster gets cheaper as it ages, and dearer with each killed member. So the
 * baseline is corrected by how far it is off in the quiet spans just before and after the event.
 */

/** Totals of some processes, at one time or between two. */
export type Usage = Readonly<Record<'ms' | 'cpuMs' | 'bytes' | 'dials', number>>;

/** The totals at the start and at the end of some work. */
export type Span = readonly [before: Usage, after: Usage];

const lengthOf = ([before, after]: Span): number => after.ms - before.ms;
const middleOf = ([before, after]: Span): number => (before.ms + after.ms) / 2;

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

  /**
   * What an event has used beyond the baseline. It may lie before this cycle, or after it.
   *
   * @param quiet - spans in which nothing happened, in the order of time. One must precede the event, and one follow it
   */
  costOf(event: Span, quiet: readonly Span[], cost: keyof Usage): number {
    const next = quiet.findIndex((span) => middleOf(span) > middleOf(event));
    const [early, late] = [quiet[next - 1], quiet[next]];
    if (early === undefined || late === undefined) throw new Error('an event lacks a quiet span');
    const driftOf = (span: Span): number => this.#above(span, cost) / lengthOf(span);
    const share = (middleOf(event) - middleOf(early)) / (middleOf(late) - middleOf(early));
    const drift = (1 - share) * driftOf(early) + share * driftOf(late);
    return this.#above(event, cost) - drift * lengthOf(event);
  }

  #above([before, after]: Span, cost: keyof Usage): number {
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

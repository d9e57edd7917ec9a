/**
 * Counters of one instance, by dotted name (`packets.dropped.key`).
 *
 * The `stats()` methods of the public classes copy them on demand. Names are fixed in code and never
 * built from peer input, so the table is bounded.
 */
export class Counters {
  /** Counts are boxed, so that an increment needs only one lookup. */
  readonly #values = new Map<string, { count: number }>();

  /** Adds `by` (default 1) to a counter, creating it at 0. */
  add(name: string, by = 1): void {
    const value = this.#values.get(name);
    if (value === undefined) this.#values.set(name, { count: by });
    else value.count += by;
  }

  /** The counter's value; 0 when it was never touched. */
  get(name: string): number {
    return this.#values.get(name)?.count ?? 0;
  }

  /** A copy of all counters, ordered by name. */
  snapshot(): Record<string, number> {
    const entries = [...this.#values].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
    return Object.fromEntries(entries.map(([name, { count }]) => [name, count]));
  }
}

/** How long some operations took. */
export interface Durations {
  readonly count: number;
  readonly totalMs: number;
  /** How many took no longer than each bound, in ascending order of the bounds. */
  readonly buckets: readonly { readonly upToMs: number; readonly count: number }[];
}

/** Counts durations in fixed buckets, from a round trip on one host to the default timeout. */
export class Histogram {
  readonly #counts = new Float64Array(BOUNDS_MS.length);
  #count = 0;
  #totalMs = 0;

  add(tookMs: number): void {
    this.#count += 1;
    this.#totalMs += tookMs;
    const at = BOUNDS_MS.findIndex((upToMs) => tookMs <= upToMs);
    if (at >= 0) (this.#counts[at] as number) += 1;
  }

  snapshot(): Durations {
    let count = 0;
    const buckets = BOUNDS_MS.map((upToMs, at) => {
      count += this.#counts[at] as number;
      return { upToMs, count };
    });
    return { count: this.#count, totalMs: this.#totalMs, buckets };
  }
}

const BOUNDS_MS = [0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1e3, 2.5e3, 5e3, 10e3, 30e3];

import type { SerialRange } from '../../codec/index.ts';
import { countLeading } from './entry-pages.ts';

/** A set of whole numbers, stored as ranges. */
export class SerialRanges {
  /** In ascending order. No two overlap or adjoin. */
  #ranges: SerialRange[] = [];

  get ranges(): readonly SerialRange[] {
    return this.#ranges;
  }

  has(serial: number): boolean {
    const range = this.#ranges[countLeading(this.#ranges, ([, last]) => last < serial)];
    return range !== undefined && range[0] <= serial;
  }

  /** @returns whether any of the numbers was new */
  add(first: number, last: number): boolean {
    const ranges = this.#ranges;
    const start = countLeading(ranges, (range) => range[1] < first - 1);
    let end = start;
    while ((ranges[end]?.[0] ?? Infinity) <= last + 1) end += 1;
    const [lowest, highest] = start === end ? [] : [ranges[start], ranges[end - 1]];
    if (lowest !== undefined && lowest[0] <= first && lowest[1] >= last) return false;
    const merged: SerialRange = [
      Math.min(first, lowest?.[0] ?? first),
      Math.max(last, highest?.[1] ?? last),
    ];
    if (end - start === 1) ranges[start] = merged;
    else ranges.splice(start, end - start, merged);
    return true;
  }

  /** Drops all ranges but the longest ones. */
  keepLongest(count: number): void {
    if (this.#ranges.length <= count) return;
    const longest = this.#ranges.toSorted((a, b) => b[1] - b[0] - (a[1] - a[0])).slice(0, count);
    this.#ranges = longest.sort((a, b) => a[0] - b[0]);
  }
}

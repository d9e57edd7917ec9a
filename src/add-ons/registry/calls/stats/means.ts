/** The weight of the latest value in a moving mean. A quick mean tells how things are, and a slow one what is normal. */
export const WEIGHT = { quick: 0.1, slow: 0.02 } as const;

/** @param count - of the values so far. The first few get equal weights, so that the mean does not start at 0 */
export function mean(
  before: number,
  value: number,
  weight: number,
  count: number = Infinity,
): number {
  return before + Math.max(weight, 1 / count) * (value - before);
}

/** A mean of milliseconds that a few long polls hardly raise. */
export function geometricMean(before: number, ms: number, weight: number, count: number): number {
  return Math.expm1(mean(Math.log1p(before), Math.log1p(ms), weight, count));
}

/** Of a few values, or Infinity of none. Counting is cheaper than `sort()`, which allocates at each call. */
export function nthLowest(values: readonly number[], n: number): number {
  let lowest = Infinity;
  for (const value of values) {
    if (value >= lowest) continue;
    let atMost = 0;
    for (const other of values) if (other <= value) atMost += 1;
    if (atMost >= n) lowest = value;
  }
  return lowest;
}

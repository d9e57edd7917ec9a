import { median } from '../../testkit/report/statistics.ts';
import type { Samples } from '../framework/summary.ts';
import { resultOf } from '../framework/summary.ts';

/*
 * The cost of an event is a small difference between two large figures: what the cluster has used, and what it would
 * have used anyway. So each event is repeated, and the spread of its costs says how far their median can be trusted.
 */

/** A median of rounds, and the interval that holds the true one with a confidence of 90 % or more. */
export type Estimate = Readonly<Record<'low' | 'middle' | 'high', number>>;

/** With fewer rounds, not even the lowest and the highest give that confidence. */
export const MIN_ROUNDS = 5;

export const TOO_NOISY = 'too noisy';

/** A figure stands out from the noise if the ends of its interval differ at most by this factor. */
const MAX_SPREAD = 3;

/**
 * The interval is that of the sign test, which assumes nothing about the noise. It leaves out as many rounds at each end
 * as the confidence allows: one from 8 rounds on, and two from 11.
 */
export function estimateOf(rounds: readonly number[]): Estimate {
  const sorted = rounds.toSorted((a, b) => a - b);
  const count = sorted.length;
  // `chance` is that of exactly `below` rounds under the true median, and `risk` that of at most so many.
  let [below, chance, risk] = [0, 0.5 ** count, 0.5 ** count];
  while (risk <= 0.05) {
    chance *= (count - below) / (below + 1);
    risk += chance;
    below += 1;
  }
  const [low = NaN, high = NaN] = [sorted[below - 1], sorted[count - below]];
  return { low, middle: median(sorted), high };
}

export function standsOut({ low, high }: Estimate): boolean {
  return low > 0 && high <= MAX_SPREAD * low;
}

/** Like `resultOf()`, but a run is won or lost only if the intervals do not overlap. @param ours - one for each run */
export function verdictOf(
  ours: readonly Estimate[],
  peers: readonly (readonly Estimate[])[],
): string {
  const compare = (own: keyof Estimate, other: keyof Estimate): string =>
    resultOf(
      endsOf(ours, own),
      peers.map((runs) => endsOf(runs, other)),
    );
  if (peers.some((runs) => resultOf(endsOf(ours, 'low'), [endsOf(runs, 'low')]) === ''))
    return TOO_NOISY;
  if (compare('low', 'high') === 'lost') return 'lost';
  return compare('high', 'low') === 'won' ? 'won' : 'tied';
}

export function endsOf(runs: readonly Estimate[], end: keyof Estimate): Samples {
  return runs.map((estimate) => estimate[end]);
}

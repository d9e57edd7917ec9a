import { quantile } from '../../testkit/report/statistics.ts';

/** A quantile and its 95 % confidence interval. */
export interface QuantileInterval {
  readonly value: number;
  readonly low: number;
  readonly high: number;
}

/**
 * A quantile of independent samples with its 95 % interval.
 *
 * @remarks Order statistics: how many of n samples lie below the true quantile is binomial, whatever they measure.
 */
export function quantileInterval(samples: readonly number[], share: number): QuantileInterval {
  const sorted = [...samples].sort((a, b) => a - b);
  const half = 1.96 * Math.sqrt(sorted.length * share * (1 - share));
  const at = share * sorted.length;
  const clamp = (rank: number): number => Math.min(sorted.length - 1, Math.max(0, rank));
  return {
    value: quantile(sorted, share),
    low: sorted[clamp(Math.floor(at - half) - 1)] ?? Number.NaN,
    high: sorted[clamp(Math.ceil(at + half))] ?? Number.NaN,
  };
}

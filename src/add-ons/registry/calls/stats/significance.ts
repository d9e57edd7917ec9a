import { WEIGHT } from './means.ts';

/* Tells when an instance's failures are too many to be chance. The breakers and the rules of blame share these tests. */

/** Fewer tries in a row may be unanswered or fail by chance, as long polls or one user's requests do. */
export const RUN = 3;
/** An instance is broken from this error rate on. Five failures in a row reach it. */
export const BROKEN_RATE = 0.4;
/** A run of failures is significant if it is less likely than this. */
const CHANCE = 0.001;
/** An error rate this many standard deviations above another is unlikely to be chance. */
const OUTLIER_DEVIATIONS = 3;

/** Whether an instance's recent error rate is too far above the expected one to be chance. */
export function isOutlier(errorRate: number, expected: number): boolean {
  const variance = (expected * (1 - expected) * WEIGHT.quick) / (2 - WEIGHT.quick);
  return errorRate - expected >= OUTLIER_DEVIATIONS * Math.sqrt(variance);
}

/** Whether `length` failures in a row are too unlikely at this error rate to be chance. */
export function isUnlikelyRun(rate: number, length: number): boolean {
  return rate ** length < CHANCE;
}

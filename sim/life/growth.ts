import type { Day } from './play.ts';

/* Decides whether a life has levelled off. */

/** The budgets of a life fill within this many days. */
const FILLING_DAYS = 14;

/** Peaks are compared by the week, because each week has one fault. */
const WEEK = 7;

/** The last week's peak may exceed that of the second and third week by this share. */
const TOLERANCE = 0.1;

const MEASURES = [
  'entries',
  'tombstones',
  'memberRecords',
  'heapBytes',
  'fileBytes',
  'idleBytesPerSecond',
] as const satisfies readonly (keyof Day)[];

/** The shortest life that can be judged. */
export const JUDGED_FROM_DAYS = FILLING_DAYS + 2 * WEEK;

/** Returns a line for each measure that has kept growing. */
export function growthIn(days: readonly Day[]): readonly string[] {
  const [early, late] = [days.slice(FILLING_DAYS - WEEK, FILLING_DAYS + WEEK), days.slice(-WEEK)];
  return MEASURES.flatMap((measure) => {
    const peakOf = (some: readonly Day[]): number => Math.max(...some.map((day) => day[measure]));
    const [before, after] = [Math.round(peakOf(early)), Math.round(peakOf(late))];
    return after > (1 + TOLERANCE) * before ? [`${measure} grew from ${before} to ${after}`] : [];
  });
}

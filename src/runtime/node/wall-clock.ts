/** Wall-clock milliseconds since 1970. For display only, never for measuring durations. */
export function nodeWallClock(): number {
  return Date.now();
}

/** Converts milliseconds since 1970 to a Date, or null if they are out of range. */
export function nodeDate(ms: number): Date | null {
  const date = new Date(ms);
  return Number.isNaN(date.getTime()) ? null : date;
}

/*
 * What only members of 0.2 need. Their reservations say only when a run was due, and they list no tasks.
 */

/** When a run was to start, when the next is expected, and when it was reserved. */
export type Times = readonly [at: number, nextAt: number, reservedAt: number];

/** The times of a run. One of 0.2 counts as punctual, and as reserved before any other, since its member never gives way. */
export function timesOf(
  { dueAt, times }: { readonly dueAt: number; readonly times: Times | undefined },
  periodMs: number = 0,
): Times {
  return times ?? [dueAt, dueAt + periodMs, -Infinity];
}

/**
 * Whether a backup's turn has come. Members of 0.2 take the whole steps by their rank among all, so a member that
 * passes unlisted ones takes a half step.
 *
 * @param halves - how many half steps it has waited
 * @param all - the backups in order
 * @param listed - those of them that are known to schedule the task
 */
export function isTurnOf(
  member: string,
  halves: number,
  all: readonly string[],
  listed: readonly string[],
): boolean {
  const turn = Math.min(2 * all.indexOf(member), 2 * listed.indexOf(member) + 3);
  return turn === halves % Math.min(2 * all.length, 2 * listed.length + 2);
}

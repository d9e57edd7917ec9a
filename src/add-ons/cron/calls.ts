/*
 * Which run a scheduler's call stands for. All times are milliseconds since 1970.
 *
 * Cron expressions fire at the same moment on all members, and interval timers each at their own. So a run
 * covers every call that is closer to it than to the next run, and a later call is a backup for the next:
 *
 *   run                      next run
 *    |---- covered ----|---- waits ----|---- covered ---- ...
 *
 * A member's previous call shows how late this one is. A late run expects the next one at the usual time.
 */

/** A call of a scheduler on this member. */
export interface Call {
  readonly task: string;
  /** Names the run: node-cron's due time, or else the second of the call. */
  readonly dueAt: number;
  readonly at: number;
  /** When the call would have come on time. */
  readonly plannedAt: number;
  /** Zero if `dueAt` is exact. */
  readonly periodMs: number;
  /** It came a period or more after the previous call, as a timer's calls do. */
  readonly isPeriodic: boolean;
  /** It came at a moment that a cron expression names, so it is neither late nor to be moved. */
  readonly isPunctual: boolean;
  /** For a punctual call after one that was not: when that one came. Its run does not cover this call. */
  readonly strayAt: number | undefined;
}

/** When a run was to start, when the next is expected, and when it was reserved. */
export type Times = readonly [at: number, nextAt: number, reservedAt: number];

/** A reserved run. */
export interface Run {
  readonly member: string;
  readonly dueAt: number;
  readonly times: Times;
}

/** A call that names its due time. */
export function exactCall(task: string, dueAt: number, now: number): Call {
  const flags = { isPeriodic: true, isPunctual: false, strayAt: undefined };
  return { task, dueAt, at: now, plannedAt: dueAt, periodMs: 0, ...flags };
}

/** A call that is known only by when it came. */
export function timedCall(task: string, at: number, periodMs: number, previous?: Call): Call {
  const slackMs = Math.min(periodMs / 4, SECOND_MS);
  const previousAt = previous?.at ?? at;
  const periods = Math.floor((at - previousAt + slackMs) / periodMs);
  const isPunctual = (at + EARLY_MS) % Math.min(periodMs, MINUTE_MS) < EARLY_MS + slackMs;
  return {
    task,
    dueAt: secondOf(at),
    at,
    plannedAt: periods < 1 ? at : Math.min(at, previousAt + periods * periodMs),
    periodMs,
    isPeriodic: periods >= 1,
    isPunctual,
    strayAt: isPunctual && previous?.isPunctual === false ? previousAt : undefined,
  };
}

/** The call as if it had come at a later time. */
export function movedTo(call: Call, at: number): Call {
  return { ...call, dueAt: secondOf(at), at, plannedAt: at };
}

/** Whether a run makes the call needless. @param isOwn - this member reserved it */
export function covers(run: Run, call: Call, isOwn: boolean): boolean {
  const { periodMs } = call;
  if (periodMs === 0) return run.dueAt === call.dueAt;
  if (!isOwn && run.dueAt === call.dueAt) return true;
  const [at] = run.times;
  if (isOwn && at === call.strayAt) return false;
  const [from, to] = [at - 0.75 * periodMs, (at + nextAfter(run)) / 2];
  return [call.at, call.plannedAt].some((time) => time > from && time < to);
}

/** When the run after this one is expected. */
export function nextAfter(run: Run): number {
  return run.times[1];
}

/** When a run was reserved. That also tells one member's reservations apart. */
export function reservedAt(run: Run): number {
  return run.times[2];
}

/** Of two reservations for one run, all members let the same one win. */
export function beats(rival: Run, own: Run): boolean {
  const [theirs, ours] = [reservedAt(rival), reservedAt(own)];
  return theirs < ours || (theirs === ours && rival.member < own.member);
}

/** Schedulers fire on or just after a whole second, but timers can be a little early. */
function secondOf(time: number): number {
  return Math.floor((time + EARLY_MS) / SECOND_MS) * SECOND_MS;
}

export const SECOND_MS = 1000;
const MINUTE_MS = 60_000;
const EARLY_MS = 100;

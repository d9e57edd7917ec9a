/*
 * Decides which reports of a join, a suspicion, a failure or a leave are about the same event.
 *
 * Members learn of one event at very different times: one that was frozen reports a kill after the restart that
 * followed it. So a report names the process and its incarnation, and those put it in its place. Two witnesses may
 * still know different incarnations, if one has missed a refutation. Only a return between them makes two failures.
 *
 * A report about a Go member names no process, nor does one by a member of 2.0. It is placed by the order in which its
 * witness has seen things.
 */

/** An event of one member, or one witness's report of it. Times are on the client's clock. */
export interface Sighting {
  readonly at: number;
  readonly kind: string;
  /** The start id of the process that it is about; null if unknown. */
  readonly process: string | null;
  readonly incarnation: number;
}

/** Identifies a report among those of its witness. */
export interface JournalPlace {
  readonly number: number;
  readonly at: number;
}

/** The time through which a member's present process is known to have run. */
export interface Run {
  readonly startedAt: number;
  readonly heardAt: number;
}

type Known = Sighting & { readonly reports: ReadonlyMap<string, JournalPlace> };
type Report = Sighting & JournalPlace & { readonly member: string; readonly text: string };

export function isOfMembership(kind: string): boolean {
  return JOINS.has(kind);
}

/**
 * Finds the event that a report is about. That of a late suspicion or failure can be the end of the process.
 *
 * @param events - those of the member that the report is about
 * @param run - of that member, if it has answered us
 */
export function findReported<Event extends Known>(
  events: readonly Event[],
  report: Report,
  run: Run | undefined,
): Event | undefined {
  const possible = events.filter(
    ({ process }) => (process ?? report.process) === (report.process ?? process),
  );
  const repeated = possible.find((event) => isRepeated(event, report));
  if (repeated !== undefined) return repeated;
  const open = possible.filter(
    (event) =>
      !(event.kind === report.kind && event.reports.has(report.member)) &&
      !hasOutlived(run, event, report) &&
      (event.process === null || report.process === null
        ? isUnseen(event, report, possible, run)
        : isOfOneStay(event, report, possible)),
  );
  return (JOINS.get(report.kind) ?? [])
    .map((kind) => open.findLast((event) => event.kind === kind))
    .find((event) => event !== undefined);
}

/**
 * Moves the events of a process before the join of its successor. A new process dates its join at its start, while the
 * others notice only afterwards that the old one has ended.
 *
 * @param events - those of one member
 */
export function orderByProcess(events: readonly (Known & { at: number })[]): void {
  const named = events.filter(({ process }) => process !== null).sort((a, b) => b.at - a.at);
  for (const join of named.filter(({ kind }) => kind === 'join')) {
    const late = named.filter(
      (event) => event.at >= join.at && event.process !== join.process && isSeenBefore(event, join),
    );
    for (const [place, event] of late.entries()) event.at = join.at - 1 - place;
  }
}

/** Whether the first witness of both has seen them in this order. One that restarts uses its numbers again. */
function isSeenBefore(event: Known, other: Known): boolean {
  for (const [member, { number, at }] of event.reports) {
    const place = other.reports.get(member);
    if (place !== undefined) return number < place.number && at <= place.at;
  }
  return false;
}

/** Whether we have read the report before. A witness that restarts uses its numbers again. */
function isRepeated({ process, reports }: Known, report: Report): boolean {
  const place = reports.get(report.member);
  if (place?.number !== report.number) return false;
  return (process !== null && report.process !== null) || Math.abs(place.at - report.at) < DELAY_MS;
}

/** Whether the member has answered us after its supposed end, as it does in a split, and has only then really ended. */
function hasOutlived(run: Run | undefined, event: Known, report: Report): boolean {
  if (run === undefined || event.kind === 'join') return false;
  return run.startedAt < event.at && event.at < run.heardAt && run.heardAt < report.at;
}

/** Whether the process has neither gone nor returned between the two incarnations. */
function isOfOneStay(event: Known, report: Report, others: readonly Known[]): boolean {
  // Each refutation ends a suspicion.
  if (event.kind === 'suspect') return event.incarnation === report.incarnation;
  const [from, to] = [
    Math.min(orderOf(event), orderOf(report)),
    Math.max(orderOf(event), orderOf(report)),
  ];
  const turns = others.filter(
    ({ kind, process }) =>
      process !== null &&
      (event.kind === 'join' ? kind === 'fail' || kind === 'leave' : kind === 'join'),
  );
  return !turns.some((turn) => from < orderOf(turn) && orderOf(turn) < to);
}

/** An incarnation joins before it ends. */
function orderOf({ incarnation, kind }: Sighting): number {
  return 2 * incarnation + (kind === 'join' ? 0 : 1);
}

/** Whether a recent event comes after all that the witness has reported of that member. */
function isUnseen(
  event: Known,
  report: Report,
  others: readonly Known[],
  run: Run | undefined,
): boolean {
  const isOwn = report.member === report.text;
  if (isOwn && run !== undefined && event.at < run.startedAt - OWN_START_MS) return false;
  if (Math.abs(report.at - event.at) > LATEST_MS) return false;
  return !others.some(({ at, reports }) => at > event.at && reports.has(report.member));
}

/** The kinds of event that a report of each kind can join, the likeliest first. */
const JOINS: ReadonlyMap<string, readonly string[]> = new Map([
  ['join', ['join']],
  ['suspect', ['suspect', 'fail', 'leave']],
  ['fail', ['fail', 'leave']],
  ['leave', ['leave']],
]);
/** How much the delay of an answer can shift the time of a report. */
const DELAY_MS = 5_000;
/** How long before its own start a member may seem to have joined, by such delays. */
const OWN_START_MS = 1_000;
const LATEST_MS = 600_000;

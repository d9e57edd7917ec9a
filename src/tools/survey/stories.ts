import { groupBy } from './asking.ts';

/*
 * Turns the journals of several members into one list, in which nothing appears twice.
 *
 * Members learn of one event at very different times: one that was frozen reports a kill after the restart that
 * followed it. So times never decide whether two reports are one event. Instead, all that concerns one process or one
 * subject is a *story*, and each story comes from a single journal, the one that has most of it. The others only add
 * their names to the events that they identify alike, by process and incarnation.
 */

/** Something that happened in the cluster. */
export interface ClusterEvent {
  /** On the clock of the client, so that the members' clocks need not agree. */
  readonly at: number;
  /** `join`, `suspect`, `fail`, `leave`, the code of a warning, or a kind that a member has recorded. */
  readonly kind: string;
  /** The member that it is about, or a message. */
  readonly text: string;
  /** The member from whose journal it is, and those that have reported the same event. */
  readonly by: readonly string[];
  /** What a recorded event is about, or empty. Null for membership events and warnings. */
  readonly subject: string | null;
}

/** A line of a journal. */
export interface Report extends Omit<ClusterEvent, 'by'> {
  readonly witness: string;
  /** The start id of the process that it is about. A Go member has none. */
  readonly process: string | null;
  readonly incarnation: number;
  /** Whether it is a join that the witness has learned of by joining. That is its own join, not the other's. */
  readonly isOfOwnStart: boolean;
  /** Whether the previous read of this journal lacked it. */
  readonly isNew: boolean;
}

export interface Journal {
  readonly reports: readonly Report[];
  /** Whether it has just been read. An earlier one may lack the end of a story. */
  readonly isCurrent: boolean;
}

export type Chapter = Omit<ClusterEvent, 'at'> & Pick<Report, 'isNew'> & { at: number };

/** @param journals - by the process that keeps each @returns the events of each story, in their order */
export function storiesOf(journals: ReadonlyMap<string, Journal>): Map<string, Chapter[]> {
  const tellings = [...journals].flatMap(([keeper, { reports, isCurrent }]) =>
    [...groupBy(reports, (report) => topicOf(report, keeper))].map(([topic, told]) => {
      const meanAt = told.reduce((sum, { at }) => sum + at, 0) / told.length;
      return { topic, told, isCurrent, meanAt, ids: idsOf(told), weight: weightOf(told) };
    }),
  );
  const chapterOf = new Map<Report, Chapter>();
  const stories = new Map<string, Chapter[]>();
  for (const [topic, versions] of groupBy(tellings, (one) => one.topic)) {
    // Of equal journals, one whose witness was frozen has the worse times.
    versions.sort(
      (a, b) =>
        Number(b.isCurrent) - Number(a.isCurrent) ||
        b.weight - a.weight ||
        Math.trunc((a.meanAt - b.meanAt) / LATE_MS),
    );
    const alike = groupBy(
      versions.flatMap(({ told, ids }) => told.map((report, at) => ({ report, id: ids[at] }))),
      ({ id }) => id,
    );
    const [{ told, ids }] = versions;
    const story = told.flatMap((own, place): Chapter | [] => {
      const all = (alike.get(ids[place]) ?? []).map(({ report }) => report);
      const reports = (own.process === null ? [own] : all).filter((one) => !one.isOfOwnStart);
      if (reports.length === 0) return [];
      const { kind, text, subject, isNew } = own;
      const at = reports.reduce((first, one) => Math.min(first, one.at), Infinity);
      const by = [...new Set(reports.map(({ witness }) => witness))];
      const chapter = { at, kind, text, subject, isNew, by };
      for (const report of reports) chapterOf.set(report, chapter);
      return chapter;
    });
    stories.set(topic, story);
  }
  // A new process dates its join at its start, while the others notice only afterwards that the old one has ended.
  for (const { reports } of journals.values())
    for (const ofMember of groupBy(reports.filter(isOfMembership), ({ text }) => text).values())
      for (const [at, report] of ofMember.entries()) {
        const next = ofMember[at + 1];
        if (next !== undefined && next.process !== report.process)
          putInOrder([report, next].flatMap((one) => chapterOf.get(one) ?? []));
      }
  for (const story of stories.values()) putInOrder(story);
  return stories;
}

/** Warnings, and recorded events without a subject, happen to one member alone. */
function topicOf(report: Report, keeper: string): string {
  if (isOfMembership(report)) return `process ${report.process} of ${report.text}`;
  return report.subject ? `subject ${report.subject}` : `journal ${keeper}`;
}

export function isOfMembership({ kind, subject }: Pick<Report, 'kind' | 'subject'>): boolean {
  return subject === null && ['join', 'suspect', 'fail', 'leave'].includes(kind);
}

/** A process that the others have forgotten returns with its old incarnation, so repeats are counted. */
function idsOf(told: readonly Report[]): string[] {
  const counts = new Map<string, number>();
  return told.map(({ kind, incarnation }, at) => {
    // A later witness meets the process at a later incarnation.
    const name = at === 0 && kind === 'join' ? kind : `${kind} ${incarnation}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return `${name} ${counts.get(name)}`;
  });
}

/**
 * How much a journal has of a story. A witness that has missed a leave reports a failure, so a leave counts for more.
 * Suspicions, and then the length of the texts, only decide between equals.
 */
function weightOf(told: readonly Report[]): number {
  const weigh = ({ kind, text }: Report): number =>
    (kind === 'suspect' ? 1e-3 : kind === 'leave' ? 1.5 : 1) + 1e-9 * text.length;
  return told.reduce((sum, report) => sum + weigh(report), 0);
}

/** Moves each event before the next, if its time is later. */
function putInOrder(chapters: readonly Chapter[]): void {
  let next = Infinity;
  for (const chapter of chapters.toReversed()) {
    if (chapter.at > next) chapter.at = next - 1;
    next = chapter.at;
  }
}

/** The delays of answers shift times by less. */
const LATE_MS = 1_000;

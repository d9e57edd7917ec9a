import type { EventLine, MemberQueries } from '../../cluster/index.ts';
import { collect, mapSome } from './asking.ts';
import type { Read } from './fields.ts';
import { number, optional, shape, text } from './fields.ts';
import type { JournalPlace, Run, Sighting } from './membership-events.ts';
import { findReported, isOfMembership, orderByProcess } from './membership-events.ts';
import type { Answered } from './surveyed.ts';

/** Something that happened in the cluster. */
export interface ClusterEvent {
  /** On the clock of the client, so that the members' clocks need not agree. */
  readonly at: number;
  /** `join`, `suspect`, `fail`, `leave`, the code of a warning, or a kind that a member has recorded. */
  readonly kind: string;
  /** The member that it is about, or a message. */
  readonly text: string;
  /** The members that saw it or raised it. */
  readonly by: readonly string[];
  /** What a recorded event is about, or empty. Null for membership events and warnings. */
  readonly subject: string | null;
}

/** An event as one member tells it. */
type Told = Omit<ClusterEvent, 'by'> & Sighting & JournalPlace & { readonly member: string };

interface OpenEvent extends ClusterEvent {
  at: number;
  text: string;
  readonly by: string[];
  process: string | null;
  incarnation: number;
  /** Its place in the journal of each witness. */
  readonly reports: Map<string, JournalPlace>;
}

/** The events of all members, merged. What several members have seen is one event. */
export class Timeline {
  readonly #client: MemberQueries;
  #events: OpenEvent[] = [];
  /** The process of each member that has lately answered. */
  readonly #runs = new Map<string, Run>();

  constructor(client: MemberQueries) {
    this.#client = client;
  }

  /** Oldest first. */
  get events(): readonly ClusterEvent[] {
    return this.#events;
  }

  /** Asks the members. @returns the new events, oldest first */
  async update(members: readonly Answered[]): Promise<readonly ClusterEvent[]> {
    const told = await mapSome(members, WIDTH, (member) => this.#eventsOf(member));
    for (const [name, { heardAt }] of this.#runs)
      if (this.#client.now() - heardAt > AGREEING_MS) this.#runs.delete(name);
    // What has been dropped from a full timeline must not come back as new.
    const [builtInFrom = 0, recordedFrom = 0] = builtInAndRecorded(this.#events).map((events) =>
      events.length < MAX_EVENTS ? -Infinity : events[0]?.at,
    );
    const alike = new Map<string, OpenEvent[]>();
    const listOf = ({ kind, text, subject }: Omit<ClusterEvent, 'by'>): OpenEvent[] => {
      const id = `${familyOf(kind)} ${subject || text}`;
      return alike.get(id) ?? (alike.set(id, []).get(id) as OpenEvent[]);
    };
    for (const event of this.#events) listOf(event).push(event);
    const fresh: OpenEvent[] = [];
    for (const line of told.flat().sort((a, b) => a.at - b.at)) {
      const { member, number, ...event } = line;
      if (event.at <= (event.subject === null ? builtInFrom : recordedFrom)) continue;
      const family = listOf(event);
      let same = this.#find(family, line);
      if (same === undefined) {
        same = { ...event, by: [], reports: new Map() };
        family.push(same);
        fresh.push(same);
      }
      // A late suspicion adds nothing to the end of a member, and its witness will report that too.
      if (event.kind === 'suspect' && same.kind !== 'suspect') continue;
      same.reports.set(member, { number, at: event.at });
      if (same.process === null) {
        same.process = event.process;
        same.incarnation = event.incarnation;
      }
      // A caller's text says how long the failures had lasted, which fits only the time of the first.
      if (!isOfCaller(event.kind) && event.text.length > same.text.length) same.text = event.text;
      if (same.by.length < MAX_WITNESSES && !same.by.includes(member)) same.by.push(member);
    }
    for (const family of alike.values()) orderByProcess(family);
    fresh.sort((a, b) => a.at - b.at);
    this.#events = latestEvents(
      [...this.#events, ...fresh].sort((a, b) => a.at - b.at),
      MAX_EVENTS,
    );
    return latestEvents(fresh, MAX_EVENTS);
  }

  #find(family: readonly OpenEvent[], line: Told): OpenEvent | undefined {
    if (isOfCaller(line.kind)) return findAgreeing(family, line);
    if (line.subject !== null || !isOfMembership(line.kind)) return findSame(family, line);
    return findReported(family, line, this.#runs.get(line.text));
  }

  async #eventsOf(member: Answered): Promise<Told[]> {
    const { name, via, status } = member;
    const lines = await collect(this.#client.ask(via, { ask: 'events' }, ASK_MS)).catch(() => []);
    const now = this.#client.now();
    if (lines.length > 0) this.#runs.set(name, { startedAt: now - status.uptimeMs, heardAt: now });
    const failed = new Set<string>();
    return lines
      .slice(0, MAX_EVENTS)
      .map(readEvent)
      .filter(({ kind, text, agoMs }) => {
        if (kind === 'fail') failed.add(text);
        // A member that joins learns of all others at once. That is its join, not theirs.
        const isOwnStart = status.uptimeMs - agoMs < START_MS && !failed.has(text);
        return kind !== 'join' || text === name || !isOwnStart;
      })
      .map(({ agoMs, ...event }) => ({ ...event, member: name, at: now - agoMs }));
  }
}

/** Two events that one member has recorded are never the same, or "off, on, off" would read as "off, on". */
function findSame(
  alike: readonly OpenEvent[],
  { at, kind, member, number, subject }: Told,
): OpenEvent | undefined {
  const near = alike.filter((event) => event.kind === kind && Math.abs(event.at - at) < SAME_MS);
  if (subject === null) return near[0];
  const known = near.find(({ reports }) => reports.get(member)?.number === number);
  if (known !== undefined || subject === '') return known;
  return near.findLast(
    (event) => !event.reports.has(member) && Math.abs(event.at - at) < SAME_RECORDED_MS,
  );
}

/** The kinds whose events about one subject depend on each other. */
function familyOf(kind: string): string {
  if (isOfCaller(kind)) return 'caller';
  return isOfMembership(kind) ? 'membership' : kind;
}

function isOfCaller(kind: string): boolean {
  return kind === 'ejected' || kind === 'returned';
}

/**
 * Each caller ejects an instance and takes it back in its own time, which can differ by minutes. So a caller joins the
 * latest event about that instance if it agrees with it.
 */
function findAgreeing(
  ofInstance: readonly OpenEvent[],
  { at, kind, member, number }: Told,
): OpenEvent | undefined {
  const near = ofInstance.filter((event) => Math.abs(event.at - at) < AGREEING_MS + SAME_MS);
  const known = near.find(
    (event) => event.kind === kind && event.reports.get(member)?.number === number,
  );
  const latest = near.findLast((event) => event.at <= at && at - event.at < AGREEING_MS);
  return known ?? (latest?.kind === kind && !latest.reports.has(member) ? latest : undefined);
}

/**
 * The last `max` of the recorded events, and as many of the others. So checks that flap on many members hide no
 * failure and no warning.
 */
export function latestEvents<Event extends ClusterEvent>(
  events: readonly Event[],
  max: number,
): Event[] {
  const kept = new Set(builtInAndRecorded(events).flatMap((some) => some.slice(-max)));
  return events.filter((event) => kept.has(event));
}

function builtInAndRecorded<Event extends ClusterEvent>(events: readonly Event[]): Event[][] {
  return [
    events.filter(({ subject }) => subject === null),
    events.filter(({ subject }) => subject !== null),
  ];
}

const readEvent = shape<
  Read<EventLine, 'number' | 'kind' | 'text' | 'agoMs' | 'incarnation', 'subject' | 'process'>
>({
  number,
  kind: text,
  text,
  agoMs: number,
  subject: optional(text),
  process: optional(text),
  incarnation: number,
});
const WIDTH = 64;
const ASK_MS = 5_000;
const SAME_MS = 15_000;
const SAME_RECORDED_MS = 3_000;
const AGREEING_MS = 600_000;
const START_MS = 5_000;
const MAX_EVENTS = 1_000;
const MAX_WITNESSES = 100;

import type { EventLine, MemberQueries } from '../../cluster/index.ts';
import { collect, mapSome } from './asking.ts';
import type { Read } from './fields.ts';
import { number, optional, shape, text } from './fields.ts';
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
type Told = Omit<ClusterEvent, 'by'> & { readonly member: string; readonly number: number };

interface OpenEvent extends ClusterEvent {
  text: string;
  readonly by: string[];
  /** For a recorded event, its number in the journal of each witness. */
  readonly numbers: Map<string, number>;
}

/** The events of all members, merged. What several members saw at about the same time is one event. */
export class Timeline {
  readonly #client: MemberQueries;
  #events: OpenEvent[] = [];
  /** When each member that was lately asked last answered. */
  readonly #heardAt = new Map<string, number>();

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
    for (const [name, at] of this.#heardAt)
      if (this.#client.now() - at > AGREEING_MS) this.#heardAt.delete(name);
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
      let same = isOfCaller(event.kind)
        ? findAgreeing(family, line)
        : (findSame(family, line) ?? findLate(family, line, this.#heardAt.get(event.text)));
      if (same === undefined) {
        same = { ...event, by: [], numbers: new Map() };
        family.push(same);
        fresh.push(same);
      }
      if (event.subject !== null) same.numbers.set(member, number);
      // A caller's text says how long the failures had lasted, which fits only the time of the first.
      if (!isOfCaller(event.kind) && event.text.length > same.text.length) same.text = event.text;
      if (same.by.length < MAX_WITNESSES && !same.by.includes(member)) same.by.push(member);
    }
    this.#events = latestEvents(
      [...this.#events, ...fresh].sort((a, b) => a.at - b.at),
      MAX_EVENTS,
    );
    return latestEvents(fresh, MAX_EVENTS);
  }

  async #eventsOf(member: Answered): Promise<Told[]> {
    const { name, via, status } = member;
    const lines = await collect(this.#client.ask(via, { ask: 'events' }, ASK_MS)).catch(() => []);
    const now = this.#client.now();
    if (lines.length > 0) this.#heardAt.set(name, now);
    return lines
      .slice(0, MAX_EVENTS)
      .map(readEvent)
      .filter(({ kind, text, agoMs }) => {
        // A member that joins learns of all others at once. That is its join, not theirs.
        const isOwnStart = status.uptimeMs - agoMs < START_MS;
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
  const known = near.find(({ numbers }) => numbers.get(member) === number);
  if (known !== undefined || subject === '') return known;
  return near.findLast(
    (event) => !event.numbers.has(member) && Math.abs(event.at - at) < SAME_RECORDED_MS,
  );
}

/**
 * A member that was frozen or cut off learns late that another has failed or left. Its report joins the earlier one,
 * unless that member has run since.
 *
 * @param heardAt - when the member that the event is about last answered us
 */
function findLate(
  ofMember: readonly OpenEvent[],
  { at, kind }: Told,
  heardAt = -Infinity,
): OpenEvent | undefined {
  if (familyOf(kind) !== 'membership' || kind === 'join') return undefined;
  const earlier = ofMember.filter((event) => event.at <= at).sort((a, b) => a.at - b.at);
  const life = earlier.slice(earlier.findLastIndex((event) => event.kind === 'join') + 1);
  const end = life.findLast((event) => event.kind !== 'suspect');
  if (end === undefined || end.at < heardAt || at - end.at > AGREEING_MS) return undefined;
  return life.findLast((event) => event.kind === kind) ?? (kind === 'suspect' ? end : undefined);
}

/** The kinds whose events about one subject depend on each other. */
function familyOf(kind: string): string {
  if (isOfCaller(kind)) return 'caller';
  return ['join', 'suspect', 'fail', 'leave'].includes(kind) ? 'membership' : kind;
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
  const known = near.find((event) => event.kind === kind && event.numbers.get(member) === number);
  const latest = near.findLast((event) => event.at <= at && at - event.at < AGREEING_MS);
  return known ?? (latest?.kind === kind && !latest.numbers.has(member) ? latest : undefined);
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

const readEvent = shape<Read<EventLine, 'number' | 'kind' | 'text' | 'agoMs', 'subject'>>({
  number,
  kind: text,
  text,
  agoMs: number,
  subject: optional(text),
});
const WIDTH = 64;
const ASK_MS = 5_000;
const SAME_MS = 15_000;
const SAME_RECORDED_MS = 3_000;
const AGREEING_MS = 600_000;
const START_MS = 5_000;
const MAX_EVENTS = 1_000;
const MAX_WITNESSES = 100;

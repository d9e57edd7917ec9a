import type { EventLine, MemberQueries } from '../../memberlist/index.ts';
import { collect, mapSome } from './asking.ts';
import { flag, number, shape, text } from './fields.ts';
import type { Answered } from './surveyed.ts';
import { eventsFromStatus } from './older/index.ts';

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
  /** Tells an event that happened on one member alone from similar ones. Empty for the others. */
  readonly ownId: string;
}

type OpenEvent = ClusterEvent & { readonly by: string[] };

/** The events of all members, merged. What several members saw at about the same time is one event. */
export class Timeline {
  readonly #client: MemberQueries;
  #events: OpenEvent[] = [];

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
    // What has been dropped from a full timeline must not come back as new.
    const [sharedFrom = 0, ownFrom = 0] = sharedAndOwn(this.#events).map((events) =>
      events.length < MAX_EVENTS ? -Infinity : events[0]?.at,
    );
    const alike = new Map<string, OpenEvent[]>();
    const listOf = ({ kind, text, ownId }: Omit<ClusterEvent, 'by'>): OpenEvent[] => {
      const id = `${ownId} ${kind} ${text}`;
      return alike.get(id) ?? (alike.set(id, []).get(id) as OpenEvent[]);
    };
    for (const event of this.#events) listOf(event).push(event);
    const fresh: OpenEvent[] = [];
    for (const { member, ...event } of told.flat().sort((a, b) => a.at - b.at)) {
      if (event.at <= (event.ownId === '' ? sharedFrom : ownFrom)) continue;
      const same = listOf(event).find(({ at }) => Math.abs(at - event.at) < SAME_MS);
      if (same === undefined) {
        const added = { ...event, by: [member] };
        listOf(event).push(added);
        fresh.push(added);
      } else if (same.by.length < MAX_WITNESSES && !same.by.includes(member)) same.by.push(member);
    }
    this.#events = latestEvents(
      [...this.#events, ...fresh].sort((a, b) => a.at - b.at),
      MAX_EVENTS,
    );
    return latestEvents(fresh, MAX_EVENTS);
  }

  async #eventsOf(member: Answered) {
    const { name, via, status } = member;
    const lines =
      eventsFromStatus(member) ??
      (await collect(this.#client.ask(via, { ask: 'events' }, ASK_MS)).catch(() => []));
    const now = this.#client.now();
    return lines
      .slice(0, MAX_EVENTS)
      .map(readEvent)
      .filter(({ kind, text, agoMs }) => {
        // A member that joins learns of all others at once. That is its join, not theirs.
        const isOwnStart = status.uptimeMs - agoMs < START_MS;
        return kind !== 'join' || text === name || !isOwnStart;
      })
      .map(({ kind, text, agoMs, isOwn, number }) => ({
        member: name,
        kind,
        text,
        at: now - agoMs,
        ownId: isOwn ? `${name} ${number}` : '',
      }));
  }
}

/**
 * The last `max` of the members' own events, and as many of the others. So checks that flap on many members hide no
 * failure and no warning.
 */
export function latestEvents<Event extends ClusterEvent>(
  events: readonly Event[],
  max: number,
): Event[] {
  const kept = new Set(sharedAndOwn(events).flatMap((some) => some.slice(-max)));
  return events.filter((event) => kept.has(event));
}

function sharedAndOwn<Event extends ClusterEvent>(events: readonly Event[]): Event[][] {
  return [events.filter(({ ownId }) => ownId === ''), events.filter(({ ownId }) => ownId !== '')];
}

const readEvent = shape<Required<EventLine>>({
  number,
  kind: text,
  text,
  agoMs: number,
  isOwn: flag,
});
const WIDTH = 64;
const ASK_MS = 5_000;
const SAME_MS = 15_000;
const START_MS = 5_000;
const MAX_EVENTS = 1_000;
const MAX_WITNESSES = 100;

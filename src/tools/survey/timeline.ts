import type { EventLine, MemberQueries } from '../../cluster/index.ts';
import { collect, groupBy, mapSome } from './asking.ts';
import type { Read } from './fields.ts';
import { number, optional, shape, text } from './fields.ts';
import type { Chapter, ClusterEvent, Journal } from './stories.ts';
import { isOfMembership, storiesOf } from './stories.ts';
import type { Answered } from './surveyed.ts';

interface ReadJournal extends Journal {
  readonly member: string;
  /** The start id of the process that keeps it; empty if unknown. */
  readonly process: string;
  readonly lastNumber: number;
}

/** Reads the journals of the members, once or again and again. `stories.ts` makes one list of them. */
export class Timeline {
  readonly #client: MemberQueries;
  /** The latest first. Those of members that have gone stay for a while, because nobody else has their warnings. */
  #journals: readonly ReadJournal[] = [];
  #stories = new Map<string, Chapter[]>();

  constructor(client: MemberQueries) {
    this.#client = client;
  }

  /** Oldest first. */
  get events(): readonly ClusterEvent[] {
    return inOrder([...this.#stories.values()].flat());
  }

  /** Asks the members. @returns the new events, oldest first */
  async update(members: readonly Answered[]): Promise<readonly ClusterEvent[]> {
    const known = groupBy(this.#journals, ({ member }) => member);
    const read = await mapSome(members, WIDTH, (one) => this.#read(one, known.get(one.name)?.[0]));
    const keyOf = ({ member, process }: ReadJournal): string => `${process} ${member}`;
    const journals = new Map(read.flat().map((one) => [keyOf(one), one]));
    const earlier = this.#journals.filter((one) => !journals.has(keyOf(one)));
    for (const one of earlier.slice(0, MAX_EARLIER_JOURNALS)) {
      const reports = one.reports.map((report) => ({ ...report, isNew: false }));
      journals.set(keyOf(one), { ...one, reports, isCurrent: false });
    }
    const former = this.#stories;
    this.#journals = [...journals.values()];
    this.#stories = storiesOf(journals);
    return inOrder([...this.#stories].flatMap(([topic, now]) => sequel(former.get(topic), now)));
  }

  async #read({ name, via, status }: Answered, before?: ReadJournal): Promise<ReadJournal[]> {
    const answer = await collect(this.#client.ask(via, { ask: 'events' }, ASK_MS)).catch(() => []);
    const now = this.#client.now();
    const lines = answer.slice(0, MAX_EVENTS).map(readEvent);
    const lastNumber = lines.at(-1)?.number;
    if (lastNumber === undefined) return [];
    const ownJoin = lines.find(({ kind, text }) => kind === 'join' && text === name);
    const process = ownJoin?.process ?? before?.process ?? '';
    // A member that restarts uses its numbers again.
    const isSame = before?.process === process && before.lastNumber <= lastNumber;
    const met = new Set([name]);
    const reports = lines.map(({ agoMs, number, ...line }) => {
      const isFirstJoin = line.kind === 'join' && !met.has(line.text);
      met.add(line.text);
      return {
        ...line,
        witness: name,
        at: now - agoMs,
        isOfOwnStart: isFirstJoin && status.uptimeMs - agoMs < START_MS,
        isNew: !isSame || number > before.lastNumber,
      };
    });
    return [{ member: name, process, lastNumber, reports, isCurrent: true }];
  }
}

/** What a story has gained. If it now comes from another journal, that one's new lines may repeat its former end. */
function sequel(former: readonly Chapter[] | undefined, story: readonly Chapter[]): Chapter[] {
  const firstNew = story.findIndex(({ isNew }) => isNew);
  if (firstNew < 0) return [];
  const end = story.findIndex(
    ({ kind }, at) => at >= firstNew - 1 && kind === former?.at(-1)?.kind,
  );
  return story.slice(end < 0 ? firstNew : end + 1);
}

function inOrder(events: Chapter[]): ClusterEvent[] {
  return latestEvents(
    events.sort((a, b) => a.at - b.at),
    MAX_EVENTS,
  );
}

/**
 * The last `max` of the recorded events, of the warnings, and of the others. So checks that flap on many members, or a
 * warning that all raise, hide no failure.
 */
export function latestEvents<Event extends ClusterEvent>(
  events: readonly Event[],
  max: number,
): Event[] {
  const sorts = groupBy(events, (event) => `${event.subject === null} ${isOfMembership(event)}`);
  const kept = new Set([...sorts.values()].flatMap((some) => some.slice(-max)));
  return events.filter((event) => kept.has(event));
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
const START_MS = 5_000;
const MAX_EVENTS = 1_000;
const MAX_EARLIER_JOURNALS = 100;

import type { Event } from '../history/events.ts';
import type { History, Stay } from '../history/history.ts';
import { during, lastsUntil } from '../history/history.ts';
import { mayKeep, valuesOf } from './registry.ts';
import type { Rule } from './rule.ts';
import { differences, KNOWN_MS, when } from './rule.ts';

/*
 * Promises about the readers of the registry that fail open. Their lists depend on all instances at once, so they are
 * compared with the two rules only where the runner has let the news spread. The rules `withdrawn` and `killed` of
 * `registry.ts` hold for these lists too.
 */

export const FAILING_OPEN_RULES: readonly Rule[] = [
  {
    name: 'outvoted',
    promise: 'for a reader that fails open, checks count only while at least half of them pass',
    isEventual: true,
    *check(history) {
      for (const point of history.of('steady')) {
        if (point.side !== null) continue;
        const stays = history.staysDuring(point.network, point.n);
        // The runner does not choose the moment at which a joining member becomes ready.
        const isNews = ({ n, atMs }: Event): boolean => n < point.n && atMs > point.atMs - KNOWN_MS;
        if (stays.some((stay) => during(stay, 'offered').some(isNews))) continue;
        // A failed check makes two writes. A send queue of one drops the first, which then waits for a sync.
        const { isCramped } = history.conditions;
        for (const reader of stays) yield* wrongLists(history, reader, point, isCramped);
      }
      for (const read of history.finalReads) {
        const reader = history.stayOf(read);
        if (reader) yield* wrongLists(history, reader, { ...read, side: null, forMs: 0 });
      }
    },
  },
  {
    name: 'unheard',
    promise: 'for a reader that fails open, silence counts only while some instance answers',
    *check(history) {
      for (const point of history.of('steady')) {
        for (const reader of history.staysDuring(point.network, point.n))
          if (point.side?.includes(reader.life.id)) yield* wrongLists(history, reader, point);
      }
    },
  },
  {
    name: 'unproven',
    promise: 'no reader lists an instance that has never passed its check',
    *check(history) {
      const provenAt = new Map(history.stays.flatMap((stay) => [...proofsOf(stay)]));
      for (const list of [...history.of('listed'), ...history.of('listedOpenly')]) {
        for (const value of list.values.filter((it) => (provenAt.get(it) ?? Infinity) > list.n))
          yield `${list.life} listed '${value}' ${when(list)}`;
      }
    },
  },
];

/** By value: the position from which its check may have passed. A value inherits that from the one that it replaces. */
function proofsOf(backend: Stay): ReadonlyMap<string, number> {
  const provenAt = new Map<string, number>();
  let mayHavePassed = false;
  for (const { value, check, n } of during(backend, 'offered')) {
    mayHavePassed = value !== null && (mayHavePassed || (check ?? 'passes') === 'passes');
    if (value !== null && mayHavePassed && !provenAt.has(value)) provenAt.set(value, n);
  }
  return provenAt;
}

type Point = Pick<Event<'steady'>, 'n' | 'atMs' | 'side' | 'forMs'>;

/** Describes how a reader's lists differ from what the two rules give. */
function* wrongLists(
  history: History,
  reader: Stay,
  point: Point,
  mayLackFailing = false,
): Generator<string> {
  const { life, network } = reader;
  // A reader may know nothing of a backend that ended under faults, except that it is silent.
  const lost = history.stays.filter(
    (stay) => !lastsUntil(stay, point.n) && !isKnownEnd(history, stay.over as Event),
  );
  if (lost.some((stay) => mayKeep(history, { life: life.id, n: point.n }, stay))) return;

  const all = history
    .staysDuring(network, point.n)
    .flatMap((stay) => candidateOf(history, stay, point.n) ?? []);
  const answering = all.filter((it) => point.side?.includes(it.life) ?? true);
  const remaining = answering.length > 0 ? answering : all;
  const passing = remaining.filter(({ passes }) => passes);
  const chosen = passing.length >= remaining.length / 2 ? passing : remaining;
  const optional = answering.length > 0 ? [] : lost.flatMap((stay) => valuesOf(stay));

  const lists = during(reader, 'listedOpenly').filter(({ n }) => n < point.n);
  const since = lists.findLastIndex(({ atMs }) => atMs <= point.atMs - point.forMs);
  for (const list of lists.slice(Math.max(0, since))) {
    const values = list.values.filter((it) => !optional.includes(it));
    const due = chosen
      .filter(({ passes, value }) => passes || !mayLackFailing || values.includes(value))
      .map(({ value }) => value);
    yield* differences(`${when(point)}, the list that ${life.id} got ${when(list)}`, values, due);
  }
}

function isKnownEnd(history: History, over: Event): boolean {
  return over.kind !== 'closing' && history.isCalmAt(over);
}

interface Candidate {
  readonly life: string;
  readonly value: string;
  readonly passes: boolean;
}

/** A backend's instance at a position, or null if no rule may bring it back. */
function candidateOf(history: History, backend: Stay, n: number): Candidate | null {
  const life = backend.life.id;
  const offers = during(backend, 'offered').filter((it) => it.n < n);
  const drain = history.of('drained').findLast((it) => it.life === life && it.n < n);
  const { value = null, check = null, isJoining = false } = offers.at(-1) ?? {};
  if (value === null || isJoining || drain?.isDraining === true) return null;
  if ((check ?? 'passes') === 'passes') return { life, value, passes: true };

  // It must have been listed since it last withdrew or drained. Its own list shows that.
  const current = offers.slice(offers.findLastIndex((it) => it.value === null) + 1);
  const lists = during(backend, 'listed').filter((it) => it.n < n);
  const since = lists.findLastIndex((it) => it.n < (drain?.n ?? 0));
  const hasPassed = lists
    .slice(Math.max(0, since))
    .some(({ values }) => current.some((offer) => values.includes(offer.value ?? '')));
  return hasPassed ? { life, value, passes: false } : null;
}

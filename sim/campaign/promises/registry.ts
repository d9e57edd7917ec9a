import type { Event } from '../history/events.ts';
import type { History, ProcessLife, Stay } from '../history/history.ts';
import { during } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { differences, KNOWN_MS, when } from './rule.ts';

/*
 * Promises about `networkdb/registry`. Each call of `register()` has a value of its own. A reader is one stay on a
 * network, so a process that joins again starts afresh.
 *
 * A reader that is cut off or frozen cannot know of a withdrawal. It may even drop the instance as a suspect, and list
 * it again when its member answers. So `withdrawn` and `dropped` speak of the readers that can know.
 */

/** The time within which a killed backend leaves the lists. */
export const KILLED_MS = 500;
/** The time within which the lists follow a check: its interval, its timeout, and the way of the news. */
export const CHECKED_MS = 2_000 + KNOWN_MS;
/** A warning appears once a minute, on a clock that may run at half its speed. So it also speaks for this long after it. */
const WARNED_MS = 120_000;

type ListKind = 'listed' | 'listedOpenly';
const BOTH_LISTS: readonly ListKind[] = ['listed', 'listedOpenly'];
const VERBS = { listed: 'listed', listedOpenly: 'failed open and listed' } as const;

export const REGISTRY_RULES: readonly Rule[] = [
  {
    name: 'withdrawn',
    promise:
      'once withdraw() or the wait of a stop has ended, no reader that was in contact lists the instance, then or later',
    *check(history) {
      for (const end of history.of('withdrew')) {
        const start = history.of('withdrawing').find(({ id }) => id === end.id);
        const backend = start && history.stayOf(start);
        if (start === undefined || backend === undefined) continue;
        const values = valuesOf(backend, start.n);
        for (const reader of readersInContact(history, backend, start, end)) {
          for (const list of listsSince(reader, BOTH_LISTS, ({ n }) => n < end.n)) {
            for (const value of list.values.filter((it) => values.includes(it))) {
              yield `${list.life} ${VERBS[list.kind]} '${value}' ${when(list.n < end.n ? end : list)}, although its withdrawal had ended ${when(end)}`;
            }
          }
        }
      }
    },
  },
  {
    name: 'dropped',
    promise:
      'a withdrawn or replaced value never returns to a reader that has dropped it for that reason',
    *check(history) {
      for (const backend of history.stays) {
        const readers = history.stays.filter(({ network }) => network === backend.network);
        const values = valuesOf(backend);
        for (const [at, value] of values.entries()) {
          for (const reader of readers) {
            const list = returnOf(value, values.slice(at + 1), backend, reader);
            if (list === undefined) continue;
            yield `${list.life} listed '${value}' again ${when(list)}`;
          }
        }
      }
    },
  },
  {
    name: 'relisted',
    promise:
      'once the members agree, a healthy instance is listed within 1 s, or 3 s if it has a check, and stays listed',
    check: (history) => lateLists(history, BOTH_LISTS, (span) => span.value !== null),
  },
  {
    name: 'unlisted',
    promise:
      'once the members agree, an instance that is withdrawn, drains or fails its check leaves the lists as quickly',
    check: (history) =>
      lateLists(history, ['listed'], (span) => span.value === null && !span.isKilled),
  },
  {
    name: 'killed',
    promise: 'without faults, a killed backend leaves every list within half a second',
    check: (history) => lateLists(history, BOTH_LISTS, (span) => span.isKilled),
  },
  {
    name: 'instances',
    promise: 'in the end, list() and subscribe() give exactly the healthy instances',
    isEventual: true,
    *check(history) {
      for (const read of history.finalReads) {
        const { life, network, instances, instancesBySubscription = [] } = read;
        if (instances === undefined) continue;
        const healthy = history
          .staysDuring(network, read.n)
          .flatMap((stay) => spansOf(history, stay).findLast(({ n }) => n < read.n)?.value ?? []);
        const kept = history.stays
          .filter((stay) => mayKeep(history, read, stay))
          .flatMap((stay) => valuesOf(stay));
        const others = (list: readonly string[]): string[] =>
          list.filter((it) => !kept.includes(it));
        yield* differences(`the list of ${life} on ${network}`, others(instances), healthy);
        yield* differences(
          `the subscription of ${life} on ${network}`,
          others(instancesBySubscription),
          healthy,
        );
      }
    },
  },
];

/** The lists that a reader had at some moment, and all later ones. */
function listsSince(
  reader: Stay,
  kinds: readonly ListKind[],
  isBefore: (list: Event) => boolean,
): readonly Event<ListKind>[] {
  return kinds.flatMap((kind) => {
    const lists = during(reader, kind);
    return lists.slice(Math.max(0, lists.findLastIndex(isBefore)));
  });
}

/** The values that a stay has registered before a position, the oldest first. */
export function valuesOf(stay: Stay, before = Infinity): readonly string[] {
  const offers = during(stay, 'offered').filter(({ n }) => n < before);
  return [...new Set(offers.flatMap(({ value }) => value ?? []))];
}

/** Without faults those are all. Otherwise they are the backend's contacts, unless it has warned that it gave up on some. */
function readersInContact(
  history: History,
  backend: Stay,
  start: Event,
  end: Event<'withdrew'>,
): readonly Stay[] {
  const own = valuesOf(backend, start.n);
  const lists = during(backend, 'listed').filter(({ n }) => n < start.n);
  // The instance may have been left out before the call, which then waits only for the rest of that withdrawal.
  const lastAt = lists.findLastIndex(({ values }) => values.some((it) => own.includes(it)));
  const leftOut = (lastAt < 0 ? undefined : lists[lastAt + 1]) ?? start;
  const hasWarned = history
    .of('warned')
    .some(
      ({ life, code, atMs, n }) =>
        life === end.life && code === 'WARN_LIMIT' && n < end.n && atMs > leftOut.atMs - WARNED_MS,
    );
  const isCalm = lastAt >= 0 && history.isCalmAt(leftOut) && !history.conditions.isPrompt;
  return history.staysDuring(backend.network, leftOut.n, end.n).filter((reader) => {
    const hasEntered = (reader.entered?.n ?? Infinity) < leftOut.n;
    const isContact = !hasWarned && end.contacts.includes(reader.life.name);
    return reader === backend || (hasEntered && (isContact || (isCalm && history.isCalmAt(end))));
  });
}

/** The list with which a value has returned, after the reader had seen its successor or its last removal. */
function returnOf(
  value: string,
  successors: readonly string[],
  backend: Stay,
  reader: Stay,
): Event<'listed'> | undefined {
  const offers = during(backend, 'offered');
  const over = offers[offers.findLastIndex((offer) => offer.value === value) + 1] ?? backend.over;
  if (over === null) return undefined;
  // A check or a drain removes a value for a while, and a reader may learn of that late.
  let removalsLeft = removalsOf(value, backend).filter(({ n }) => n < over.n).length + 1;
  const removals = removalsOf(value, reader);
  let hasDropped = false;
  for (const list of during(reader, 'listed')) {
    if (hasDropped && list.values.includes(value)) return list;
    if (removals.includes(list)) removalsLeft -= 1;
    hasDropped ||= list.n > over.n && removals.includes(list) && removalsLeft <= 0;
    hasDropped ||= list.values.some((it) => successors.includes(it));
  }
  return undefined;
}

/** The lists with which a reader has dropped a value whose member it did not doubt. */
function removalsOf(value: string, reader: Stay): readonly Event<'listed'>[] {
  return during(reader, 'listed').filter(
    ({ values, suspected }, at, lists) =>
      lists[at - 1]?.values.includes(value) === true &&
      !values.includes(value) &&
      !suspected.includes(value),
  );
}

/** The last running process cannot tell whether the others have ended or it is cut off, so it may keep their instances. */
export function mayKeep(
  history: History,
  reader: Pick<Event, 'life' | 'n'>,
  backend: Stay,
): boolean {
  const runs = ({ start, end }: ProcessLife): boolean =>
    start.n < reader.n && (end?.n ?? Infinity) > reader.n;
  const others = [...history.lives.values()].filter(({ id }) => id !== reader.life);
  return others.includes(backend.life) && !others.some(runs);
}

/** What a backend offers, from one change until the next. */
interface Span {
  readonly n: number;
  readonly atMs: number;
  /** Null unless it is registered, ready, not draining, and passes its check. */
  readonly value: string | null;
  /** How long the lists may take to follow. */
  readonly boundMs: number;
  readonly isKilled: boolean;
}

function spansOf(history: History, stay: Stay): readonly Span[] {
  const { life, over } = stay;
  const drains = history.of('drained').filter((drain) => drain.life === life.id);
  const changes = [...during(stay, 'offered'), ...drains]
    .filter(({ n }) => n < (over?.n ?? Infinity))
    .sort((a, b) => a.n - b.n);
  const spans: Span[] = [];
  let [offer, isDraining, checkedAtMs] = [null as Event<'offered'> | null, false, -Infinity];
  for (const change of changes) {
    if (change.kind === 'drained') ({ isDraining } = change);
    else {
      // A withdrawal forgets the check's result, and a new value keeps it.
      if (change.check !== null && (change.check !== offer?.check || offer.value === null))
        checkedAtMs = change.atMs + CHECKED_MS;
      offer = change;
    }
    const isHealthy = !isDraining && !offer?.isJoining && (offer?.check ?? 'passes') === 'passes';
    const value = isHealthy ? (offer?.value ?? null) : null;
    if (value === (spans.at(-1)?.value ?? null)) continue;
    const { n, atMs } = change;
    spans.push({
      n,
      atMs,
      value,
      boundMs: Math.max(KNOWN_MS, checkedAtMs - atMs),
      isKilled: false,
    });
  }
  if (over === null || (spans.at(-1)?.value ?? null) === null) return spans;
  const isKilled = over.kind === 'end' && over.isKilled && history.isCalmAt(over);
  // A close without a leave tells nobody, and has no bound of its own: the others must detect a failure.
  const boundMs = isKilled ? KILLED_MS : over.kind === 'closing' ? Infinity : KNOWN_MS;
  return [...spans, { n: over.n, atMs: over.atMs, value: null, boundMs, isKilled }];
}

/** Describes the lists that differed from a span after its bound. Looks at the time from the rest after the faults to the next one. */
function* lateLists(
  history: History,
  kinds: readonly ListKind[],
  isChosen: (span: Span) => boolean,
): Generator<string> {
  const agreed = history.of('rest').find(({ n }) => n > (history.of('relapse')[0]?.n ?? -1));
  if (agreed === undefined) return;
  const last = history.of('stirred')[0] ?? history.events.at(-1) ?? agreed;
  for (const backend of history.stays) {
    const [spans, own] = [spansOf(history, backend), valuesOf(backend)];
    for (const [at, span] of spans.entries()) {
      if (!isChosen(span)) continue;
      const dueMs = span.n < agreed.n ? agreed.atMs + CHECKED_MS : span.atMs + span.boundMs;
      for (const reader of history.staysDuring(backend.network, agreed.n)) {
        const untilMs = Math.min(
          ...[last, spans[at + 1], reader.over].map((it) => it?.atMs ?? Infinity),
        );
        if (untilMs <= dueMs || mayKeep(history, { life: reader.life.id, n: agreed.n }, backend))
          continue;
        const lists = listsSince(reader, kinds, ({ atMs }) => atMs <= dueMs);
        for (const list of lists.filter(({ atMs }) => atMs < untilMs)) {
          const value = list.values.find((it) => own.includes(it)) ?? null;
          if (value === span.value) continue;
          const text = (it: string | null): string => (it === null ? 'nothing' : `'${it}'`);
          yield `${list.life} ${VERBS[list.kind]} ${text(value)} of ${backend.life.id} ${when({ atMs: Math.max(list.atMs, dueMs) })}, which had offered ${text(span.value)} ${when(span)}`;
        }
      }
    }
  }
}

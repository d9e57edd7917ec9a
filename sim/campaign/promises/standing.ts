import type { Event } from '../history/events.ts';
import { SHARDS } from '../history/events.ts';
import type { History, Stay } from '../history/history.ts';
import { during, peersAt } from '../history/history.ts';
import { lacks, versionsIn } from './lasting.ts';
import type { Rule } from './rule.ts';
import { when } from './rule.ts';

/* Promises that rest on a member's standing. */

/** Five probe intervals. */
const NOTICED_MS = 5_000;

export const STANDING_RULES: readonly Rule[] = [
  {
    name: 'rolled',
    promise: 'a deploy that waits for ready loses no lasting entry, even with stale DNS',
    *check(history) {
      for (const end of history.of('rolled')) {
        const start = history.of('rolling').findLast(({ n }) => n < end.n) as Event;
        const stopped = history
          .of('left')
          .filter(({ n, error }) => n > start.n && n < end.n && error === null);
        for (const stay of stopped.flatMap((left) => history.lifeOf(left).stays)) {
          if (stay.over?.kind !== 'leaving' || stay.over.n < start.n) continue;
          const reads = history
            .staysDuring(stay.network, end.n)
            .flatMap((each) => during(each, 'read').findLast(({ n }) => n < end.n) ?? []);
          for (const version of versionsIn(stay, ({ n }) => n < start.n)) {
            const gaps = reads.flatMap((read) => [
              ...lacks(history, read, [version], `${stay.life.id} had`),
            ]);
            if (gaps.length === reads.length) yield* gaps.slice(0, 1);
          }
        }
      }
    },
  },
  {
    name: 'majority',
    promise: 'with majorityOf, a key has two owners for five probe intervals at most',
    *check(history) {
      const { stays } = history;
      yield* keptWhileCutOff(history, stays);
      if (history.conditions.isCramped) return;
      const endMs = history.events.at(-1)?.atMs ?? 0;
      for (const key of SHARDS) {
        const terms = stays.flatMap((stay) => termsOf(stay, key, endMs));
        for (const later of terms.filter(({ gain }) => history.isCalmAt(gain))) {
          for (const { stay, gain, untilMs } of terms) {
            if (stay.network !== later.stay.network || gain.n >= later.gain.n) continue;
            if (Math.min(untilMs, later.untilMs) - later.gain.atMs <= NOTICED_MS) continue;
            yield `${gain.life} kept ${key}, which ${later.gain.life} gained ${when(later.gain)}`;
          }
        }
      }
    },
  },
  {
    name: 'woken',
    promise: 'an owner that was frozen hears that it lost the keys which others took meanwhile',
    isEventual: true,
    *check(history) {
      const changes = (stay: Stay): readonly Event<'owns'>[] =>
        during(stay, 'owns').filter(({ majorityOf }) => majorityOf === undefined);
      for (const pause of history.of('paused')) {
        const life = history.lifeOf(pause);
        for (const stay of life.stays.filter(({ over }) => over === null)) {
          const held = ownedAfter(changes(stay).filter(({ n }) => n < pause.n));
          const lost = changes(stay).flatMap((change) => (change.n > pause.n ? change.lost : []));
          for (const other of history.staysDuring(stay.network, pause.n, Infinity)) {
            if (!peersAt(other, pause.n).includes(life.name)) continue;
            for (const { atMs, gained, n } of changes(other)) {
              const isAway = n > pause.n && atMs < pause.atMs + pause.forMs;
              if (!isAway || peersAt(other, n).includes(life.name)) continue;
              for (const key of gained.filter((each) => held.has(each) && !lost.includes(each))) {
                yield `${life.id} never heard that ${other.life.id} took ${key} ${when({ atMs })}`;
              }
            }
          }
        }
      }
    },
  },
  {
    name: 'finished',
    promise: 'an orderly stop loses no short call, and refuses later ones as safe to retry',
    *check(history) {
      for (const result of history.of('called')) {
        const call = history.of('calling').find(({ id }) => id === result.id);
        if (call === undefined || result.error === null || !result.mayHaveRun) continue;
        const caller = history.stayOf(call);
        if (caller?.over !== null || !history.hasLinksAt(call)) continue;
        const leaver = [...history.lives.values()].find(
          ({ name, start, stop, end }) =>
            name === call.to &&
            start.n < call.n &&
            stop?.kind === 'leaving' &&
            stop.n < result.n &&
            (end?.n ?? Infinity) > call.n,
        );
        if (leaver === undefined) continue;
        yield `the request '${call.id}' ${when(call)} ended in ${result.error}, because ${leaver.id} left`;
      }
    },
  },
];

/** Describes the members that still had keys five probe intervals after they were left without a majority. */
function* keptWhileCutOff(history: History, stays: readonly Stay[]): Generator<string> {
  for (const parted of history.of('parted').filter(({ isTotal }) => isTotal)) {
    const dueMs = parted.atMs + NOTICED_MS;
    // A process that starts later may reach both sides.
    const isOver = ({ atMs, n }: Event): boolean => n > parted.n && atMs <= dueMs;
    if ([...history.of('healed'), ...history.of('start'), ...history.of('parted')].some(isOver))
      continue;
    for (const stay of stays) {
      const { id, wrongSince } = stay.life;
      const side = [parted.side, parted.others].find((lives) => lives.includes(id)) ?? [];
      const changes = ofMajority(stay).filter(({ atMs }) => atMs <= dueMs);
      if (side.length === 0 || 2 * side.length > (changes[0]?.majorityOf ?? 0)) continue;
      const wasFrozen = history
        .of('paused')
        .some(
          ({ life, atMs, forMs }) => life === id && atMs <= dueMs && atMs + forMs > parted.atMs,
        );
      const untilMs = stay.over?.atMs ?? history.events.at(-1)?.atMs ?? 0;
      if (wasFrozen || wrongSince < Infinity || untilMs <= dueMs) continue;
      const kept = [...ownedAfter(changes)];
      if (kept.length > 0)
        yield `${id} kept ${kept.join()}, although it was cut off ${when(parted)}`;
    }
  }
}

function ofMajority(stay: Stay): readonly Event<'owns'>[] {
  return during(stay, 'owns').filter(({ majorityOf }) => majorityOf !== undefined);
}

function ownedAfter(changes: readonly Event<'owns'>[]): ReadonlySet<string> {
  const keys = new Set<string>();
  for (const { gained, lost } of changes) {
    for (const key of lost) keys.delete(key);
    for (const key of gained) keys.add(key);
  }
  return keys;
}

/** The times for which a stay owned a key by a majority. */
function termsOf(
  stay: Stay,
  key: string,
  endMs: number,
): { stay: Stay; gain: Event; untilMs: number }[] {
  const changes = ofMajority(stay);
  return changes
    .filter(({ gained }) => gained.includes(key))
    .map((gain) => {
      const loss = changes.find(({ n, lost }) => n > gain.n && lost.includes(key));
      return { stay, gain, untilMs: (loss ?? stay.over)?.atMs ?? endMs };
    });
}

import type { Event } from '../history/events.ts';
import { presenceLine, SHARDS } from '../history/events.ts';
import type { History } from '../history/history.ts';
import { during, listAt, peersAt } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { differences, KNOWN_MS, when } from './rule.ts';

/* Promises about presence and about sharing out work. */

/** A run of a task is decided within this time. */
const ELECTION_MS = 5_000;

export const WORK_RULES: readonly Rule[] = [
  {
    name: 'present',
    promise: 'presence and its watches list exactly what live members track',
    isEventual: true,
    *check(history) {
      for (const { life, network, present, presentByWatch = [] } of history.finalReads) {
        if (present === undefined) continue;
        const tracked = history.staysDuring(network, Infinity).flatMap((stay) => {
          const states = new Map(during(stay, 'tracked').map(({ id, state }) => [id, state]));
          return [...states].flatMap(([id, state]) =>
            state === null ? [] : { id, line: presenceLine(stay.life.name, id, state) },
          );
        });
        const where = `${life} on ${network}`;
        const [ids, lines] = [tracked.map(({ id }) => id), tracked.map(({ line }) => line)];
        yield* differences(`the presence of ${where}`, present, lines);
        yield* differences(`the presence watch of ${where}`, presentByWatch, ids);
      }
    },
  },
  {
    name: 'shared',
    promise: 'each key has one owner, which watchOwned() reports and which drains only if all do',
    isEventual: true,
    *check(history) {
      for (const read of history.finalReads) {
        const { life, network, owned, ownedByWatch = [] } = read;
        if (owned === undefined) continue;
        // A draining member gains nothing, and may keep what nobody else can take.
        if (!isDraining(history, read)) {
          yield* differences(`watchOwned() of ${life} on ${network}`, ownedByWatch, owned);
        }
        const reads = history.finalReads.filter((other) => other.network === network);
        const all = reads.flatMap((other) => other.owned ?? []);
        if (read === reads[0]) yield* differences(`the work on ${network}`, all, SHARDS);
        const isNeeded = reads.every((other) => isDraining(history, other));
        const kept = [...owned, ...ownedByWatch];
        if (kept.length > 0 && isDraining(history, read) && !isNeeded) {
          yield `${life} drains, and still owns ${kept.join()} on ${network}`;
        }
      }
    },
  },
  {
    name: 'tagged',
    promise: 'every member learns the last tags of every other',
    isEventual: true,
    *check(history) {
      for (const { life, network, tags } of history.finalReads) {
        for (const stay of tags === undefined ? [] : history.staysDuring(network, Infinity)) {
          const { id, name } = stay.life;
          const tag = history.of('tagged').findLast((tagged) => tagged.life === id)?.tag;
          if (tags?.[name] !== tag)
            yield `${life} has the tag ${tags?.[name]} for ${id}, not ${tag}`;
        }
      }
    },
  },
  {
    name: 'scheduled',
    promise: 'a task runs unless its members go, and in a calm cluster it runs only once',
    isEventual: true,
    *check(history) {
      const runs = new Map<string, Event<'due'>[]>();
      for (const due of history.of('due')) listAt(runs, `${due.network} ${due.run}`).push(due);
      const wasRun = ({ network, run }: Event<'due'>): boolean =>
        history.of('elected').some((it) => it.network === network && it.run === run && it.isOurs);
      for (const dues of runs.values()) {
        const [first] = dues as [Event<'due'>];
        const { network, run } = first;
        const runners = history
          .of('elected')
          .filter((one) => one.network === network && one.run === run && one.isOurs)
          .map(({ life }) => life);
        const text = `the run on ${network} ${when(first)} went to [${runners.join()}]`;
        // Runs do not pile up: a call that still waits for its turn gives way to its member's next one.
        const hasGivenWay = ({ life, n }: Event<'due'>): boolean => {
          const isOwn = (it: Event<'due' | 'elected'>): boolean =>
            it.life === life && it.network === network && it.n > n;
          const next = history.of('due').find(isOwn);
          const answer = history.of('elected').find((it) => isOwn(it) && it.run === run);
          return next !== undefined && answer !== undefined && next.n < answer.n && wasRun(next);
        };
        const isWilling = (due: Event<'due'>): boolean =>
          history.stayOf(due)?.over === null && due.isJoining !== true && !hasGivenWay(due);
        if (runners.length === 0 && dues.some(isWilling)) yield text;
        const isChanging = history.stays.some(
          ({ entering, entered, over, ...stay }) =>
            stay.network === network &&
            entering.atMs < first.atMs + ELECTION_MS &&
            ((entered?.atMs ?? Infinity) > first.atMs - KNOWN_MS ||
              Math.abs((over?.atMs ?? Infinity) - first.atMs) < ELECTION_MS),
        );
        const isAgreed = dues.every((due) => {
          const stay = history.stayOf(due);
          const peers = stay === undefined ? [] : peersAt(stay, due.n);
          const isOnTime = history.lifeOf(due).wrongSince > due.n;
          return isOnTime && dues.every((other) => peers.includes(history.lifeOf(other).name));
        });
        const isShifting = history
          .of('drained')
          .some(({ atMs }) => Math.abs(atMs - first.atMs) < KNOWN_MS);
        const isHealthy = history.isCalmAt(first) && !isShifting && !history.conditions.isCramped;
        if (runners.length > 1 && isHealthy && isAgreed && !isChanging) yield text;
      }
    },
  },
];

function isDraining(history: History, { life }: Event): boolean {
  return history.of('drained').findLast((drained) => drained.life === life)?.isDraining === true;
}

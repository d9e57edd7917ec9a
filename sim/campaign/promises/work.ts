import type { Event } from '../history/events.ts';
import { presenceLine } from '../history/events.ts';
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
    name: 'scheduled',
    promise: 'a task runs unless its members go, and in a calm cluster it runs only once',
    isEventual: true,
    *check(history) {
      const runs = new Map<string, Event<'due'>[]>();
      for (const due of history.of('due')) listAt(runs, `${due.network} ${due.run}`).push(due);
      for (const dues of runs.values()) {
        const [first] = dues as [Event<'due'>];
        const { network, run } = first;
        const runners = history
          .of('elected')
          .filter((one) => one.network === network && one.run === run && one.isOurs)
          .map(({ life }) => life);
        const text = `the run on ${network} ${when(first)} went to [${runners.join()}]`;
        if (runners.length === 0 && dues.some((due) => history.stayOf(due)?.over === null))
          yield text;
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
        const isHealthy = history.isCalmAt(first) && !history.conditions.isCramped;
        if (runners.length > 1 && isHealthy && isAgreed && !isChanging) yield text;
      }
    },
  },
];

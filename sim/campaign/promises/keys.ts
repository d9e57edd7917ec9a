import type { Event } from '../history/events.ts';
import type { History } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { when } from './rule.ts';

/* The rules for the cluster's keys. */

export const KEY_RULES: readonly Rule[] = [
  {
    name: 'unsent',
    promise: 'a key that an operator distributed is never sent',
    *check(history) {
      const distributed = new Set(history.of('operatorKey').map(({ key }) => key));
      for (const keyring of history.of('keyring')) {
        const given = givenTo(history, keyring);
        for (const key of keyring.keys) {
          if (!distributed.has(key) || given.includes(key)) continue;
          yield `${keyring.life} has the key ${key} ${when(keyring)}, which it was never given`;
        }
      }
    },
  },
  {
    name: 'admitted',
    promise: 'a process with a valid key joins, whatever its other keys and its date',
    *check(history) {
      for (const [attempt, given, { valid }] of joinAttemptsOf(history)) {
        if (attempt.isAdmitted || !given.some((key) => valid.includes(key))) continue;
        yield `${attempt.life} could not join ${attempt.how} ${when(attempt)}`;
      }
    },
  },
  {
    name: 'revoked',
    promise: 'a revoked key admits nobody, whoever the cluster has met since',
    *check(history) {
      for (const [attempt, given, change] of joinAttemptsOf(history)) {
        // A cluster without key files remembers only while one of its processes runs.
        const isRemembered = [...history.lives.values()].some(
          ({ start, stop }) => start.n < change.n && (stop?.n ?? Infinity) > attempt.n,
        );
        if (!attempt.isAdmitted || !isRemembered) continue;
        if (given.every((key) => change.revoked.includes(key))) {
          yield `${attempt.life} joined ${attempt.how} ${when(attempt)}`;
        }
      }
    },
  },
  {
    name: 'primary',
    promise: 'members follow their key files, and keep their key when a smaller side meets them',
    *check(history) {
      for (const expected of history.of('keyExpected')) {
        for (const { life, keys } of keyringsAfter(history, expected)) {
          if (keys[0] === expected.key) continue;
          yield `${life} uses ${keys[0]} ${when(expected)}, not the key of the ${expected.why}, ${expected.key}`;
        }
      }
    },
  },
  {
    name: 'changed',
    promise: 'a change of key loses no write, and afterwards the old key reads nothing new',
    *check(history) {
      for (const change of history.of('keyChanged')) {
        const what = `a change of key through ${change.way} ${when(change)}`;
        if (change.lost > 0) yield `members lack ${change.lost} writes after ${what}`;
        if (change.readAfter > 0) yield `the old key read ${change.readAfter} writes after ${what}`;
        if (change.readBefore === 0) yield `the old key read nothing even before ${what}`;
      }
    },
  },
  {
    name: 'rotated',
    promise: 'after any rotations and partitions, each member accepts the key that any other uses',
    isEventual: true,
    *check(history) {
      const rest = history.of('rest').at(-1);
      const keyrings = rest === undefined ? [] : keyringsAfter(history, rest);
      for (const { life, keys } of keyrings) {
        const other = keyrings.find((one) => !one.keys.includes(keys[0] ?? ''));
        if (other !== undefined) yield `${life} uses the key ${keys[0]}, which ${other.life} lacks`;
      }
    },
  },
];

function givenTo(history: History, { life, n }: Event): readonly string[] {
  return history
    .of('given')
    .flatMap((given) => (given.life === life && given.n < n ? given.keys : []));
}

/** Each attempt to join, with the keys of the process and those of the cluster. */
function* joinAttemptsOf(
  history: History,
): Generator<[Event<'knocked'>, readonly string[], Event<'keysChanged'>]> {
  for (const attempt of history.of('knocked')) {
    const change = history.of('keysChanged').findLast(({ n }) => n < attempt.n);
    if (change !== undefined) yield [attempt, givenTo(history, attempt), change];
  }
}

/** The first keyring that each process listed after an event, if it was running then. */
function keyringsAfter(history: History, { n }: Event): readonly Event<'keyring'>[] {
  return [...history.lives.values()].flatMap(({ id, start }) =>
    start.n > n ? [] : (history.of('keyring').find((one) => one.life === id && one.n > n) ?? []),
  );
}

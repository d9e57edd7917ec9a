import { groupBy } from '../asking.ts';
import type { CalledService } from './survey-calls.ts';

/*
 * Tells the cause of an incident from its effects. A failing service depends on each failing service that its members
 * call in vain, and on what that one depends on. Services that call each other blame neither.
 *
 * A call does not say for which service it was made, so it counts for all that its member registers.
 */

/** The search takes cubic time at worst, and the page runs it inside a member. */
const MAX_FAILING = 100;

/** The members whose calls to a service fail or hang. */
export function failingCallersOf({ calls, isDown }: CalledService): ReadonlySet<string> {
  const unserved = isDown ? [...calls.byCaller].filter(([, { failures }]) => failures > 0) : [];
  return new Set([...(calls.failing?.callers ?? []), ...unserved.map(([member]) => member)]);
}

/** For each failing service, the others that it depends on, the deepest first. */
export function causesOf(
  failing: readonly CalledService[],
): ReadonlyMap<CalledService, readonly CalledService[]> {
  if (failing.length > MAX_FAILING) return new Map();
  const reach = reachOf(failing);
  const reachedBy = (one: CalledService): ReadonlySet<CalledService> => reach.get(one) ?? new Set();
  return new Map(
    failing.map((one) => [
      one,
      [...reachedBy(one)]
        .filter((other) => !reachedBy(other).has(one))
        .sort((a, b) => reachedBy(a).size - reachedBy(b).size),
    ]),
  );
}

/** For each service, itself and those that it calls in vain, directly or through others. */
function reachOf(failing: readonly CalledService[]): Map<CalledService, Set<CalledService>> {
  // The callers of a service that is empty but not down have said that they can do without it.
  const needed = failing.filter(({ isDown, listed }) => isDown || listed > 0);
  const calls = needed.flatMap((to) => [...failingCallersOf(to)].map((by) => ({ by, to })));
  const byCaller = groupBy(calls, ({ by }) => by);
  const reach = new Map(failing.map((one) => [one, new Set([one])]));
  for (const [{ rows }, reached] of reach)
    for (const { member } of rows)
      for (const { to } of byCaller.get(member ?? '') ?? []) reached.add(to);
  for (const [via, beyond] of reach)
    for (const reached of reach.values())
      if (reached.has(via)) for (const one of beyond) reached.add(one);
  return reach;
}

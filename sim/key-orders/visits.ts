import type { RingKey } from '../../src/codec/index.ts';
import { isUnderWay } from '../../src/cluster/key-state/key-message.ts';
import { admittingKeys, includesKey, usableKeys } from '../../src/cluster/key-state/state.ts';
import { ask, calm } from './exchanges.ts';
import { GIVEN, Model, named, NEW, OLD, Violation } from './model.ts';
import type { Event, Findings, Search } from './search.ts';
import { eventsOf, explore } from './search.ts';

/*
 * Checks invariants 4 and 5 of `key-table.ts` for a process that comes and goes. The members have only the new key, and
 * have rotated to a given one. The visitor's list is any that lets it join, and may have the old key, which is stolen.
 *
 * The events are those of `search.ts`. From each state the visitor leaves, and all messages arrive.
 */

/** Runs one search for each list and each history of rotations. */
export function searchVisits({ depth, members, rules }: Omit<Search, 'way'>): Findings {
  const roots = listsOf([OLD, NEW, GIVEN])
    .filter((list) => list.some((key) => key !== OLD))
    .flatMap((list) => [false, true].map((rotatesAgain) => visit(list, rotatesAgain)));
  const start = new Model('environment', members, rules);
  return explore(start, roots, depth, {
    freeEvents: () => [],
    events: eventsOf,
    check: (model) => checkLeave(model, members),
  });
}

function visit(list: readonly RingKey[], rotatesAgain: boolean): Event {
  const history = rotatesAgain ? 'given, then a random key' : 'given';
  const act = (model: Model): void => {
    while (model.finishedStep < 3) for (const at of model.indexes) model.step(at);
    for (const key of rotatesAgain ? [GIVEN, undefined] : [GIVEN]) {
      model.rotate(0, key);
      calm(model);
    }
    const from = model.addVisitor(list);
    ask(model, { from, to: 0, count: (at) => (at === from ? 1 : from) });
    if (!model.canTalk(from, 0)) throw new Violation('the visitor cannot join');
  };
  return [`after rotations to ${history}, a visitor joins with ${named(list).join()}`, act];
}

function checkLeave(model: Model, visitor: number): void {
  const list = model.listOf(visitor);
  // A visitor whose only valid key is the given one announces nothing (`exposeTo()`), and hands that key on.
  const isTrusted = list.includes(GIVEN) && !list.includes(NEW);
  const mayEndKeys = model.hasRotated(visitor);
  // Members that have all restarted have forgotten the given key anyway.
  const hasGiven = (at: number): boolean => includesKey(admittingKeys(model.keysOf(at)), GIVEN);
  model.removeVisitor();
  const { indexes } = model;
  const isKnown = indexes.every(hasGiven);
  calm(model);
  if (!indexes.every((a) => indexes.every((b) => model.canTalk(a, b))))
    throw new Violation('the members cannot talk');
  const all = indexes.map((at) => model.keysOf(at));
  if (all.some(({ state }) => isUnderWay(state))) throw new Violation('a rotation never ends');
  if (!isTrusted && all.flatMap(usableKeys).some((key) => includesKey(model.stolen, key)))
    throw new Violation('a key of the thief is in use after the visit');
  const isUndone = !indexes.every(hasGiven) || all.some(({ state }) => state.isByFile);
  if (isKnown && isUndone && !mayEndKeys) throw new Violation('the visit has undone a rotation');
}

/** Every order of every subset. */
function listsOf(keys: readonly RingKey[]): RingKey[][] {
  return keys.flatMap((first) => {
    const rests = [[], ...listsOf(keys.filter((key) => key !== first))];
    return rests.map((rest) => [first, ...rest]);
  });
}

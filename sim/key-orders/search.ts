import { isUnderWay } from '../../src/cluster/key-state/key-message.ts';
import {
  targetKey,
  includesKey,
  isRevoked,
  usableKeys,
} from '../../src/cluster/key-state/state.ts';
import { retirementKey } from '../../src/cluster/key-state/on-rotation.ts';
import { ask, calm, sendStep, stepSeals, tell } from './exchanges.ts';
import type { Rules, Way } from './model.ts';
import { Model, named, Violation } from './model.ts';

/*
 * Visits every state that a change of key can reach, and checks the invariants of `key-table.ts` in each.
 *
 * The operator takes the three steps on the members in every order that the procedure allows. The *depth* is the most
 * other events that happen anywhere between those steps. Such an event is one of these:
 *
 *   - a member restarts, begins a rotation, or begins a retirement that is due;
 *   - the operator edits the key file of a member while that is stopped;
 *   - a member takes the next step of a rotation without waiting, as it does when it believes its peers dead;
 *   - one step, request or piece of news arrives, with or without its answer, at members that list each other or not;
 *   - all messages arrive until the members are at rest.
 *
 * Every other message is lost. From each state, the search then lets all messages arrive, and checks the result.
 *
 * It leaves out messages that arrive late, rollbacks, rotations to a given key (but see `visits.ts`), and a
 * thief that does more than record traffic and ask. The campaign and `test/cluster/keys/` sample those.
 */

/** Parameters of a search. */
export interface Search {
  readonly way: Way;
  readonly members: number;
  readonly depth: number;
  readonly rules?: Rules;
}

/** An order of events that breaks an invariant. */
export interface Failure {
  readonly problem: string;
  readonly events: readonly string[];
  /** The members' keys when the problem showed. */
  readonly state: string;
}

/** The outcome of a search. */
export interface Findings {
  readonly states: number;
  /** States in which all members have taken step 3, and the thief has got a rotated key. */
  readonly thefts: number;
  /** Those with the fewest events first. The search does not go on from a state that fails. */
  readonly failures: readonly Failure[];
}

interface Visit {
  readonly model: Model;
  readonly events: readonly string[];
}

export type Event = readonly [name: string, act: (model: Model) => unknown];

/** What can happen in a state, and what must hold in it. */
interface Space {
  /** The events that do not count towards the depth. */
  freeEvents(model: Model): Event[];
  events(model: Model): Event[];
  /** Gets a copy of the state. @throws Violation */
  check(model: Model): void;
}

/** Searches the orders of the three steps. */
export function searchKeyOrders({ depth, members, rules, way }: Search): Findings {
  const start = new Model(way, members, rules);
  const space = { freeEvents: stepsIn, events: eventsOf, check: checkAtRest };
  return explore(start, [['start', () => null]], depth, space);
}

/** Runs a search, breadth first. @param roots - the first events */
export function explore(
  start: Model,
  roots: readonly Event[],
  depth: number,
  space: Space,
): Findings {
  const seen = new Set<string>();
  const failures: Failure[] = [];
  let thefts = 0;

  const visit = (from: Visit, [name, act]: Event): Visit[] => {
    const events = [...from.events, name];
    const model = from.model.copy();
    let latest = model;
    try {
      act(model);
      const { id } = model;
      if (seen.has(id)) return [];
      seen.add(id);
      if (model.finishedStep === 3 && model.stolen.length > 1) thefts += 1;
      latest = model.copy();
      space.check(latest);
      return [{ model, events }];
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      failures.push({ problem: error.message, events, state: latest.id });
      return [];
    }
  };

  let layer = roots.flatMap((root) => visit({ model: start, events: [] }, root));
  for (let used = 0; used <= depth; used += 1) {
    // The results of free events join the layer that is being walked.
    for (const from of layer)
      layer.push(...space.freeEvents(from.model).flatMap((step) => visit(from, step)));
    if (used < depth)
      layer = layer.flatMap((from) =>
        space.events(from.model).flatMap((event) => visit(from, event)),
      );
  }
  return { states: seen.size, thefts, failures };
}

/** Checks invariants 3 and 4, that rotations end, and that a revocation which one member remembers holds at all. */
function checkAtRest(model: Model): void {
  calm(model);
  const { finishedStep, indexes, stolen } = model;
  const isHalfDone = indexes.some((at) => model.stepOf(at) > finishedStep);
  const all = indexes.map((at) => model.keysOf(at));
  if (!indexes.every((a) => indexes.every((b) => model.canTalk(a, b))))
    throw new Violation('the members cannot talk');
  // A rotation may wait for the operator: in the middle of a step, and between `keyring.use()` and `remove()`.
  const isByHand = all.some((keys) => keys.isByHand);
  if (!isHalfDone && !isByHand && all.some(({ state }) => isUnderWay(state)))
    throw new Violation('a rotation never ends');
  // A member with a target key ignores news under other keys, so it may not have heard of a revocation.
  for (const key of all.flatMap((keys) => (targetKey(keys) ? [] : usableKeys(keys)))) {
    if (all.some((keys) => isRevoked(keys, key.fingerprint)))
      throw new Violation(`the revoked key ${named([key]).join()} is in use`);
  }
  if (finishedStep === 3 && all.flatMap(usableKeys).some((key) => includesKey(stolen, key)))
    throw new Violation('a key of the thief is in use after step 3');
}

function stepsIn(model: Model): Event[] {
  return model.indexes
    .filter((at) => model.mayStep(at))
    .map((at) => [`m${at} takes step ${model.finishedStep + 1}`, (next) => next.step(at)]);
}

/** Every event that can happen in a state, except for the operator's steps. */
export function eventsOf(model: Model): Event[] {
  const events: Event[] = [['all messages arrive', calm]];
  for (const at of model.indexes) {
    const keys = model.keysOf(at);
    events.push([`m${at} restarts`, (next) => next.restart(at)]);
    if (model.isByEdits && model.mayStep(at))
      events.push([`m${at} takes its step while stopped`, (next) => next.step(at, true)]);
    if (isUnderWay(keys.state))
      events.push([`m${at} advances`, (next) => next.apply(at, { type: 'advance' })]);
    else events.push([`m${at} rotates`, (next) => next.rotate(at)]);
    if (retirementKey(keys) !== undefined)
      events.push([`m${at} retires`, (next) => next.apply(at, { type: 'retire' })]);
    for (const to of model.indexes) if (to !== at) events.push(...exchangesOf(model, at, to));
  }
  return events;
}

function exchangesOf(model: Model, from: number, to: number): Event[] {
  const size = model.indexes.length;
  const listed = { from, to, count: () => size };
  const events: Event[] = [[`m${from} tells m${to}`, (next) => tell(next, listed)]];
  const seals = model.keysOf(from).state.rotation === 0 ? [] : stepSeals(model, from, true);
  for (const isAnswerLost of [false, true]) {
    const loss = isAnswerLost ? ', and the answer is lost' : '';
    for (const seal of seals) {
      const name = `m${from} sends m${to} its step under ${named([seal]).join()}${loss}`;
      events.push([name, (next) => sendStep(next, { ...listed, isAnswerLost }, seal)]);
    }
    for (const count of model.canTalk(from, to) ? [] : [1, size]) {
      const route = { from, to, isAnswerLost, count: (at: number) => (at === from ? count : size) };
      const name = `m${from}${count === 1 ? ', alone,' : ''} asks m${to}${loss}`;
      events.push([name, (next) => ask(next, route)]);
    }
  }
  return events;
}

import type { RingKey } from '../../src/codec/index.ts';
import {
  FIRST_REQUEST_TOKEN,
  isRetiring,
  isUnderWay,
} from '../../src/cluster/key-state/key-message.ts';
import {
  decryptingKeys,
  includesKey,
  operatorKeys,
  primaryKey,
} from '../../src/cluster/key-state/state.ts';
import { holdsUpRetirement, retirementKey } from '../../src/cluster/key-state/on-rotation.ts';
import {
  newsSeals,
  otherStepSeals,
  requestSeals,
  stepSeal,
} from '../../src/cluster/key-state/outgoing.ts';
import type { Model } from './model.ts';
import { Violation } from './model.ts';

/*
 * The exchanges of messages that the timers in `src/cluster/keys/` start, without the timers.
 */

/** The sender and the receiver of an exchange. */
export interface Route {
  readonly from: number;
  readonly to: number;
  /** How many members each member lists at that moment. */
  readonly count: (at: number) => number;
  readonly isAnswerLost?: boolean;
}

/** The keys under which a coordinator may send its step. @param isRequested - whether the rotation was requested there */
export function stepSeals(model: Model, from: number, isRequested: boolean): readonly RingKey[] {
  const keys = model.keysOf(from);
  const usual = stepSeal(keys, false);
  const all = [usual, stepSeal(keys, true), ...(isRequested ? otherStepSeals(keys, usual) : [])];
  return all.filter((key, at) => !includesKey(all.slice(0, at), key));
}

/** Sends a step of the rotation. @returns whether the receiver has confirmed it */
export function sendStep(model: Model, route: Route, seal: RingKey): boolean {
  const { count, from, to } = route;
  const step = model.send(from, 'step', 0, seal, count(from));
  if (model.receive(to, step, seal, count(to))?.answers !== true) return false;
  const answer = model.send(to, 'answer', 0, seal, count(to));
  if (route.isAnswerLost === true) return false;
  return model.receive(from, answer, seal, count(from))?.isConfirmed === true;
}

/** Sends the news that a member tells now and then, unless it is in a rotation. */
export function tell(model: Model, { count, from, to }: Route): void {
  if (isUnderWay(model.keysOf(from).state)) return;
  for (const seal of newsSeals(model.keysOf(from)))
    model.receive(to, model.send(from, 'tell', 0, seal, count(from)), seal, count(to));
}

/**
 * Does what a member does when a peer refuses its stream: it asks for the current key, under each key that it has.
 * If the peer withholds the key to the end, the peer rotates.
 */
export function ask(model: Model, route: Route): void {
  const { count, from, to } = route;
  const lacking = primaryKey(model.keysOf(to));
  const isRead = includesKey(decryptingKeys(model.keysOf(to)), primaryKey(model.keysOf(from)));
  if (isRead && includesKey(operatorKeys(model.keysOf(from)), lacking))
    model.apply(from, { type: 'refused', lacking });
  let isWithheld = false;
  for (const seal of requestSeals(model.keysOf(from))) {
    const request = model.send(from, 'ask', FIRST_REQUEST_TOKEN, seal, count(from));
    const reaction = model.receive(to, request, seal, count(to));
    if (reaction?.answers !== true) continue;
    isWithheld ||= reaction.withholds === true;
    const answer = model.send(to, 'answer', FIRST_REQUEST_TOKEN, seal, count(to));
    if (route.isAnswerLost === true) continue;
    if (model.receive(from, answer, seal, count(from))?.isShared === true) return;
  }
  if (isWithheld && !isUnderWay(model.keysOf(to).state)) model.rotate(to);
}

/**
 * Lets all messages arrive until nothing changes any more. Each member lists the members with which it can talk.
 *
 * @throws Violation if the members never come to rest
 */
export function calm(model: Model): void {
  let id = model.id;
  for (let round = 0; round < MAX_ROUNDS; round += 1) {
    for (const at of model.indexes) takeTurn(model, at);
    const before = id;
    id = model.id;
    if (id === before) return;
  }
  throw new Violation('the keys never stop changing');
}

function takeTurn(model: Model, from: number): void {
  const count = (at: number): number => model.indexes.filter((to) => model.canTalk(at, to)).length;
  const routes = model.indexes.flatMap((to) => (to === from ? [] : { from, to, count }));
  for (const route of routes) if (!model.canTalk(from, route.to)) ask(model, route);
  const peers = routes.filter(({ to }) => model.canTalk(from, to));
  const { dropped } = model.keysOf(from);
  const first = operatorKeys(model.keysOf(from))[0]!;
  const isMajority = 2 * (peers.length + 1) > model.indexes.length;
  if (dropped.length > 0 && isMajority && !peers.some((route) => holdsUp(model, route, first)))
    model.apply(from, { type: 'revokeDropped' });
  const key = retirementKey(model.keysOf(from));
  if (key !== undefined && !peers.some((route) => holdsUp(model, route, key)))
    model.apply(from, { type: 'retire' });
  coordinate(model, from, peers);
  for (const route of peers) tell(model, route);
}

/** Takes a rotation as far as the peers confirm it. An urgent one and a retirement do not wait for them. */
function coordinate(model: Model, from: number, peers: readonly Route[]): void {
  if (!isUnderWay(model.keysOf(from).state)) return;
  for (;;) {
    const { isUrgent, state } = model.keysOf(from);
    const late = peers.filter(
      (route) => !stepSeals(model, from, false).some((seal) => sendStep(model, route, seal)),
    );
    const mustWait = late.length > 0 && !isUrgent && !isRetiring(state);
    if (model.keysOf(from).state !== state || !isUnderWay(state) || mustWait) return;
    model.apply(from, { type: 'advance' });
  }
}

/** Asks a peer under the key of a retirement whether it still has other keys. */
function holdsUp(model: Model, { count, from, to }: Route, seal: RingKey): boolean {
  const request = model.send(from, 'ask', FIRST_REQUEST_TOKEN, seal, count(from));
  if (model.receive(to, request, seal, count(to))?.answers !== true) return false;
  const { inventory } = model.send(to, 'answer', FIRST_REQUEST_TOKEN, seal, count(to));
  return holdsUpRetirement(model.keysOf(from), inventory.operatorKeys);
}

const MAX_ROUNDS = 20;

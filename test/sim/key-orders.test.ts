import assert from 'node:assert/strict';
import { test } from 'node:test';

import { calm, sendStep, stepSeals } from '../../sim/key-orders/exchanges.ts';
import type { Rules, Way } from '../../sim/key-orders/model.ts';
import { Model, named, WAYS } from '../../sim/key-orders/model.ts';
import { searchKeyOrders } from '../../sim/key-orders/search.ts';
import { searchVisits } from '../../sim/key-orders/visits.ts';
import { usableKeys } from '../../src/cluster/key-state/state.ts';
import { nextKeys } from '../../src/cluster/key-state/next-keys.ts';
import { slow } from '../support/slow.ts';

function assertHolds(way: Way, members: number, depth: number): void {
  const { failures, thefts } = searchKeyOrders({ way, members, depth });
  assert.deepEqual(failures.slice(0, 1), [], way);
  assert.ok(thefts > 0, 'the thief should have got a rotated key');
}

for (const way of WAYS) {
  // @shows secrets-1
  test(`two members keep the invariants of the key table in every order, to depth 2: ${way}`, () => {
    assertHolds(way, 2, 2);
  });
}

slow('three members keep the invariants of the key table in every order, to depth 1', () => {
  for (const way of WAYS) assertHolds(way, 3, 1);
});

slow('a visitor with any list undoes no rotation, and leaves no stolen key in use', () => {
  assert.deepEqual(searchVisits({ members: 1, depth: 2 }).failures.slice(0, 1), []);
});

slow('the search of visits notices rules without narrow keys', () => {
  const { failures } = searchVisits({ members: 1, depth: 2, rules: neverNarrow });
  assert.match(failures.map(({ problem }) => problem).join(), /in use after the visit/);
});

const neverNarrow: Rules = (keys, event, moment) => {
  const outcome = nextKeys(keys, event, moment);
  return { ...outcome, keys: { ...outcome.keys, narrow: [] } };
};

const skipping = (type: string): Rules => {
  return (keys, event, moment) => (event.type === type ? { keys } : nextKeys(keys, event, moment));
};

const BROKEN: readonly (readonly [Way, RegExp, Rules, depth?: number])[] = [
  ['environment', /key of the thief is in use/, skipping('retire')],
  ['environment', /thief is in use after step 3/, neverNarrow, 3],
  ['environment', /cannot talk/, skipping('answer')],
  [
    'keyring',
    /revoked key old has returned/,
    (keys, event, moment) => nextKeys({ ...keys, revocations: new Map() }, event, moment),
  ],
  [
    'environment',
    /sends a key of the operator/,
    (keys, event, moment) => nextKeys({ ...keys, sendable: keys.ring }, event, moment),
  ],
];

for (const [way, problem, rules, depth = 2] of BROKEN) {
  test(`the search notices broken rules: ${problem.source}`, () => {
    const { failures } = searchKeyOrders({ way, members: 2, depth, rules });
    assert.match(failures.map((failure) => failure.problem).join(), problem);
  });
}

/*
 * Orders that the search found at greater depths.
 */

/** Two members that have taken this many steps, with no message between them. */
function afterSteps(way: Way, steps: number): Model {
  const model = new Model(way, 2);
  for (let at = 0; at < 2 * steps; at += 1) model.step(at % 2);
  return model;
}

function deliverStep(model: Model, from: number): void {
  sendStep(model, { from, to: 1 - from, count: () => 2 }, stepSeals(model, from, false)[0]!);
}

const usableAt = (model: Model, at: number): string[] => named(usableKeys(model.keysOf(at))).sort();

test('step 3 in a key file ends the old key, although a peer that never had it finishes the rotation', () => {
  const model = afterSteps('secret', 3);
  model.restart(0);
  deliverStep(model, 1);
  model.apply(0, { type: 'advance' });
  model.rotate(0);
  calm(model);
  assert.ok(!usableAt(model, 1).includes('old'));
});

test('step 3 in a key file ends the old key, although a retirement takes the place of its rotation', () => {
  const model = afterSteps('secret', 2);
  model.step(0);
  model.restart(1);
  model.rotate(1);
  model.step(1);
  model.apply(1, { type: 'retire' });
  calm(model);
  assert.deepEqual(usableAt(model, 0), ['new']);
});

test('a member that has begun a rotation passes on the key of a rival that wins', () => {
  const model = new Model('environment', 2);
  model.step(0);
  model.rotate(1);
  deliverStep(model, 1);
  model.step(1);
  model.step(1);
  model.rotate(1);
  deliverStep(model, 0);
  model.step(0);
  calm(model);
  for (const at of model.indexes) assert.equal(model.keysOf(at).state.step, 'removed');
});

test('a member that hears of a rotation and of the revocation of its key at once stops using that key', () => {
  const model = afterSteps('file', 2);
  model.step(0);
  model.apply(0, { type: 'advance' });
  model.rotate(0);
  deliverStep(model, 0);
  assert.deepEqual(usableAt(model, 1), ['new', 'r1']);
});

test('step 2 in a key file does not bring back the revoked old key after a restart', () => {
  const model = afterSteps('file', 1);
  model.step(0);
  calm(model);
  model.restart(1);
  model.step(1);
  assert.deepEqual(usableAt(model, 1), ['new']);
});

test('a member that has called use catches up with a rotation that it missed', () => {
  const model = afterSteps('keyring', 2);
  model.rotate(0);
  model.apply(0, { type: 'advance' });
  assert.equal(model.canTalk(0, 1), false);
  calm(model);
  assert.equal(model.canTalk(0, 1), true);
});

test('a member that has called use only decrypts with the keys of rotations that it missed at step 1', () => {
  const model = afterSteps('keyring', 1);
  model.step(0);
  for (const rotated of ['r1', 'r2']) {
    model.rotate(1);
    model.apply(1, { type: 'advance' });
    model.apply(1, { type: 'advance' });
    assert.equal(model.canTalk(0, 1), false);
    calm(model);
    assert.equal(model.canTalk(0, 1), true);
    assert.deepEqual(named(model.keysOf(0).ring), ['new', 'old', rotated]);
  }
  model.step(1);
  model.step(0);
  assert.deepEqual(usableAt(model, 0), ['new']);
});

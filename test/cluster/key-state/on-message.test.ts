import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decryptingKeys, roleOf } from '../../../src/cluster/key-state/state.ts';
import { requestSeals } from '../../../src/cluster/key-state/outgoing.ts';
import {
  after,
  begin,
  hear,
  NEW,
  OLD,
  R1,
  R2,
  rotation,
  start,
  toldRevoked,
} from '../../support/key-events.ts';

/* Which messages a member answers and heeds, above all while the operator moves it to a new key. */

const STEP_1 = start([OLD, NEW]);
const STEP_2 = after(STEP_1, { type: 'use', key: NEW });
const ROTATED = after(start([OLD]), ...rotation(R1));

test('a member without peers keeps its rotated key when the member that it asked is behind', () => {
  const { keys } = hear(ROTATED, { kind: 'answer', from: start([OLD]), seal: OLD, isAlone: true });
  assert.deepEqual(keys.ring, [R1]);
});

test('a member decrypts with the configured key again once a peer has gone back to it', () => {
  const from = after(ROTATED, { type: 'use', key: OLD });
  const { keys } = hear(ROTATED, { kind: 'answer', from, seal: OLD });
  assert.deepEqual(decryptingKeys(keys), [R1, OLD]);
});

test('after keyring.use, an old key that a rotation took out of the keyring gets no answer', () => {
  const rotated = after(STEP_1, ...rotation(R1));
  const ask = { kind: 'ask', from: start([OLD]), seal: OLD } as const;
  assert.ok(hear(rotated, ask).answers);
  assert.ok(!hear(after(rotated, { type: 'use', key: NEW }), ask).answers);
});

test('after keyring.use, a member asks for the current key only under the new key', () => {
  assert.deepEqual(requestSeals(STEP_2), [NEW]);
});

test('after keyring.use, a member learns of step 3 from a peer that uses the new key too', () => {
  const from = after(STEP_2, { type: 'remove', key: OLD });
  assert.equal(roleOf(hear(STEP_2, { kind: 'tell', from, seal: NEW }).keys, OLD), 'revoked');
});

test('after keyring.use, a member takes part in a rotation, unless that would revoke its key', () => {
  for (const isRevoking of [false, true]) {
    const from = after(STEP_1, { type: 'begin', key: R1, source: 'user', isRevoking });
    const { keys } = hear(STEP_2, { kind: 'step', from, seal: NEW });
    assert.deepEqual(keys.state, (isRevoking ? STEP_2 : from).state);
  }
});

test('after keyring.use, a member decrypts with a rotated key that it missed, unless that is revoked', () => {
  const answer = { kind: 'answer', from: after(STEP_1, ...rotation(R1)), seal: NEW } as const;
  const fetched = hear(STEP_2, answer);
  assert.deepEqual([fetched.keys.ring, fetched.isShared], [[NEW, OLD, R1], true]);
  const refused = hear(toldRevoked(STEP_2, R1), answer);
  assert.deepEqual(refused.keys.ring, [NEW, OLD]);
  assert.ok(!refused.isShared, 'the request must not end as a success');
});

test('a member asks back if a request revokes its primary key, unless the sender uses that key too', () => {
  const rotated = after(STEP_1, ...rotation(R1));
  const readsNew = after(rotated, { type: 'refused', lacking: NEW });
  const chosen = after(rotated, { type: 'use', key: NEW });
  const asksBack = (from: typeof rotated): boolean | undefined =>
    hear(readsNew, { kind: 'ask', from, seal: NEW }).asks;
  assert.equal(asksBack(chosen), false);
  assert.equal(asksBack(after(chosen, { type: 'remove', key: OLD })), true);
  assert.equal(asksBack(toldRevoked(rotated, R1)), false);
});

test('a member that waits at step 2 of its key file leaves the rotation to a peer that coordinates it', () => {
  const waiting = after(STEP_1, begin(NEW, 'file'));
  assert.ok(hear(waiting, { kind: 'step', from: waiting, seal: NEW }).hasCoordinator);
});

test('step 2 in a key file takes a number above a later rotation, and keeps its own beside an earlier one', () => {
  const waiting = after(STEP_1, ...rotation(R1), begin(NEW, 'file'));
  const numberBeside = (from: typeof waiting): number =>
    hear(waiting, { kind: 'step', from, seal: NEW }).keys.state.rotation;
  assert.equal(numberBeside(after(STEP_1, ...rotation(R1), ...rotation(R2), begin(R1))), 4);
  assert.equal(numberBeside(STEP_1), 2);
});

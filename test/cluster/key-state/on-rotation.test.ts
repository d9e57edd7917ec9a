import assert from 'node:assert/strict';
import { test } from 'node:test';

import { reportOf } from '../../../src/cluster/key-state/outgoing.ts';
import {
  ADVANCE,
  after,
  begin,
  hear,
  NEW,
  OLD,
  R1,
  rotation,
  edit,
  start,
} from '../../support/key-events.ts';

/* Rotations and retirements at the member that coordinates them, when the operator acts at the same time. */

test('a rotation reaches its new key, although the operator removes another key meanwhile', () => {
  const keys = after(start([OLD, NEW]), begin(R1), { type: 'remove', key: NEW }, ADVANCE, ADVANCE);
  assert.deepEqual(keys.ring, [R1]);
});

test('a rotation stops if the operator removes its new key', () => {
  const keys = after(start([OLD]), begin(NEW, 'user'), { type: 'remove', key: NEW }, ADVANCE);
  assert.deepEqual([keys.ring, keys.state.step], [[OLD], 'stopped']);
});

test('a rotation that a member refuses after keyring.use does not change its count of rotations', () => {
  const keys = after(start([OLD, NEW]), { type: 'use', key: NEW });
  const from = after(start([OLD, NEW]), ...rotation(R1));
  assert.deepEqual(hear(keys, { kind: 'tell', from, seal: NEW }).keys.state, keys.state);
});

test('no retirement revokes a key of rotateKey that the operator has chosen to keep', () => {
  const keys = after(
    start([OLD]),
    ...rotation(NEW, 'user'),
    { type: 'use', key: NEW },
    { type: 'remove', key: OLD },
  );
  assert.equal(reportOf(keys).isRetiring, false);
});

test('a retirement hurries a step 2 that waits for the same key, which still revokes the other keys', () => {
  const due = after(start([NEW, OLD]), ...rotation(R1), edit(NEW));
  const waiting = after(due, begin(NEW, 'file'));
  const keys = after(waiting, { type: 'retire' });
  assert.deepEqual([keys.state, keys.isUrgent], [waiting.state, true]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { compareSides } from '../../../src/cluster/key-state/key-message.ts';
import { decryptingKeys, roleOf } from '../../../src/cluster/key-state/state.ts';
import {
  ADVANCE,
  after,
  begin,
  hear,
  NEW,
  OLD,
  R1,
  R2,
  R3,
  rotation,
  start,
  toldRevoked,
} from '../../support/key-events.ts';

/* What a member takes from a peer that is further ahead, and what it refuses. */

const ROTATED = after(start([OLD]), ...rotation(R1));

test('a member does not follow a peer to a revoked key', () => {
  const answer = { kind: 'answer', from: ROTATED, seal: OLD } as const;
  assert.deepEqual(hear(start([OLD]), answer).keys.ring, [R1]);
  assert.deepEqual(hear(toldRevoked(start([OLD]), R1), answer).keys.ring, [OLD]);
});

test('a member at step 2 follows a retirement to the old key only if it has no other peer', () => {
  const from = after(
    ROTATED,
    { type: 'begin', key: OLD, source: 'retirement', isRevoking: false },
    ADVANCE,
  );
  const step = { kind: 'step', from, seal: OLD } as const;
  assert.deepEqual(hear(start([NEW, OLD]), step).keys.ring[0], NEW);
  assert.deepEqual(hear(start([NEW, OLD]), { ...step, isAlone: true }).keys.ring[0], OLD);
});

test('a member follows rotateKey to the second of its configured keys', () => {
  const added = after(start([OLD, NEW]), begin(NEW, 'user'));
  const keys = [added, after(added, ADVANCE)].reduce(
    (before, from) => hear(before, { kind: 'step', from, seal: OLD }).keys,
    start([OLD, NEW]),
  );
  assert.deepEqual(keys.ring, [NEW, OLD]);
});

test('a member revokes its old key at the end of step 2, although the peer never had that key', () => {
  const switched = after(start([OLD, NEW]), begin(NEW, 'file'), ADVANCE);
  const newcomer = hear(start([NEW]), { kind: 'step', from: switched, seal: NEW }).keys;
  const { keys } = hear(switched, { kind: 'step', from: after(newcomer, ADVANCE), seal: NEW });
  assert.equal(roleOf(keys, OLD), 'revoked');
});

test("a member decrypts with its own old key until a rotation ends, although the coordinator's old key is another", () => {
  const from = after(start([OLD]), ...rotation(R2), begin(R3), ADVANCE);
  const { keys } = hear(after(ROTATED, begin(R3)), { kind: 'step', from, seal: R3 });
  assert.deepEqual(decryptingKeys(keys), [R3, R1]);
});

test('a member that starts at step 1 learns which key is new, so that its rollback revokes nothing', () => {
  const from = after(start([OLD]), { type: 'add', key: NEW });
  const { keys } = hear(start([OLD, NEW]), { kind: 'tell', from, seal: OLD });
  assert.equal(roleOf(after(keys, { type: 'remove', key: NEW }), NEW), 'absent');
});

test('a new member prevails over a larger side that has missed a rotation from before its start', () => {
  const from = after(ROTATED, ...rotation(R2));
  const { keys } = hear(start([OLD]), { kind: 'answer', from, seal: OLD });
  assert.ok(compareSides(keys, { ...ROTATED, members: 99 }) > 0);
});

test('a side does not grow by the members that a peer counted at an earlier step', () => {
  const from = after(start([OLD]), begin(R1), ADVANCE);
  const fields = { members: 99 };
  assert.equal(hear(ROTATED, { kind: 'tell', from: ROTATED, seal: R1, fields }).keys.members, 99);
  assert.ok(hear(ROTATED, { kind: 'step', from, seal: R1, fields }).keys.members <= 3);
});

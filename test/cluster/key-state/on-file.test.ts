import assert from 'node:assert/strict';
import { test } from 'node:test';

import { operatorKeys } from '../../../src/cluster/key-state/state.ts';
import {
  ADVANCE,
  after,
  begin,
  edit,
  handWritten,
  hear,
  NEW,
  OLD,
  R1,
  R2,
  rotation,
  saved,
  start,
} from '../../support/key-events.ts';

/* What a member makes of the operator's list, at an edit or at its start. */

test('step 3 in the key file switches a member that started at step 2 and joined with the old key', () => {
  const known = handWritten(NEW, OLD);
  const joined = hear(start([], known), {
    kind: 'answer',
    from: start([OLD]),
    seal: OLD,
    isAlone: true,
  }).keys;
  assert.deepEqual(joined.ring[0], OLD);
  assert.deepEqual(after(joined, edit(NEW)).ring[0], NEW);
});

test('a member keeps the key of its file if a restart leaves only a revoked key in the configuration', () => {
  const keys = start([NEW], saved(after(start([OLD, NEW]), { type: 'remove', key: NEW })));
  assert.deepEqual([keys.ring, operatorKeys(keys)], [[OLD], [OLD]]);
});

test('a member that starts with new,old begins step 2 on the news of step 1 only if that list is in its key file', () => {
  const news = {
    kind: 'tell',
    from: after(start([OLD]), { type: 'add', key: NEW }),
    seal: OLD,
  } as const;
  assert.equal(hear(start([], handWritten(NEW, OLD)), news).keys.state.newKey, NEW.fingerprint);
  assert.equal(hear(start([NEW, OLD]), news).keys.state.rotation, 0);
});

/** The members have revoked the listed key for a random one. */
const REVOKED = after(
  start([OLD]),
  { type: 'begin', key: R1, source: 'random', isRevoking: true },
  ADVANCE,
  ADVANCE,
);

test('the three steps in the configuration work after a revocation to a key that only the members know', () => {
  const step1 = start([OLD, NEW], saved(REVOKED));
  const step2 = start([NEW, OLD], saved(step1));
  const step3 = start([NEW], saved(step2));
  assert.deepEqual([step1.ring, step2.ring, step3.ring], [[R1, NEW], [NEW, R1], [NEW]]);
});

test('a list that has not changed, or that has caught up with a revocation, keeps the saved state', () => {
  const rotated = after(REVOKED, ...rotation(R2));
  for (const list of [[OLD], [R1]]) assert.deepEqual(start(list, saved(rotated)).ring, [R2]);
});

test('a changed configuration wins over a saved key, unless the state does not say what was configured', () => {
  assert.deepEqual(start([NEW], saved(REVOKED)).ring, [NEW]);
  assert.deepEqual(start([NEW], { ...saved(REVOKED), configured: [] }).ring, [R1]);
});

test('the same list again undoes no call', () => {
  const used = after(
    start([], handWritten(OLD)),
    { type: 'add', key: NEW },
    { type: 'use', key: NEW },
  );
  assert.deepEqual(after(used, edit(OLD)), used);
});

test('an earlier text does not go back to the old key between its replacement and its revocation', () => {
  const used = after(start([], handWritten(OLD)), edit(OLD, NEW), edit(NEW, OLD), ADVANCE);
  for (const late of [edit(OLD), edit(OLD, NEW)])
    assert.deepEqual(after(used, late, ADVANCE).ring, [NEW]);
});

test('a key that the file adds during a rotation to it stays when that is aborted', () => {
  const keys = after(start([], handWritten(OLD)), begin(NEW, 'user'), edit(OLD, NEW), {
    type: 'stop',
  });
  assert.deepEqual(operatorKeys(keys), [OLD, NEW]);
});

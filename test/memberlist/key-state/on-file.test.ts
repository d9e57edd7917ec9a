import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { KeyState } from '../../../src/memberlist/key-state/state.ts';
import { operatorKeys } from '../../../src/memberlist/key-state/state.ts';
import type { Outcome } from '../../../src/memberlist/key-state/next-keys.ts';
import { nextKeys } from '../../../src/memberlist/key-state/next-keys.ts';
import {
  after,
  handWritten,
  hear,
  MOMENT,
  NEW,
  OLD,
  R1,
  R2,
  rotation,
  saved,
  start,
} from '../../support/key-events.ts';

/* What a member makes of a key file that somebody else has written, or that it finds at its start. */

/** A member that shares the file overwrites it. */
const overwritten = (keys: KeyState, writer: KeyState): Outcome =>
  nextKeys(keys, { type: 'file', read: saved(writer), known: saved(keys) }, MOMENT);

const ONCE = after(start([OLD]), ...rotation(R1));
const TWICE = after(ONCE, ...rotation(R2));

test('a member takes a later rotation from a file that it shares, and begins none of its own', () => {
  const { keys } = overwritten(ONCE, TWICE);
  assert.deepEqual([keys.ring, keys.state], [[R2], TWICE.state]);
});

test('a member ignores an earlier rotation in a file that it shares, and writes the file again', () => {
  const { isFileOutdated, keys } = overwritten(TWICE, ONCE);
  assert.deepEqual([keys.ring, keys.state, isFileOutdated], [[R2], TWICE.state, true]);
});

test('a member takes a revoked key from a file that it shares, if a later rotation has installed it again', () => {
  const revoked = after(start([OLD, NEW]), { type: 'remove', key: NEW });
  const { keys, refusedKey } = overwritten(revoked, after(revoked, ...rotation(NEW, 'user')));
  assert.deepEqual([keys.ring, refusedKey], [[NEW], undefined]);
});

test('step 3 in the key file switches a member that started at step 2 and joined with the old key', () => {
  const known = handWritten(NEW, OLD);
  const joined = hear(start([], known), {
    kind: 'answer',
    from: start([OLD]),
    seal: OLD,
    isAlone: true,
  }).keys;
  assert.deepEqual(joined.ring[0], OLD);
  assert.deepEqual(after(joined, { type: 'file', read: handWritten(NEW), known }).ring[0], NEW);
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

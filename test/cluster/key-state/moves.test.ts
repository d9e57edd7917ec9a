import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MAX_SENT_REVOCATIONS } from '../../../src/cluster/key-state/key-message.ts';
import { isRevoked, operatorKeys } from '../../../src/cluster/key-state/state.ts';
import { after, hear, keyOf, NEW, OLD, start, toldRevoked } from '../../support/key-events.ts';

test("the key that the operator chose stays the operator's first when the old key is removed", () => {
  const next = keyOf(9);
  const keys = after(
    start([OLD]),
    { type: 'add', key: NEW },
    { type: 'add', key: next },
    { type: 'use', key: NEW },
    { type: 'remove', key: OLD },
  );
  assert.deepEqual(operatorKeys(keys), [NEW, next]);
});

test('peers hear that a key is revoked again, although more keys were revoked since than a message holds', () => {
  const [first, ...later] = Array.from({ length: MAX_SENT_REVOCATIONS + 1 }, (_, at) =>
    keyOf(10 + at),
  );
  const revoked = [first!, NEW, ...later].reduce(toldRevoked, start([OLD]));
  const from = after(revoked, { type: 'add', key: NEW }, { type: 'remove', key: NEW });
  assert.ok(
    isRevoked(hear(start([OLD, NEW]), { kind: 'tell', from, seal: OLD }).keys, NEW.fingerprint),
  );
});

import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';

import { KeyCheck } from '../../../src/cluster/keys/key-check.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { OLD, R1, R2 } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

slow('a member forgets who used the keys of earlier rotations', async () => {
  const keyring = { primary: R1 };
  const peers: WeakRef<object>[] = [];
  const find = (): object => {
    const facts = {};
    peers.push(new WeakRef(facts));
    return { facts };
  };
  const check = new KeyCheck({ keyring, endpoints: { find } } as never, {} as never);
  const from = { host: '10.0.0.2', port: 7946 };
  check.acknowledged(from, OLD.fingerprint);
  keyring.primary = R2;
  check.acknowledged(from, R1.fingerprint);
  await setImmediate();
  collectGarbage();
  assert.deepEqual(
    peers.map((peer) => peer.deref() !== undefined),
    [false, true],
  );
  // Using the check here keeps it from being collected as a whole.
  check.acknowledged(from, R2.fingerprint);
});

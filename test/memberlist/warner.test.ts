import assert from 'node:assert/strict';
import { test } from 'node:test';

import { diagnostics } from '../../src/tools/diagnostics/index.ts';
import { NetworkDB } from '../../src/index.ts';
import { ClusterWarnings } from '../../src/cluster/warnings.ts';
import { createMemoryRuntime } from '../../src/simulator/index.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';

test('a warning holds back its own repetition, but not another problem with the same code', () => {
  const raised: string[] = [];
  const warn = new ClusterWarnings(new MemberCluster().clock, (_code, text) => raised.push(text));
  warn.peersFile('peers', 'read', 'error 5');
  warn.peersFile('peers', 'read', 'error 13');
  warn.peersFile('peers', 'write', 'error 5');
  assert.deepEqual(raised, [
    'the peers file peers cannot be read: error 5. It holds no tables, only addresses for the next start: correct its path and permissions, or delete it',
    'the peers file peers cannot be written: error 5. It holds no tables, only addresses for the next start: correct its path and permissions, or delete it',
  ]);
});

test('without a logger or a listener of the user, each problem is printed once, also if two share a code', async (t) => {
  const cluster = new MemberCluster();
  const memory = createMemoryRuntime({ network: cluster.network, host: '10.0.0.1', seed: 1 });
  const { clock, entropy, random, transport } = memory;
  const db = await cluster.settle(
    NetworkDB.create({ bindAddress: '10.0.0.1', runtime: { clock, entropy, random, transport } }),
  );
  diagnostics(db);
  const printed = t.mock.method(process, 'emitWarning', () => undefined);
  for (const text of ['10.0.0.7 is silent', '10.0.0.18 is silent', 'the lookup failed'])
    db.warn('WARN_JOINING', text);
  db.on('warning', () => undefined);
  db.warn('WARN_JOINING', 'somebody listens');
  printed.mock.restore();
  assert.equal(printed.mock.callCount(), 2);
  await cluster.settle(db.close());
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { resolveMemberlistConfig } from '../../../src/memberlist/index.ts';
import { NetworkDB } from '../../../src/networkdb/index.ts';
import type { FileStore } from '../../../src/runtime/index.ts';
import { TransportError } from '../../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';

const PATH = '/keys.log';
const keyOf = (n: number): Uint8Array => new Uint8Array(32).fill(n);
const lines = (...keys: number[]): string =>
  keys.map((n) => `${n.toString(16).padStart(2, '0').repeat(32)}\n`).join('');

test('initial keys are logged at startup, and later keys once when added', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  const encryption = { keys: [keyOf(1), keyOf(0xab)], keyLogFile: PATH };
  const { member } = await cluster.spawn({ encryption }, { files });
  cluster.runFor(1);
  assert.equal(files.get(PATH), lines(1, 0xab));
  member.keyring.add(keyOf(3));
  member.keyring.add(keyOf(3));
  member.keyring.use(keyOf(3));
  member.keyring.remove(keyOf(1));
  member.keyring.replaceKeys([keyOf(4), keyOf(3)], keyOf(4));
  assert.throws(() => {
    member.keyring.add(new Uint8Array(5));
  });
  cluster.runFor(1);
  assert.equal(files.get(PATH), lines(1, 0xab, 3, 4));
  await cluster.close();
  // A later process adds to the file.
  await cluster.spawn({ encryption: { keys: [keyOf(5)], keyLogFile: PATH } }, { files });
  cluster.runFor(1);
  assert.equal(files.get(PATH), lines(1, 0xab, 3, 4, 5));
  await cluster.close();
});

test('without the option nothing is written', async (t) => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  const writes = t.mock.method(files, 'set').mock;
  const { member } = await cluster.spawn({ encryption: { keys: [keyOf(1)] } }, { files });
  member.keyring.add(keyOf(2));
  await cluster.settle(member.rotateKey({ revoke: false }));
  await cluster.settle(member.close());
  assert.equal(writes.callCount(), 0);
  await cluster.spawn({ encryption: { keys: [keyOf(1)], keyLogFile: PATH } }, { files });
  cluster.runFor(1);
  assert.equal(writes.callCount(), 1, 'the mock sees writes');
  await cluster.close();
});

test('an unwritable key log warns once and catches up when it becomes writable', async () => {
  const cluster = new MemberCluster();
  const memory = new MemoryFiles();
  const runtime = createMemoryRuntime({ network: cluster.network, host: '10.0.0.9', seed: 9 });
  const store = memory.store(cluster.clock);
  let isFull = true;
  const files: FileStore = {
    ...store,
    append: (path, text, done) => {
      if (isFull)
        cluster.clock.schedule(1, () => done(new TransportError('ERR_FILE', 'disk full')));
      else store.append(path, text, done);
    },
  };
  const db = await cluster.settle(
    NetworkDB.create({
      ...{ bindAddress: '10.0.0.9', runtime: { ...runtime, files } },
      encryption: { keys: [keyOf(1)], keyLogFile: PATH },
    }),
  );
  const warnings: unknown[] = [];
  db.on('warning', ({ code, fields }) => warnings.push([code, fields]));
  cluster.runFor(10);
  db.keyring.add(keyOf(2));
  cluster.runFor(10);
  assert.deepEqual(warnings, [['WARN_KEY_LOG', { path: PATH }]]);
  isFull = false;
  db.keyring.add(keyOf(3));
  cluster.runFor(10);
  assert.equal(memory.get(PATH), lines(1, 2, 3));
  await cluster.settle(db.close());
  await cluster.close();
});

test('keyLogFile must be a path or null', () => {
  const keys = [keyOf(1)];
  for (const keyLogFile of ['', 7, true, {}] as string[]) {
    assert.throws(() => resolveMemberlistConfig({ encryption: { keys, keyLogFile } }), {
      code: 'ERR_CONFIG_INVALID',
      message: /encryption\.keyLogFile/,
    });
  }
  assert.equal(resolveMemberlistConfig({ encryption: { keys } }).encryption.keyLogFile, null);
});

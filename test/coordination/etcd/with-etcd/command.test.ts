import assert from 'node:assert/strict';
import { setTimeout as wait } from 'node:timers/promises';

import { run } from '../../../../src/tools/cli/run.ts';
import { etcd } from '../../../../src/coordination/etcd/index.ts';
import { NetworkDB } from '../../../../src/index.ts';
import { recordingTerminal } from '../../../support/command.ts';
import { EtcdServer } from '../../../support/etcd/etcd-server.ts';
import { withEtcd } from '../../../support/etcd/with-etcd.ts';

/*
 * Tests `networkdb nodes` and `forget` against a real etcd.
 */

withEtcd('nodes lists registered nodes, including those that are down', async (t) => {
  const server = await EtcdServer.start(t);
  const store = etcd(server.url, { prefix: 'shop/' });
  t.after(() => {
    store.close();
  });
  const db = await NetworkDB.create({ nodeName: 'n1', bindAddress: '127.0.0.1', bindPort: 0 });
  await db.join(store.seeds({ heartbeatMs: 1_000, ttlMs: 3_000 }));
  while ((await store.nodes())[0]?.status !== 'up') await wait(10);
  const up = recordingTerminal(['nodes', `${server.url}/shop`]);
  assert.equal(await run(up.terminal), 0);
  assert.match(up.output(), /^n1 +up +member/m);
  await db.leave();
  await db.close();
  while ((await store.nodes())[0]?.status === 'up') await wait(10);
  const down = recordingTerminal(['nodes', `etcd:${server.url}/shop`, '--json']);
  assert.equal(await run(down.terminal), 1);
  const { nodes } = JSON.parse(down.output()) as { nodes: { name: string; status: string }[] };
  assert.deepEqual([nodes[0]?.name, nodes[0]?.status], ['n1', 'down']);
  const stale = recordingTerminal(['nodes', `${server.url}/shop`, '--stale']);
  await run(stale.terminal);
  assert.match(stale.output(), /possibly out of date/);
  await using other = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  const seed = `127.0.0.1:${other.localMember.port}`;
  const forget = recordingTerminal([
    'forget',
    'n1',
    '--seed',
    seed,
    '--etcd',
    `${server.url}/shop`,
  ]);
  assert.equal(await run(forget.terminal), 0);
  assert.equal((await store.nodes()).length, 0);
});

withEtcd('forget says so if etcd keeps a member whose lease has not ended', async (t) => {
  const server = await EtcdServer.start(t);
  const store = etcd(server.url, { prefix: 'shop/' });
  t.after(() => {
    store.close();
  });
  await using db = await NetworkDB.create({
    nodeName: 'n1',
    bindAddress: '127.0.0.1',
    bindPort: 0,
  });
  await db.join(store.seeds());
  while ((await store.nodes())[0]?.status !== 'up') await wait(10);
  await using other = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  const seed = `127.0.0.1:${other.localMember.port}`;
  for (const [prefix, told] of [
    ['shop', /etcd still lists n1/],
    ['other', /etcd does not list n1/],
  ] as const) {
    const forget = recordingTerminal([
      'forget',
      'n1',
      '--seed',
      seed,
      '--etcd',
      `${server.url}/${prefix}`,
    ]);
    assert.equal(await run(forget.terminal), 1);
    assert.match(forget.told.join(), told);
  }
});

withEtcd('nodes prints a usage hint for a missing or invalid etcd URL', async () => {
  const cases: readonly [args: string[], exitCode: number, told: RegExp][] = [
    [['nodes'], 2, /give an etcd URL/],
    [['nodes', 'ftp://x'], 2, /http:\/\/host:port/],
  ];
  for (const [args, exitCode, told] of cases) {
    const typed = recordingTerminal(args);
    assert.equal(await run(typed.terminal), exitCode);
    assert.match(typed.told.join('\n'), told);
  }
});

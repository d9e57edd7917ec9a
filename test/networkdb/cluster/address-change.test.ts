import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { MovingTransport } from '../../support/ports/moving-transport.ts';
import { slow } from '../../support/slow.ts';

slow('a node whose address changes keeps its entries and can still write', async () => {
  const cluster = new DbCluster();
  const others = await cluster.spawnJoinedDbs(3);
  const host = '10.2.0.1';
  const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 9 });
  const transport = new MovingTransport(runtime.transport);
  const ports = { ...runtime, transport };
  const laptop = await cluster.spawnDb({ bindAddress: '0.0.0.0', runtime: ports }, host);
  await cluster.settle(laptop.db.join([others[0]!.host]));
  const tables: Table<string>[] = [];
  for (const { db } of [...others, laptop]) {
    const network = await cluster.settle(db.joinNetwork('prod'));
    tables.push(network.table('t', utf8()));
  }
  const mine = tables.at(-1)!;
  mine.create('before', 'x');
  cluster.runFor(2_000);
  transport.unplug([]);
  transport.plugIn(cluster.network.transport({ host: '10.3.0.9' }), () => undefined);
  const keys = (): string[] =>
    tables.map((table) => [...table.entries()].map(({ key }) => key).join(' '));
  cluster.runFor(5_000);
  mine.create('after', 'y');
  assert.ok(
    cluster.runUntil(() => keys().every((each) => each === 'after before'), 5_000),
    keys().join('; '),
  );
  cluster.runFor(60_000);
  assert.deepEqual(new Set(keys()), new Set(['after before']));
  await cluster.close();
});

test('two processes on one machine find each other after its address changes', async () => {
  const cluster = new DbCluster();
  const start = async (seed: number) => {
    const runtime = createMemoryRuntime({ network: cluster.network, host: '10.2.0.1', seed });
    const transport = new MovingTransport(runtime.transport);
    const options = { bindAddress: '0.0.0.0', bindPort: 7000 + seed };
    const { db } = await cluster.spawnDb({ ...options, runtime: { ...runtime, transport } });
    return { db, transport };
  };
  const both = [await start(1), await start(2)];
  await cluster.settle(both[1]!.db.join(['10.2.0.1:7001']));
  for (const { transport } of both) transport.unplug([]);
  cluster.runFor(20_000);
  for (const { transport } of both)
    transport.plugIn(cluster.network.transport({ host: '10.3.0.9' }), () => undefined);
  const seen = (): string[] =>
    both.flatMap(({ db }) =>
      db
        .members()
        .map(({ host, port }) => `${host}:${port}`)
        .sort(),
    );
  const whole = ['10.3.0.9:7001', '10.3.0.9:7002', '10.3.0.9:7001', '10.3.0.9:7002'].join();
  assert.ok(
    cluster.runUntil(() => seen().join() === whole, 60_000),
    seen().join(),
  );
  await cluster.close();
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../src/index.ts';
import { NetworkDB } from '../../../src/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { slow } from '../../support/slow.ts';

const bindPorts = { from: 7946, to: 7953 };
const [ONE, TWO] = ['10.3.0.1', '10.3.0.2'];

slow(
  'workers take the first free ports, and find each other on their host and on seeds without a port',
  async () => {
    const cluster = new DbCluster();
    const warnings: string[] = [];
    const start = async (host: string): Promise<NetworkDB> => {
      const { db } = await cluster.spawnDb({ bindPorts }, host);
      return db.on('warning', ({ code }) => code === 'WARN_JOIN_PARTIAL' && warnings.push(code));
    };
    const [first, second] = [await start(ONE), await start(ONE)];
    assert.deepEqual(
      second.members().map(({ port }) => port),
      [7946, 7947],
    );
    await cluster.settle(first.leave());
    await cluster.settle(first.close());
    const other = await start(TWO);
    assert.equal(await cluster.settle(other.join([ONE])), 1);
    const reloaded = await start(ONE);
    assert.equal(reloaded.localMember.port, 7946);
    assert.ok(
      cluster.runUntil(
        () => [second, other, reloaded].every((db) => db.members().length === 3),
        5_000,
      ),
    );
    cluster.runFor(120_000);
    assert.deepEqual(warnings, []);
    await cluster.close();
  },
);

test('workers that start at the same moment form one cluster', async () => {
  const cluster = new DbCluster();
  const starts = [1, 2, 3, 4].map((seed) => {
    const runtime = createMemoryRuntime({ network: cluster.network, host: ONE, seed });
    return NetworkDB.create({ bindAddress: ONE, bindPorts, runtime });
  });
  const dbs = await cluster.settle(Promise.all(starts));
  assert.ok(cluster.runUntil(() => dbs.every((db) => db.members().length === 4), 2_000));
  for (const db of dbs) await cluster.settle(db.close());
});

test('a seed on which no port answers fails once, not once for each port', async () => {
  const cluster = new DbCluster();
  const { db } = await cluster.spawnDb({ bindPorts }, ONE);
  await cluster.spawnDb({ bindPort: 9000 }, TWO);
  await assert.rejects(cluster.settle(db.join([TWO])), (error: { fields: { attempts: [] } }) => {
    assert.equal(error.fields.attempts.length, 1);
    return true;
  });
  assert.equal(await cluster.settle(db.join([`${TWO}:9000`])), 1);
  await cluster.close();
});

test('a shared name, a full range and a fixed port each get a clear error', async () => {
  const cluster = new DbCluster();
  const narrow = { from: 7946, to: 7947 };
  const start = (options: NetworkDBOptions) =>
    cluster.spawnDb({ bindPorts: narrow, ...options }, ONE);
  const { db } = await start({ nodeName: 'api' });
  await assert.rejects(start({ nodeName: 'api' }), {
    code: 'ERR_CONFIG_INVALID',
    message: /nodeName: must be different in each worker/,
  });
  assert.equal(db.members().length, 1);
  await start({});
  await assert.rejects(start({}), {
    code: 'ERR_ADDRESS_IN_USE',
    message: /all ports from 7946 to 7947/,
  });
  for (const wrong of [
    { advertisePort: 80 },
    { bindPort: 80 },
    { bindPorts: { from: 9, to: 8 } },
    { bindPorts: { from: 1, to: 999 } },
    { bindPorts: { from: 9 } as never },
  ]) {
    await assert.rejects(start(wrong), { code: 'ERR_CONFIG_INVALID' });
  }
  await cluster.close();
});

slow(
  'a worker whose fellow workers refuse its key stays joining, until they have gone',
  async () => {
    const cluster = new DbCluster();
    const start = async (digit: string): Promise<NetworkDB> => {
      const encryption = { keys: [digit.repeat(64)] };
      return (await cluster.spawnDb({ bindPorts, encryption }, ONE)).db;
    };
    const localProcess = await start('a');
    const worker = await start('b');
    const network = await cluster.settle(worker.joinNetwork('shop', { waitForSync: false }));
    // Long enough for the searches of every second and the periodic one to overlap.
    for (let tenth = 0; tenth < 1_200; tenth += 1) {
      cluster.runFor(100);
      assert.equal(network.standing, 'joining');
    }
    // A join through other seeds says nothing about this host.
    await assert.rejects(cluster.settle(worker.join([TWO])), { code: 'ERR_JOIN_FAILED' });
    cluster.runFor(15_000);
    assert.equal(network.standing, 'joining');
    await cluster.settle(localProcess.close());
    assert.ok(cluster.runUntil(() => network.standing === 'ready', 15_000));
    await cluster.close();
  },
);

test('the other ports of a host are not tried once one of its workers has answered', async () => {
  const cluster = new DbCluster();
  const wide = { bindPorts: { from: 7946, to: 7977 } };
  await cluster.spawnDb(wide, ONE);
  const { db } = await cluster.spawnDb(wide, TWO);
  let dials = 0;
  cluster.network.dropDial = (from, to) => {
    if (from === TWO && to.host === ONE) dials += 1;
    return false;
  };
  assert.equal(await cluster.settle(db.join([ONE])), 1);
  assert.ok(dials > 0 && dials < 24, `${dials} dials`);
  await cluster.close();
});

/** Starts a worker whose system lists some ports as bound. @returns a function that tells the ports it dials in a time */
async function startListingWorker(
  cluster: DbCluster,
  listed: () => readonly number[] | null,
): Promise<{ db: NetworkDB; dialsWithin: (ms: number) => number[] }> {
  const runtime = createMemoryRuntime({ network: cluster.network, host: ONE, seed: 9 });
  const { transport } = runtime;
  const dial = transport.dial.bind(transport);
  const dialled = new Set<number>();
  transport.dial = (to, handlers) => {
    dialled.add(to.port);
    return dial(to, handlers);
  };
  const boundPorts = (): ReadonlySet<number> | null => listed() && new Set(listed());
  Object.assign(transport, { boundPorts });
  const db = await cluster.settle(NetworkDB.create({ bindAddress: ONE, bindPorts, runtime }));
  const dialsWithin = (ms: number): number[] => {
    dialled.clear();
    cluster.runFor(ms);
    return [...dialled].sort((a, b) => a - b);
  };
  return { db, dialsWithin };
}

test('the periodic search dials only the bound ports, or all if the system lists none', async () => {
  const cluster = new DbCluster();
  let listed: number[] | null = [7946];
  const { db, dialsWithin } = await startListingWorker(cluster, () => listed);
  assert.deepEqual(dialsWithin(130_000), []);
  listed = null;
  assert.deepEqual(dialsWithin(70_000), [7947, 7948, 7949, 7950, 7951, 7952, 7953]);
  // This member has no range, so it does not look for the worker.
  await cluster.spawnDb({ bindPort: 7950 }, ONE);
  listed = [7946, 7950];
  assert.deepEqual(dialsWithin(70_000), [7950]);
  assert.equal(db.members().length, 2);
  await cluster.settle(db.close());
  await cluster.close();
});

test('a start finds a worker that the system does not list', async () => {
  const cluster = new DbCluster();
  await cluster.spawnDb({ bindPorts }, ONE);
  const { db } = await startListingWorker(cluster, () => [7947]);
  assert.equal(db.members().length, 2);
  await cluster.settle(db.close());
  await cluster.close();
});

test('the periodic search goes on dialling an unlisted port at which a process has refused it', async () => {
  const cluster = new DbCluster();
  await cluster.spawnDb({ bindPort: 7950, encryption: { keys: ['a'.repeat(64)] } }, ONE);
  const { db, dialsWithin } = await startListingWorker(cluster, () => [7946]);
  cluster.runFor(120_000);
  assert.deepEqual(dialsWithin(70_000), [7950]);
  await cluster.settle(db.close());
  await cluster.close();
});

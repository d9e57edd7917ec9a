import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import type { JoinClusterOptions } from '../../../../src/index.ts';
import { joinCluster } from '../../../../src/index.ts';
import { planCluster } from '../../../../src/networkdb/node/one-call/cluster-options.ts';
import { readClusterEnvironment } from '../../../../src/networkdb/node/one-call/environment.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { hostOf } from './replicas.ts';

const KEY = 'ab'.repeat(32);

/** Replaces the environment for one test. */
function useEnvironment(t: TestContext, variables: NodeJS.ProcessEnv): void {
  const { env } = process;
  process.env = variables;
  t.after(() => (process.env = env));
}

async function optionsAt(world: World, at: number): Promise<JoinClusterOptions> {
  const { host, runtime } = await new Promise<SimProcess>((resolve) => {
    world.start(`process ${world.processes.length}`, (self) => resolve(self), { host: hostOf(at) });
  });
  return { bindAddress: host, runtime };
}

test('the environment fills in what the options leave out', (t) => {
  const files = { NETWORKDB_TABLES_FILE: 'tables', NETWORKDB_KEY_FILE: 'keys' };
  useEnvironment(t, { CLUSTER_KEYS: `"${KEY}, hex: ${KEY}"`, NETWORKDB_LABEL: 'blue', ...files });
  assert.deepEqual(planCluster({}, readClusterEnvironment()).options, {
    encryption: { keys: [KEY, `hex:${KEY}`], keyFile: 'keys' },
    bindPorts: { from: 7946, to: 7977 },
    label: 'blue',
    tables: { file: 'tables' },
  });
  const own = { encryption: { keys: [KEY] }, bindPort: 0, label: '', tables: { file: null } };
  assert.deepEqual(planCluster(own, readClusterEnvironment()).options, own);
});

test('without a key and seeds it listens on loopback, and says so', (t) => {
  useEnvironment(t, {});
  const { notice, options } = planCluster({}, readClusterEnvironment());
  assert.equal(options.bindAddress, '127.0.0.1');
  assert.match(notice ?? '', /no CLUSTER_KEY/);
});

for (const [variables, message] of [
  [{ CLUSTER_KEY: ' ', NETWORKDB_KEY: KEY }, /CLUSTER_KEY: must be filled in/],
  [{ NETWORKDB_KEY: 'my-secret' }, /^(?![^]*my-secret)[^]*NETWORKDB_KEY: must be/],
  [{ NETWORKDB_SEEDS: 'members' }, /CLUSTER_KEY: must be set with NETWORKDB_SEEDS.*randomBytes/],
  [{ NODE_ENV: 'production' }, /CLUSTER_KEY: must be set with NODE_ENV=production/],
] as const) {
  test(`the environment ${Object.keys(variables).join(' and ')} without a good key is refused`, async (t) => {
    useEnvironment(t, variables);
    await assert.rejects(joinCluster('shop'), { code: 'ERR_CONFIG_INVALID', message });
  });
}

test('calls in one process share a node until it is stopped, and other options are refused', async (t) => {
  useEnvironment(t, { CLUSTER_KEY: KEY, NETWORKDB_SEEDS: 'members' });
  await simulate({ seed: 1 }, async (world) => {
    world.names.set('members', [hostOf(1), hostOf(2)]);
    const options = await optionsAt(world, 1);
    const [first, again, chat] = await Promise.all([
      joinCluster('shop', options),
      joinCluster('shop', { ...options, timeoutMs: 5_000 }),
      joinCluster('chat', options),
    ]);
    assert.ok(first.network === again.network && first.db === chat.db);
    assert.equal(first.network.standing, 'ready');
    await assert.rejects(joinCluster('shop', { ...options, tags: { zone: 'a' } }), {
      code: 'ERR_ARGUMENT_INVALID',
      message: /tags.zone/,
    });
    const other = await joinCluster('shop', await optionsAt(world, 2));
    assert.equal(other.network.peers().length, 2);
    await first.db.stop();
    const next = await joinCluster('shop', await optionsAt(world, 1));
    assert.ok(next.db !== first.db && next.network.peers().includes(other.db.name));
  });
});

test('a call that times out says why, and leaves no node behind', async (t) => {
  useEnvironment(t, { CLUSTER_KEY: KEY, NETWORKDB_SEEDS: 'balancer' });
  await simulate({ seed: 1 }, async (world) => {
    await assert.rejects(
      joinCluster('shop', { ...(await optionsAt(world, 1)), timeoutMs: 5_000 }),
      {
        code: 'ERR_TIMEOUT',
        message: /still joining shop, because DNS does not list this member under balancer/,
      },
    );
    assert.equal(world.network.isBound({ host: hostOf(1), port: 7946 }), false);
  });
});

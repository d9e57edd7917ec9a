import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { every } from '../../../../src/coordination/discovery/index.ts';
import type { GossipError, JoinClusterOptions } from '../../../../src/index.ts';
import { joinCluster } from '../../../../src/index.ts';
import { withOptionVariables } from '../../../../src/networkdb/node/seeds-variable.ts';
import { planCluster } from '../../../../src/networkdb/node/one-call/cluster-options.ts';
import { readClusterEnvironment } from '../../../../src/memberlist/config/environment.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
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
  assert.deepEqual(planCluster(withOptionVariables({}), readClusterEnvironment()).options, {
    encryption: { keys: [KEY, `hex:${KEY}`], keyFile: 'keys' },
    bindPorts: { from: 7946, to: 7977 },
    label: 'blue',
    tables: { file: 'tables' },
  });
  const own = { encryption: { keys: [KEY] }, bindPort: 0, label: '', tables: { file: null } };
  assert.deepEqual(planCluster(withOptionVariables(own), readClusterEnvironment()).options, own);
});

test('key variables that disagree raise a warning that names the winner and no key', async (t) => {
  const other = '08'.repeat(32);
  const conflictOf = (given: JoinClusterOptions = {}): string | null =>
    planCluster(given, readClusterEnvironment()).keyConflict;
  useEnvironment(t, {
    CLUSTER_KEYS: KEY,
    NETWORKDB_KEY: Buffer.from(KEY, 'hex').toString('base64'),
  });
  assert.equal(conflictOf(), null);
  process.env['CLUSTER_KEY'] = other;
  assert.equal(conflictOf({ encryption: { keys: [KEY] } }), null);
  await simulate({ seed: 1 }, async (world) => {
    const { db } = await joinCluster('shop', await optionsAt(world, 1));
    assert.equal(db.stats().membership.counters['warnings.WARN_USAGE'], 1);
    await db.stop();
  });
  assert.match(
    conflictOf() ?? '',
    /^[^\d]*CLUSTER_KEY wins over CLUSTER_KEYS and NETWORKDB_KEY[^\d]*$/,
  );
});

test('without a key and seeds it listens on loopback, and says so', (t) => {
  useEnvironment(t, {});
  const { notice, options } = planCluster({}, readClusterEnvironment());
  assert.equal(options.bindAddress, '127.0.0.1');
  assert.match(notice ?? '', /CLUSTER_KEYS is not set, so only .* this machine .* listen\(\)/);
});

for (const [variables, message] of [
  [{ CLUSTER_KEY: ' ', NETWORKDB_KEY: KEY }, /CLUSTER_KEY: must be filled in/],
  [{ NETWORKDB_KEY: 'my-secret' }, /^(?![^]*my-secret)[^]*NETWORKDB_KEY: must be/],
  [{ NETWORKDB_SEEDS: 'members' }, /CLUSTER_KEYS: must be set with NETWORKDB_SEEDS.*randomBytes/],
  [{ NODE_ENV: 'production' }, /CLUSTER_KEYS: must be set with NODE_ENV=production/],
] as const) {
  test(`the environment ${Object.keys(variables).join(' and ')} without a good key is refused`, async (t) => {
    useEnvironment(t, variables);
    await assert.rejects(joinCluster('shop'), { code: 'ERR_CONFIG_INVALID', message });
  });
}

test('waiting for silent seeds is refused if there are no seeds', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS: KEY, NETWORKDB_SEEDS: '', NETWORKDB_SILENT_SEEDS: 'wait' });
  await simulate({ seed: 1 }, async (world) => {
    await assert.rejects(joinCluster('shop', await optionsAt(world, 1)), {
      code: 'ERR_CONFIG_INVALID',
      message: /NETWORKDB_SEEDS: must be filled in if silentSeeds is 'wait'/,
    });
  });
});

slow(
  'calls in one process share a node until it is stopped, and other options are refused',
  async (t) => {
    useEnvironment(t, { CLUSTER_KEY: KEY, NETWORKDB_SEEDS: 'members' });
    await simulate({ seed: 1 }, async (world) => {
      world.names.set('members', [hostOf(1)]);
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
  },
);

slow(
  'the option seeds wins over the variable, and the first member starts although no seed runs',
  async (t) => {
    useEnvironment(t, { CLUSTER_KEYS: KEY, NETWORKDB_SEEDS: 'elsewhere' });
    await simulate({ seed: 1 }, async (world) => {
      const join = async (at: number, seeds: JoinClusterOptions['seeds']): Promise<number> => {
        const options = { ...(await optionsAt(world, at)), seeds, timeoutMs: 20_000 };
        return (await joinCluster('shop', options)).network.peers().length;
      };
      const source = every(30_000, () => [hostOf(1)]);
      await optionsAt(world, 2);
      assert.equal(await join(1, [hostOf(2)]), 1);
      assert.equal(await join(2, [{ host: hostOf(1) }]), 2);
      assert.equal(await join(3, source), 3);
      assert.equal(await join(4, []), 1);
    });
  },
);

test('the option seeds is refused if it is no list of addresses, or if there is no key', async (t) => {
  useEnvironment(t, {});
  for (const [seeds, code, message] of [
    [7946, 'ERR_CONFIG_INVALID', /seeds: must be a string, a list/],
    [['shop.internal:port'], 'ERR_ARGUMENT_INVALID', /shop.internal:port/],
    [
      ['10.0.0.1,10.0.0.2'],
      'ERR_ARGUMENT_INVALID',
      /"10.0.0.1,10.0.0.2".*one host name or address/,
    ],
    [['srv:shop.internal'], 'ERR_ARGUMENT_INVALID', /^seeds: .*networkdb\/discovery/],
    [['etcd:https://api:secret@etcd'], 'ERR_ARGUMENT_INVALID', /^seeds: a URL (?!.*secret)/],
    [['shop.internal'], 'ERR_CONFIG_INVALID', /CLUSTER_KEYS: must be set with the option seeds/],
  ] as const) {
    await assert.rejects(joinCluster('shop', { seeds: seeds as never }), { code, message });
  }
});

test('a call that rejects for its seed source leaves no failed member on its host', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS: KEY });
  await simulate({ seed: 1 }, async (world) => {
    const { db } = await joinCluster('shop', await optionsAt(world, 1));
    const states: string[] = [];
    db.on('leave', ({ state }) => states.push(state));
    const seeds = (() => [hostOf(1)]) as never;
    await assert.rejects(joinCluster('shop', { ...(await optionsAt(world, 1)), seeds }), {
      code: 'ERR_ARGUMENT_INVALID',
    });
    await world.sleep(10_000);
    assert.deepEqual(states, ['left']);
  });
});

slow(
  'a member that another project of the same name on its host refuses names the cure, which works',
  async (t) => {
    useEnvironment(t, { CLUSTER_KEYS: KEY });
    await simulate({ seed: 1 }, async (world) => {
      await joinCluster('shop', { ...(await optionsAt(world, 1)), label: 'blog' });
      const warnings: string[] = [];
      const quiet = (): void => undefined;
      const warn = (_: unknown, message: string): void => void warnings.push(message);
      const logger = { debug: quiet, info: quiet, warn, error: quiet };
      const own = await optionsAt(world, 1);
      const options = { ...own, runtime: { ...own.runtime, logger }, timeoutMs: 15_000 };
      await assert.rejects(joinCluster('shop', options), { code: 'ERR_TIMEOUT' });
      assert.match(
        warnings.join('\n'),
        /still joining shop.*bindPorts: { from: 17946, to: 17977 }/,
      );
      const bindPorts = { from: 17946, to: 17977 };
      await joinCluster('shop', { ...(await optionsAt(world, 1)), bindPorts, timeoutMs: 5_000 });
    });
  },
);

slow('a call that times out says why, and leaves no node behind', async (t) => {
  useEnvironment(t, { CLUSTER_KEY: KEY, NETWORKDB_SEEDS: 'balancer' });
  await simulate({ seed: 1 }, async (world) => {
    await assert.rejects(
      joinCluster('shop', { ...(await optionsAt(world, 1)), timeoutMs: 5_000 }),
      {
        code: 'ERR_TIMEOUT',
        message: /still joining shop, because DNS has no address for balancer/,
      },
    );
    assert.equal(world.network.isBound({ host: hostOf(1), port: 7946 }), false);
  });
});

test('a silent seed does not delay the end of a call that times out', async (t) => {
  useEnvironment(t, { CLUSTER_KEY: KEY });
  await simulate({ seed: 1 }, async (world) => {
    await optionsAt(world, 2);
    const options = { ...(await optionsAt(world, 1)), seeds: [hostOf(2)], timeoutMs: 500 };
    world.partition([[hostOf(2)]]);
    const outcome = joinCluster('shop', options).catch(
      (error: unknown) => (error as GossipError).code,
    );
    assert.equal(await Promise.race([outcome, world.sleep(600)]), 'ERR_TIMEOUT');
  });
});

test('a frozen worker does not delay the end of a call that times out', async (t) => {
  useEnvironment(t, { CLUSTER_KEY: KEY });
  await simulate({ seed: 1 }, async (world) => {
    await joinCluster('shop', await optionsAt(world, 1));
    world.processes[0]?.pause(60_000);
    const options = { ...(await optionsAt(world, 1)), timeoutMs: 500 };
    const outcome = joinCluster('shop', options).catch(
      (error: unknown) => (error as GossipError).code,
    );
    assert.equal(await Promise.race([outcome, world.sleep(600)]), 'ERR_TIMEOUT');
    assert.equal(world.network.isBound({ host: hostOf(1), port: 7947 }), false);
  });
});

slow(
  'without waitForReady, the call returns a member that is joining, and still says why',
  async (t) => {
    useEnvironment(t, {
      CLUSTER_KEYS: KEY,
      NETWORKDB_SEEDS: 'members',
    });
    await simulate({ seed: 1 }, async (world) => {
      world.names.set('members', [hostOf(1), hostOf(2)]);
      world.network.cut(hostOf(1), hostOf(2));
      const options = await optionsAt(world, 1);
      const { db, network } = await joinCluster('shop', { ...options, waitForReady: false });
      const messages: string[] = [];
      db.on('warning', ({ message }) => messages.push(message));
      await world.sleep(12_000);
      assert.equal(network.standing, 'joining');
      assert.match(
        messages.join(),
        /still joining shop, because the seed 10.1.0.2 .*without a limit.*'ignore'/,
      );
      await Promise.all([assert.rejects(network.ready(), { code: 'ERR_LEFT' }), db.stop()]);
      await assert.rejects(joinCluster('shop', { waitForReady: 0 as never }), /waitForReady/);
    });
  },
);

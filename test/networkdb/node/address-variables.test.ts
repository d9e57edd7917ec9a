import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import type { JoinClusterOptions, JoinedCluster } from '../../../src/index.ts';
import { joinCluster } from '../../../src/index.ts';
import {
  readAdvertised,
  withAdvertisedHost,
} from '../../../src/networkdb/node/one-call/address-variables.ts';
import { planCluster } from '../../../src/networkdb/node/one-call/cluster-options.ts';
import { readClusterEnvironment } from '../../../src/memberlist/config/environment.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const CLUSTER_KEYS = 'ab'.repeat(32);
const HOST = '10.1.0.1';

/** Replaces the environment for one test. */
function useEnvironment(t: TestContext, variables: NodeJS.ProcessEnv): void {
  const { env } = process;
  process.env = variables;
  t.after(() => (process.env = env));
}

async function start(world: World, options: JoinClusterOptions = {}): Promise<JoinedCluster> {
  const { runtime } = await new Promise<SimProcess>((resolve) => {
    world.start(`process ${world.processes.length}`, (self) => resolve(self), { host: HOST });
  });
  return joinCluster('shop', { runtime, ...options });
}

async function advertisedBy(world: World, options: JoinClusterOptions = {}): Promise<string> {
  const { db } = await start(world, options);
  const { host, port } = db.localMember;
  await db.stop();
  return `${host} ${port}`;
}

test('workers take the ports of NETWORKDB_PORTS, find each other there, and are told when none is left', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS, NETWORKDB_PORTS: '8000-8001' });
  await simulate({ seed: 1 }, async (world) => {
    const options = { bindAddress: HOST };
    const [first, second] = [await start(world, options), await start(world, options)];
    assert.deepEqual(new Set(second.db.members().map(({ port }) => port)), new Set([8000, 8001]));
    await assert.rejects(start(world), { code: 'ERR_ADDRESS_IN_USE', message: /NETWORKDB_PORTS/ });
    await Promise.all([first.db.stop(), second.db.stop()]);
  });
});

slow(
  'NETWORKDB_ADVERTISE takes an address of either family or a name, with or without a port',
  async (t) => {
    useEnvironment(t, { CLUSTER_KEYS });
    await simulate({ seed: 1 }, async (world) => {
      world.names.set('both.example', ['fd00::9', '10.9.0.9']);
      world.names.set('all.example', ['10.1.0.2', HOST]);
      for (const [value, expected] of [
        [' 10.9.0.1 ', '10.9.0.1 7946'],
        ['10.9.0.1:9100', '10.9.0.1 9100'],
        ['FD00:0::5', 'fd00::5 7946'],
        ['[fd00::5]', 'fd00::5 7946'],
        ['[fd00::5]:9100', 'fd00::5 9100'],
        ['both.example:9100', '10.9.0.9 9100'],
        ['all.example', `${HOST} 7946`],
        ['"10.9.0.1:9100" # mapped', '10.9.0.1 9100'],
        ['""', `${HOST} 7946`],
        ['', `${HOST} 7946`],
      ]) {
        process.env['NETWORKDB_ADVERTISE'] = value;
        assert.equal(await advertisedBy(world), expected, value);
      }
    });
  },
);

test('NETWORKDB_ADVERTISE takes a subnet or an interface, but a host of that name comes first', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS });
  await simulate({ seed: 1 }, async (world) => {
    const { runtime } = await new Promise<SimProcess>((resolve) => {
      world.start('machine', (self) => resolve(self), { host: HOST });
    });
    runtime.transport.interfaceAddresses = () =>
      Object.entries({
        eth0: HOST,
        eth1: '10.2.0.1',
        'Wi-Fi 2': '10.3.0.1',
        gateway: '10.4.0.1',
      }).map(([name, host]) => ({ name, host, prefixBits: 16, isInternal: false }));
    const advertised = async (value: string): Promise<string | undefined> => {
      process.env['NETWORKDB_ADVERTISE'] = value;
      const options = await withAdvertisedHost({ runtime }, readAdvertised({}) ?? assert.fail());
      return options.advertiseAddress;
    };
    world.names.set('gateway', ['10.9.0.9']);
    assert.equal(await advertised('10.2.0.0/16'), '10.2.0.1');
    assert.equal(await advertised('eth1'), '10.2.0.1');
    assert.equal(await advertised('eth1:9100'), '10.2.0.1');
    assert.equal(await advertised('Wi-Fi 2'), '10.3.0.1');
    assert.equal(await advertised('gateway'), '10.9.0.9');
    for (const value of ['10.0.0.0/8', '10.5.0.0/16', 'eth2'])
      await assert.rejects(advertised(value), /NETWORKDB_ADVERTISE: .* 10.2.0.1\/16 on eth1/);
    process.env['NETWORKDB_ADVERTISE'] = '10.0.0.0/8';
    assert.equal(await advertisedBy(world), `${HOST} 7946`);
  });
});

test('eth0:1 is the alias if the machine has it, and otherwise a port of eth0', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS });
  await simulate({ seed: 1 }, async (world) => {
    const { runtime } = await new Promise<SimProcess>((resolve) => {
      world.start('machine', (self) => resolve(self), { host: HOST });
    });
    const cards = Object.entries({ eth0: HOST, 'eth0:1': '10.2.0.1', 'eth0.7': '10.3.0.1' });
    runtime.transport.interfaceAddresses = () =>
      cards.map(([name, host]) => ({ name, host, prefixBits: 16, isInternal: false }));
    for (const [value, host, port] of [
      ['eth0:1', '10.2.0.1', null],
      ['eth0:1:9100', '10.2.0.1', 9100],
      ['eth0:9100', HOST, 9100],
      ['eth0.7:9100', '10.3.0.1', 9100],
    ] as const) {
      process.env['NETWORKDB_ADVERTISE'] = value;
      const advertised = readAdvertised({ runtime }) ?? assert.fail();
      const { advertiseAddress } = await withAdvertisedHost({ runtime }, advertised);
      assert.deepEqual([advertiseAddress, advertised.port], [host, port], value);
    }
  });
});

test('behind a mapped port a member binds the one port of NETWORKDB_PORTS', (t) => {
  useEnvironment(t, { CLUSTER_KEYS, NETWORKDB_PORTS: '8100', NETWORKDB_ADVERTISE: '10.9.0.1:91' });
  const { bindPort, bindPorts, advertisePort } = planCluster({}, readClusterEnvironment()).options;
  assert.deepEqual([bindPort, bindPorts, advertisePort], [8100, undefined, 91]);
});

test('an option wins over its variable, also over a bad one', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS, NETWORKDB_PORTS: 'x', NETWORKDB_ADVERTISE: '10.9.0.1:9100' });
  await simulate({ seed: 1 }, async (world) => {
    const own = { advertiseAddress: HOST };
    assert.equal(await advertisedBy(world, { ...own, bindPort: 81 }), `${HOST} 81`);
    const bindPorts = { from: 82, to: 83 };
    assert.equal(await advertisedBy(world, { ...own, bindPorts }), `${HOST} 82`);
    assert.equal(await advertisedBy(world, { bindPort: 81, advertisePort: 91 }), '10.9.0.1 91');
  });
});

test('without a key, NETWORKDB_ADVERTISE opens a member to no other machine', async (t) => {
  useEnvironment(t, { NETWORKDB_ADVERTISE: '127.0.0.2' });
  assert.equal(planCluster({}, readClusterEnvironment()).options.bindAddress, '127.0.0.2');
  process.env['NETWORKDB_ADVERTISE'] = HOST;
  await simulate({ seed: 1 }, async (world) => {
    const message = /CLUSTER_KEYS: must be set with NETWORKDB_ADVERTISE/;
    await assert.rejects(start(world), { code: 'ERR_CONFIG_INVALID', message });
    assert.equal(await advertisedBy(world, { allowUnencrypted: true }), `${HOST} 7946`);
  });
});

const BAD_PORTS = ['0', '65536', '8001-8000', '8000-', '8000-9000', '8000,8001', '8e3', 'many'];
const BAD_ADDRESSES = [
  ...['0.0.0.0', '::', 'fe80::1', '224.0.0.1', '10.0.0.256', '10.0.5', '8000', ':8000'],
  ...[
    '10.0.0.5:0',
    '10.0.0.5:70000',
    '10.0.0.5:',
    '10.0.0.5/24',
    '10.1.0.0/33',
    '10/8',
    'http://10.0.0.5',
  ],
  ...['10.0.0.5 10.0.0.6', '$FLY_PRIVATE_IP', 'unknown.example', 'others.example'],
];

test('a bad value gets an error that names its variable', async (t) => {
  useEnvironment(t, {});
  await simulate({ seed: 1 }, async (world) => {
    world.names.set('others.example', ['10.1.0.2', '10.1.0.3']);
    const isRefused = async (name: string, variables: object, options = {}): Promise<void> => {
      process.env = { CLUSTER_KEYS, ...variables };
      const error = { code: 'ERR_CONFIG_INVALID', message: new RegExp(`\n  ${name}: must be`) };
      await assert.rejects(start(world, options), error, JSON.stringify(variables));
    };
    for (const NETWORKDB_PORTS of BAD_PORTS)
      await isRefused('NETWORKDB_PORTS', { NETWORKDB_PORTS });
    for (const NETWORKDB_ADVERTISE of BAD_ADDRESSES)
      await isRefused('NETWORKDB_ADVERTISE', { NETWORKDB_ADVERTISE });
    const mapped = { NETWORKDB_ADVERTISE: '[fd00::5]:9100' };
    await isRefused('NETWORKDB_PORTS', { ...mapped, NETWORKDB_PORTS: '8000-8003' });
    await isRefused('NETWORKDB_ADVERTISE', mapped, { bindPorts: { from: 8000, to: 8003 } });
    await isRefused('NETWORKDB_ADVERTISE', mapped, { bindAddress: '0.0.0.0' });
  });
});

test('a start that fails on a path with quotes names them', async (t) => {
  useEnvironment(t, { NETWORKDB_KEY_FILE: '"/keys"' });
  await simulate({ seed: 1 }, (world) =>
    assert.rejects(start(world), { code: 'ERR_FILE', message: /NETWORKDB_KEY_FILE has quotes/ }),
  );
});

test('the lookup of a name in NETWORKDB_ADVERTISE follows the dns options', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS, NETWORKDB_ADVERTISE: 'me.example' });
  await simulate({ seed: 1 }, async (world) => {
    world.names.set('me.example', [HOST]);
    world.names.setDelay(15_000);
    assert.equal(await advertisedBy(world, { dns: { timeoutMs: 20_000 } }), `${HOST} 7946`);
    await assert.rejects(start(world, { dns: { timeoutMs: 10_000 } }), /no answer within 10000 ms/);
  });
});

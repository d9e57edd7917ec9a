// A node with seeds says why it stays alone. `test/platforms/` plays the same with real routes.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../src/index.ts';
import { NetworkDB } from '../../../src/index.ts';
import { findBetterHost } from '../../../src/cluster/join/seed-routes.ts';
import type { InterfaceAddress, Transport } from '../../../src/runtime/index.ts';
import { NodeTransport } from '../../../src/runtime/node/index.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const INTERFACES: readonly InterfaceAddress[] = [
  { host: '127.0.0.1', prefixBits: 8, isInternal: true },
  { host: '10.1.0.2', prefixBits: 24, isInternal: false, hasDefaultRoute: true },
  { host: '10.1.0.3', prefixBits: 24, isInternal: false, hasDefaultRoute: true },
  { host: 'fdaa::2', prefixBits: 112, isInternal: false, hasDefaultRoute: true },
  { host: '100.64.0.2', prefixBits: 32, isInternal: false },
  { host: '172.17.0.1', prefixBits: 16, isInternal: false, isVirtual: true },
];
const ROUTES: readonly (readonly [string, string | null])[] = [
  ['fdaa:', 'fdaa::2'],
  ['fdbb:', null],
  ['100.', '100.64.0.2'],
  ['172.17.', '172.17.0.1'],
  ['127.', '127.0.0.1'],
  ['', '10.1.0.2'],
];

function betterHost(advertised: string, seeds: readonly string[]): string | null {
  const machine: Partial<Transport> = {
    interfaceAddresses: () => INTERFACES,
    sourceHost: (to, done) => done(ROUTES.find(([start]) => to.startsWith(start))![1]),
  };
  let better: string | null = null;
  findBetterHost(machine as Transport, advertised, seeds, ({ source }) => (better = source));
  return better;
}

test('seeds that are only in the other family or behind another interface show the address to advertise', () => {
  assert.equal(betterHost('10.1.0.2', ['fdaa::1:7', 'fdbb::1']), 'fdaa::2');
  assert.equal(betterHost('10.1.0.2', ['fdaa::2']), 'fdaa::2');
  assert.equal(betterHost('fdaa::2', ['10.7.0.1']), '10.1.0.2');
  assert.equal(betterHost('10.1.0.2', ['100.99.0.7', '10.1.0.2', '127.0.0.1']), '100.64.0.2');
  assert.equal(betterHost('127.0.1.1', ['172.17.0.2']), '172.17.0.1');
});

test('an address that one seed can reach, or that is forwarded, is not questioned', () => {
  const manyV6 = Array.from({ length: 40 }, (_, at) => `fdaa::1:${at}`);
  assert.equal(betterHost('10.1.0.2', [...manyV6, '10.7.0.1']), null);
  assert.equal(betterHost('10.1.0.3', ['10.7.0.1']), null);
  assert.equal(betterHost('10.1.0.2', ['172.17.0.2']), null);
  assert.equal(betterHost('10.1.0.2', ['127.0.0.1', '::1', 'fdbb::1']), null);
  assert.equal(betterHost('192.0.2.1', ['100.99.0.7']), null);
});

test('the real transport finds the source of a route', async () => {
  const transport = new NodeTransport();
  const limits = { maxInboundStreams: 1, maxStreamBytes: 1, streamIdleMs: 1, dialTimeoutMs: 1 };
  const handlers = { onPacket: () => undefined, onStream: () => assert.fail() };
  await new Promise((done) =>
    transport.listen({ bindAddress: '127.0.0.1', bindPort: 0, limits }, handlers, done),
  );
  const source = await new Promise((done) => transport.sourceHost('127.0.0.1', done));
  await new Promise<void>((done) => transport.close(done));
  assert.equal(source, '127.0.0.1');
});

const RANGE = { bindPorts: { from: 7946, to: 7977 } };

/** @param source - the address from which its machine reaches every other */
async function start(
  world: World,
  host: string,
  options: NetworkDBOptions,
  source: string = host,
): Promise<{ db: NetworkDB; said: string[] }> {
  const { runtime } = await new Promise<SimProcess>((resolve) => {
    world.start(`process ${world.processes.length}`, (self) => resolve(self), { host });
  });
  const sourceHost: Transport['sourceHost'] = (_, done) => done(source);
  Object.assign(runtime.transport, { sourceHost });
  const db = await NetworkDB.create({ bindAddress: host, runtime, ...options });
  const said: string[] = [];
  db.on('warning', ({ code, message }) => said.push(`${code} ${message}`));
  return { db, said };
}

slow(
  'a wrong own address is named once within seconds, also if workers of its own host reach it',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const { db, said } = await start(world, '10.1.0.2', RANGE, '100.64.0.2');
      await start(world, '10.1.0.2', RANGE);
      world.names.set('shop.internal', ['100.64.0.7']);
      void db.join(['shop.internal']).catch(() => undefined);
      await world.sleep(4_000);
      const warning =
        /^WARN_ADVERTISE_MISMATCH .*_ADVERTISE=100\.64\.0\.2 .*out the option bindAddr/;
      assert.match(said.join('\n'), warning);
      world.names.set('shop.internal', ['100.64.0.8']);
      await world.sleep(120_000);
      assert.equal(said.filter((line) => warning.test(line)).length, 1);
    });
  },
);

test('a member that another machine reaches raises nothing, whatever its routes are', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await start(world, '10.2.0.1', RANGE);
    const { db, said } = await start(world, '10.1.0.2', RANGE, '100.64.0.2');
    await db.join(['10.2.0.1']);
    await world.sleep(10_000);
    assert.deepEqual(said, []);
  });
});

for (const [title, seed, movedTo, expected] of [
  ['misses a member on another port gets a warning', '10.1.0.1:7946', 7950, 1],
  ['is a name, and misses such a member, gets a warning', 'shop.internal:7946', 7977, 1],
  ['leads to a host where nothing has started raises nothing', '10.1.0.1:7946', 9000, 0],
  ['finds its member raises nothing', '10.1.0.1:7950', 7950, 0],
] as const) {
  slow(`a seed with a port that ${title}`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      world.names.set('shop.internal', ['10.1.0.1']);
      const moved = await start(world, '10.1.0.1', { bindPort: movedTo });
      const { db, said } = await start(world, '10.1.0.2', RANGE);
      await db.join([seed]).catch(() => undefined);
      await world.sleep(4_000);
      assert.equal(said.length, expected);
      const warning = `^WARN_SEEDS .*10.1.0.1:7946.* port ${movedTo} .*leave the port out`;
      for (const line of said) assert.match(line, new RegExp(warning));
      await world.sleep(70_000);
      assert.equal(said.filter((line) => line.startsWith('WARN_SEEDS')).length, expected);
      assert.deepEqual(moved.said, []);
    });
  });
}

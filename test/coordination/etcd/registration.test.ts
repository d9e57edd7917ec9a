// Starts beside an etcd that answers reads and refuses writes.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { together } from '../../../src/coordination/discovery/together.ts';
import { Etcd } from '../../../src/coordination/etcd/etcd.ts';
import type { Rpc } from '../../../src/coordination/etcd/grpc/api.ts';
import type { Seeds } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import { TransportError } from '../../../src/runtime/index.ts';
import type { SpawnOptions, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { FakeEtcd } from '../../../testkit/peers/fake-etcd.ts';
import { slow } from '../../support/slow.ts';

const FULL = new TransportError('ERR_STORE_FAILED', 'database space exceeded');

class Registry {
  /** Whether the writes of the member with this name fail. */
  refuses: (name: string) => boolean = () => false;
  readonly #world: World;
  readonly #fake: FakeEtcd;

  constructor(world: World) {
    this.#world = world;
    this.#fake = new FakeEtcd(world.network.clock);
  }

  async start(options: SpawnOptions = {}, wrap = (seeds: Seeds) => seeds) {
    const node = await this.#world.spawn({ ...options, join: false });
    const { clock, random } = node.runtime;
    const direct = this.#fake.connect();
    const call: Rpc['call'] = (kind, ...rest) =>
      ['txn', 'leaseGrant'].includes(kind) && this.refuses(node.name)
        ? Promise.reject(FULL)
        : direct.call(kind, ...rest);
    const ports = { clock, random, rpc: { ...direct, call }, today: () => clock.now() };
    await node.db.join(
      wrap(new Etcd({ ...ports, prefix: 'db/', onProblem: () => undefined }).seeds()),
    );
    const network = await node.db.joinNetwork('prod', { waitForSync: false });
    return { node, network, flags: network.table('flags', utf8(), { lifetime: 'network' }) };
  }
}

slow('a member that cannot register waits for the tables, and says why', async () => {
  await simulate({}, async (world) => {
    const registry = new Registry(world);
    const first = await registry.start();
    await first.network.ready({ timeoutMs: 100 });
    first.flags.set('k', 'kept');
    registry.refuses = () => true;
    const second = await registry.start();
    await second.network.ready({ timeoutMs: 100 });
    await first.node.stop();
    const third = await registry.start();
    await assert.rejects(
      third.network.ready({ timeoutMs: 60_000 }),
      /cannot register in etcd \(database space exceeded/,
    );

    // After the repair, the new member happens to register before the one that has the tables.
    registry.refuses = (name) => {
      if (name !== third.node.name) return true;
      registry.refuses = () => false;
      return false;
    };
    await third.network.ready({ timeoutMs: 20_000 });
    assert.equal(third.flags.get('k'), 'kept');
  });
});

test('the record of an earlier process is no registration, also among several sources', async () => {
  await simulate({}, async (world) => {
    const registry = new Registry(world);
    const options = { name: 'shop-0' };
    const { node } = await registry.start(options);
    await world.sleep(100);
    node.crash();
    registry.refuses = () => true;
    const { network } = await registry.start(options, (seeds) => together([seeds, seeds]));
    await assert.rejects(network.ready({ timeoutMs: 5_000 }), /cannot register/);
    registry.refuses = () => false;
    await network.ready({ timeoutMs: 20_000 });
  });
});

test("with silentSeeds: 'ignore', a member that cannot register is ready at once", async () => {
  await simulate({}, async (world) => {
    const registry = new Registry(world);
    registry.refuses = () => true;
    const { network } = await registry.start({ config: { silentSeeds: 'ignore' } });
    await network.ready();
    assert.ok(world.now < 100, `it took ${world.now} ms`);
  });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Memberlist } from '../../src/cluster/index.ts';
import { json, NetworkDB } from '../../src/networkdb/index.ts';
import type { CheckError, SimProcess, World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';

/*
 * Tests custom processes whose members join the world's nodes. The checkers cannot see inside them,
 * which must cause neither missed nor false violations.
 */

const CHECKED = { nodes: 3, checks: true } as const;

interface Service {
  readonly self: SimProcess;
  readonly db: NetworkDB;
  write(key: string, value: number): void;
}

/** A service on network `prod`, joined to the first node. */
async function serve(world: World, name: string, host?: string): Promise<Service> {
  const started: Service[] = [];
  const at = host === undefined ? {} : { host };
  const main = async (self: SimProcess): Promise<void> => {
    const { runtime } = self;
    const db = await NetworkDB.create({ nodeName: name, bindAddress: self.host, runtime });
    await db.join([world.node('n1').host]);
    const table = (await db.joinNetwork('prod')).table('t', json<number>());
    table.set(name, 1);
    started.push({ self, db, write: (key, value) => table.set(key, value) });
  };
  world.start(name, main, at);
  await world.until(() => started.length > 0, { what: `the start of ${name}` });
  return started[0] as Service;
}

async function publish(world: World): Promise<void> {
  for (const { name, db } of world.nodes) {
    (await db.joinNetwork('prod')).table('t', json<number>()).set(name, 1);
  }
}

slow(
  'a service with its own node passes the checks as it joins, writes, pauses and leaves',
  async () => {
    await simulate({ seed: 42, ...CHECKED }, async (world) => {
      await publish(world);
      const service = await serve(world, 'dispatcher');
      assert.ok((await world.converge()) < 60_000);
      assert.ok(world.hasOneView());
      service.write('n2', 7);
      service.self.pause(20_000);
      await world.sleep(60_000);
      assert.ok((await world.converge()) < 60_000, 'the service should refute and rejoin');
      await service.db.leave();
      await service.db.close();
      assert.ok((await world.converge()) < 60_000);
      assert.ok(world.hasOneView());
    });
  },
);

slow('a crashed service prevents convergence until the nodes drop it', async () => {
  await simulate({ seed: 43, ...CHECKED }, async (world) => {
    await publish(world);
    const { self } = await serve(world, 'dispatcher');
    await world.converge();
    self.crash();
    assert.equal(world.hasOneView(), false);
    await assert.rejects(world.converge({ withinMs: 0 }), ({ history }: CheckError) => {
      assert.ok(history.includes('n1 holds alive dispatcher, which is not running'));
      assert.match(history.join(), /dispatcher.*but no owner there holds it/);
      return true;
    });
    assert.ok((await world.converge()) > 0);
    assert.ok(world.hasOneView());
  });
});

slow('hasOneView() is false when only some nodes see a service', async () => {
  await simulate({ seed: 44, nodes: 3 }, async (world) => {
    await serve(world, 'dispatcher');
    await world.until(() => world.hasOneView(), { withinMs: 1_000 });
    world.cut('dispatcher', 'n3');
    world.cut('n3', 'n1');
    world.cut('n3', 'n2');
    await world.until(() => world.node('n3').db.member('dispatcher')?.state === 'dead');
    assert.equal(world.hasOneView(), false);
  });
});

slow("a service may reuse a node's name, which is then no longer checked", async () => {
  await simulate({ seed: 45, ...CHECKED }, async (world) => {
    await publish(world);
    const node = world.node('n3');
    node.crash();
    await world.converge();
    const service = await serve(world, 'n3', node.host);
    service.write('n3', 3);
    service.self.pause(20_000);
    await world.sleep(60_000);
    assert.ok((await world.converge()) < 60_000);
  });
});

test('a member without tables passes the checks', async () => {
  await simulate({ seed: 46, ...CHECKED }, async (world) => {
    world.start('plain', async ({ host, runtime }) => {
      const member = await Memberlist.create({ nodeName: 'plain', bindAddress: host, runtime });
      await member.join([world.node('n1').host]);
    });
    await world.until(() => world.node('n3').db.member('plain') !== undefined);
    assert.ok((await world.converge()) < 60_000);
    assert.ok(world.hasOneView());
  });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { machineOf } from '../../../../src/networkdb/index.ts';
import { countMachines } from '../../../../src/networkdb/replica/peers/machines.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { programOf } from '../../../../testkit/released-program.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';

/* Pods have addresses of their own, and are lost together with their machine. */

function planOf(network: Network) {
  return network.table('settings', utf8(), { lifetime: 'network' });
}

/** Has a node join a tenant's network, and confirm a write. @returns the other holders */
async function confirmOn({ db }: SimNode): Promise<readonly string[]> {
  const network = await db.joinNetwork('tenant');
  planOf(network).set('plan', 'gold');
  return (await network.flush()).holders;
}

function warningsIn(world: World): string[] {
  const codes: string[] = [];
  for (const { db } of world.nodes) db.on('warning', ({ code }) => codes.push(code));
  return codes;
}

// @shows flush-15
test('the second copy goes to another machine, although a pod beside the writer is next by name', async () => {
  await simulate({}, async (world) => {
    const [writer, neighbour] = await world.spawnMany(2, { machine: 'a' });
    const other = await world.spawn({ machine: 'b' });
    assert.deepEqual(await confirmOn(writer!), [other.name]);
    for (const pod of [writer!, neighbour!]) pod.crash();
    assert.equal(planOf(await other.db.joinNetwork('tenant')).get('plan'), 'gold');
  });
});

test('two members on one machine get a keeper on another', async () => {
  await simulate({}, async (world) => {
    const [writer, neighbour] = await world.spawnMany(2, { machine: 'a' });
    const other = await world.spawn({ machine: 'b' });
    await neighbour!.db.joinNetwork('tenant');
    assert.deepEqual(await confirmOn(writer!), [neighbour!.name, other.name]);
  });
});

test('among other machines, one in another zone is asked first', async () => {
  await simulate({}, async (world) => {
    const [writer] = await world.spawnMany(2, { config: { tags: { zone: 'a' } } });
    const other = await world.spawn({ config: { tags: { zone: 'b' } } });
    assert.deepEqual(await confirmOn(writer!), [other.name]);
  });
});

test('members at one address are on one machine, whatever ids they announce', async () => {
  await simulate({}, async (world) => {
    const writer = await world.spawn({ machine: 'sandbox 1' });
    await world.spawn({ machine: 'sandbox 2', host: writer.host, config: { bindPort: 7947 } });
    const other = await world.spawn({ machine: 'sandbox 3' });
    assert.deepEqual(await confirmOn(writer), [other.name]);
  });
});

slow('containers on the only machine keep two copies, without a wait or a warning', async () => {
  const play = async (options: { machine?: string }): Promise<number> => {
    const { value } = await simulate({}, async (world) => {
      const [writer, keeper] = await world.spawnMany(3, options);
      const warnings = warningsIn(world);
      assert.deepEqual(await confirmOn(writer!), [keeper!.name]);
      await world.sleep(180_000);
      const network = writer!.db.network('tenant')!;
      planOf(network).set('plan', 'silver');
      const { holders, tookMs } = await network.flush();
      assert.deepEqual([holders, warnings], [[keeper!.name], []]);
      assert.equal(writer!.db.stats().tables.underReplicated.networks, 0);
      return tookMs;
    });
    return value;
  };
  assert.ok((await play({ machine: 'laptop' })) <= (await play({})));
});

for (const joiner of ['a pod that has seen the loss', 'a new pod']) {
  slow(`a lost machine with most pods is no larger side for ${joiner}`, async () => {
    await simulate({}, async (world) => {
      const [survivor] = await world.spawnMany(2, { machine: 'small' });
      const lost = await world.spawnMany(4, { machine: 'large' });
      await world.sleep(10_000);
      await confirmOn(lost[0]!);
      await world.sleep(10_000);
      world.partition([lost]);
      for (const pod of lost) pod.crash();
      await world.sleep(60_000);
      const pod = joiner === 'a new pod' ? await world.spawn({ machine: 'small' }) : survivor!;
      const warnings = warningsIn(world);
      const network = await pod.db.joinNetwork('tenant', { timeoutMs: 10_000 });
      assert.equal(planOf(network).get('plan'), 'gold');
      assert.deepEqual(warnings, ['WARN_READY_ALONE']);
    });
  });
}

test('a restart keeps the machine, and the longest hostname and tags still fit', async () => {
  const config = {
    hostname: 'h'.repeat(128),
    tags: { a: 'x'.repeat(177), b: 'y'.repeat(177) },
    limits: { maxMetadataBytes: 512 },
  };
  await simulate({ config }, async (world) => {
    const [first, second] = await world.spawnMany(2, { machine: 'm'.repeat(128) });
    await world.restart(second!);
    await world.spawn();
    const ids = first!.db.members().map(({ metadata }) => machineOf(metadata));
    assert.match(ids[0]!, /^[0-9a-f]{6}$/);
    assert.deepEqual(ids, [ids[0], ids[0], null]);
  });
});

test('machines are counted by id, and by address where a member has none', () => {
  const count = (...places: [string, number][]): number =>
    countMachines(places.map(([host, machine]) => ({ address: { host }, machine })));
  assert.equal(count(['a', 1], ['b', 1], ['c', 2]), 2);
  assert.equal(count(['a', 0], ['b', 0]), 2);
  assert.equal(count(['a', 0], ['a', 1], ['b', 1], ['a', 2]), 1);
});

slow(
  'a member of the last release shows nothing of the id, and passes it on',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    await simulate({}, async (world) => {
      const writer = await world.spawn({ machine: 'a', config: { hostname: 'pod' } });
      const { createDb } = world;
      world.createDb = create;
      const old = await world.spawn({ name: 'old' });
      world.createDb = createDb;
      await world.spawn({ machine: 'a', join: [old] });
      await world.sleep(2_000);
      const { hostname, tags } = old.db.members().find(({ name }) => name === writer.name)!;
      assert.deepEqual({ hostname, tags }, { hostname: 'pod', tags: {} });
      assert.deepEqual(await confirmOn(writer), [old.name]);
    });
  },
);

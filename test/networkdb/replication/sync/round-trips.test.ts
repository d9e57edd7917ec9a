// A sync with a distant member dials its next streams ahead.
import assert from 'node:assert/strict';

import { utf8 } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import type { Release } from '../../../../testkit/released-program.ts';
import { programOf, TODAY } from '../../../../testkit/released-program.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { counted, memberOf } from '../spread/outboxes/members.ts';

const config = { compression: false, encryption: { keys: ['ab'.repeat(32)] } };
const ENTRIES = 2_000;

/** Starts a member whose table takes three chunks. */
async function sourceIn(world: World): Promise<Member> {
  const source = await memberOf(await world.spawn());
  for (let at = 0; at < ENTRIES; at += 1) source.table.set(`k${at}`, 'x'.repeat(200));
  return source;
}

async function join(latencyMs: number, release: Release = TODAY) {
  const { create } = await programOf(release);
  const { value } = await simulate({ config, network: { latencyMs } }, async (world) => {
    const source = await sourceIn(world);
    world.createDb = create;
    const node = await world.spawn();
    await world.sleep(3_000);
    const began = world.now;
    const joiner = await memberOf(node);
    const tookMs = world.now - began;
    assert.equal(joiner.table.size, ENTRIES);
    await world.sleep(15_000);
    const troubles = [source, joiner].flatMap(({ node: { db }, warnings }) => [
      ...warnings,
      ...Object.entries({
        ...db.stats().membership.counters,
        ...db.stats().tables.counters,
      }).filter(([name, count]) => count > 0 && /rejected|failed|malformed|unknown/i.test(name)),
    ]);
    assert.deepEqual(troubles, []);
    return tookMs / (2 * latencyMs);
  });
  return value;
}

slow('the later chunks for a distant joiner wait for no handshake of their own', async () => {
  const roundTrips = await join(100);
  assert.ok(roundTrips < 12, `${roundTrips} round trips`);
});

slow(
  'a joiner of the last release takes such streams, used or not',
  needs(LAST_RELEASE),
  async () => {
    const roundTrips = await join(100, LAST_RELEASE);
    assert.ok(roundTrips < 12, `${roundTrips} round trips`);
  },
);

slow(
  'a distant member that joins 200 networks gets both answers within eight round trips',
  async () => {
    await simulate({ nodes: 1, config, network: { latencyMs: 50 } }, async (world) => {
      const names = Array.from({ length: 200 }, (_, at) => `tenant-${at}`);
      for (const name of names)
        (await world.node('n1').db.joinNetwork(name)).table('t', utf8()).set('k', 'v');
      const { db } = await world.spawn();
      await world.sleep(10_000);
      const began = world.now;
      const networks = await Promise.all(names.map((name) => db.joinNetwork(name)));
      assert.ok(world.now - began < 850, `${world.now - began} ms`);
      assert.ok(networks.every((network) => network.table('t', utf8()).has('k')));
    });
  },
);

slow('nothing is dialled ahead for a near joiner', async () => {
  await simulate({ config, network: { latencyMs: 1 } }, async (world) => {
    const source = await sourceIn(world);
    const node = await world.spawn();
    await world.sleep(3_000);
    const dialled = () => source.node.db.stats().membership.counters['streams.dialled'] ?? 0;
    const before = dialled();
    await memberOf(node);
    assert.equal(counted([source], 'tables.sync.answered'), 1);
    assert.equal(dialled() - before, 3);
  });
});

slow('a joiner that restarts between two chunks gets the whole table', async () => {
  for (const afterMs of [900, 1_300, 1_700]) {
    await simulate({ config, network: { latencyMs: 100 } }, async (world) => {
      await sourceIn(world);
      const node = await world.spawn();
      await world.sleep(3_000);
      node.db.joinNetwork('prod').catch(() => undefined);
      await world.sleep(afterMs);
      node.crash();
      const joiner = await memberOf(await world.restart(node));
      await joiner.network.ready({ timeoutMs: 10_000 });
      assert.equal(joiner.table.size, ENTRIES);
    });
  }
});

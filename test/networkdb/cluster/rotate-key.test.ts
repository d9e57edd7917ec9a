import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const config = { encryption: { keys: [new Uint8Array(32).fill(1)] } };

slow('a rotation names the members behind a partition as missing', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    const { db } = world.node('n1');
    world.partition([['n1', 'n2'], ['n3']]);
    await world.until(() => db.members().length === 2);
    for (const revoke of [false, true]) {
      const { missing } = await db.rotateKey({ key: new Uint8Array(32).fill(2), revoke });
      assert.deepEqual(missing, ['n3']);
    }
  });
});

for (const revoke of [true, false]) {
  const outcome = revoke ? 'with revoke refuses' : 'without revoke takes back';
  // @shows keys-4
  test(`a rotation ${outcome} a member that missed the new key`, async () => {
    await simulate({ nodes: 3, config }, async (world) => {
      const { db } = world.node('n1');
      world.partition([['n1', 'n2'], ['n3']]);
      await world.until(() => db.members().length === 2);
      const { missing } = await db.rotateKey({ key: new Uint8Array(32).fill(2), revoke });
      assert.deepEqual(missing, ['n3']);
      world.heal();
      await world.sleep(180_000);
      const counts = ['n1', 'n2', 'n3'].map((name) => world.node(name).db.members().length);
      assert.deepEqual(counts, revoke ? [2, 2, 1] : [3, 3, 3]);
    });
  });
}

slow('a rotation does not miss a member that has left or was replaced', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    const { db } = world.node('n1');
    world.node('n3').crash();
    await world.until(() => db.members().length === 2);
    await world.spawn({ name: 'n4' });
    await world.until(() => db.members().length === 3);
    // A leave right after its arrival would make the newcomer that member's successor.
    await world.sleep(1_000);
    await world.node('n2').stop();
    await world.until(() => db.members().length === 2);
    assert.deepEqual((await db.rotateKey({ revoke: false })).missing, []);
  });
});

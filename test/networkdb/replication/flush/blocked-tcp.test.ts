import assert from 'node:assert/strict';
import { test } from 'node:test';

import { slow } from '../../../support/slow.ts';
import { fill, memberOf, withMembers } from '../spread/outboxes/members.ts';

slow(
  'a burst that an open link took when TCP was cut arrives in packets, and is confirmed',
  async () => {
    await withMembers(2, async (world, [a, b]) => {
      await a.network.flush();
      world.cut(a.node, b.node, 'both', 'streams');
      fill(a.lasting, 400, 'x');
      assert.deepEqual((await a.network.flush()).holders, [b.node.name]);
      assert.equal(b.lasting.size, 400);
    });
  },
);

test('a member whose TCP is blocked confirms more recent writes than fit in a packet', async () => {
  await withMembers(2, async (world, [a, b]) => {
    world.cut(a.node, b.node, 'both', 'streams');
    await a.network.flush();
    // By then the dial has failed, so the next flush polls the member from the start.
    await world.sleep(11_000);
    fill(a.lasting, 20, 'x'.repeat(200));
    assert.deepEqual((await a.network.flush({ timeoutMs: 2_000 })).holders, [b.node.name]);
  });
});

for (const lacks of ['only other entries', 'one of them'] as const) {
  slow(
    `with TCP blocked, many overwritten writes are checked with a member that lacks ${lacks}`,
    async () => {
      await withMembers(3, async (world, [a, b, c]) => {
        const large = 'x'.repeat(3_000);
        // Before a burst opens a link, which would take five seconds to be found dead.
        world.cut(a.node, b.node, 'both', 'streams');
        fill(a.lasting, 60);
        await world.until(() => c.lasting.size === 60);
        for (let at = 0; at < 60; at += 1) {
          c.lasting.set(`key-${at}`, 'y'.repeat(100));
          c.lasting.set(`between-${at}`, 'y');
          await world.sleep(2);
        }
        await c.network.flush();
        world.cut(c.node, b.node, 'both', 'streams');
        c.lasting.set('unrelated', large);
        if (lacks === 'one of them') {
          a.lasting.set('last', large);
          await world.until(() => c.lasting.has('last'));
          c.lasting.set('last', `${large} of c`);
        }
        await c.network.flush({ members: 1 });
        const flushed = a.network.flush({ timeoutMs: 5_000 });
        if (lacks === 'one of them') await assert.rejects(flushed, { code: 'ERR_TIMEOUT' });
        else assert.deepEqual((await flushed).missing, []);
      });
    },
  );
}

slow('with TCP blocked, a writer that keeps overwriting its keys has them confirmed', async () => {
  await withMembers(2, async (world, [a, b]) => {
    fill(a.lasting, 2_000);
    await a.network.flush();
    world.cut(a.node, b.node, 'both', 'streams');
    await world.sleep(30_000);
    fill(a.lasting, 200, '0');
    let round = 0;
    let isFlushed = false;
    const flushed = a.network.flush({ timeoutMs: 3_000 }).finally(() => (isFlushed = true));
    const overwrite = async (): Promise<void> => {
      fill(a.lasting, 200, String((round += 1)));
      await world.sleep(5);
      if (!isFlushed) await overwrite();
    };
    const held = flushed.then(() => [...b.lasting.values()].filter((it) => /^\d+$/.test(it)));
    await Promise.all([overwrite(), flushed]);
    assert.equal((await held).length, 200);
  });
});

test('with TCP blocked, a member that refuses the value which replaced a flushed one is no holder', async () => {
  await withMembers(1, async (world, [a]) => {
    const b = await memberOf(await world.spawn({ config: { limits: { maxEntries: 1 } } }));
    a.table.set('fits', 'value');
    await world.until(() => b.table.size === 1);
    world.cut(a.node, b.node, 'both', 'streams');
    await world.sleep(30_000);
    await a.network.flush();
    await world.sleep(11_000);
    a.table.set('refused', 'first');
    const flushed = a.network.flush({ timeoutMs: 2_000 });
    a.table.set('refused', 'second');
    await assert.rejects(flushed, { code: 'ERR_TIMEOUT' });
  });
});

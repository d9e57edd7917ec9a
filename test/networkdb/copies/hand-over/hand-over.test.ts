// A member that leaves hands its lasting entries to one that stays.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { slow } from '../../../support/slow.ts';
import { fill, memberOf, withMembers } from '../../replication/spread/outboxes/members.ts';

slow('lasting writes and deletes made just before leaving reach the others', async () => {
  await withMembers(3, async (world, [a, b, c]) => {
    b.lasting.set('old', 'x');
    await b.network.flush();
    fill(a.lasting, 2_000);
    a.lasting.set('large', 'x'.repeat(300_000));
    a.lasting.delete('old');
    await a.node.db.leave();
    await a.node.db.close();
    const isWhole = ({ lasting }: typeof a): boolean =>
      lasting.size === 2_001 && !lasting.has('old');
    assert.ok(isWhole(b) || isWhole(c));
    await world.until(() => isWhole(b) && isWhole(c), { withinMs: 10_000 });
    assert.deepEqual(a.warnings, []);
  });
});

slow('entries of a writer that is gone are handed over too', async () => {
  await withMembers(3, async (world, [a, b, c]) => {
    world.partition([[c.node]]);
    fill(a.lasting, 50, 'x'.repeat(2_000));
    await a.network.flush({ members: 1 });
    a.node.crash();
    world.heal();
    await b.node.db.leave();
    assert.equal(c.lasting.size, 50);
  });
});

// @shows joins-14
slow('members that leave together do not rely on each other', async () => {
  await withMembers(5, async (world, members) => {
    const [stayer, ...leavers] = members;
    for (const { node, lasting } of leavers) {
      world.clog(node, stayer.node, 700);
      lasting.set(node.name, 'x'.repeat(2_000));
    }
    await Promise.all(leavers.map(({ node }) => node.db.leave().then(() => node.db.close())));
    assert.equal(stayer.lasting.size, 4);
  });
});

test('a leave that cannot hand over rejects in time, and is still announced', async () => {
  await withMembers(1, async (world, [a]) => {
    const small = await memberOf(await world.spawn({ config: { limits: { maxEntries: 1 } } }));
    await world.until(() => a.network.peers().length === 2);
    fill(a.lasting, 2);
    const start = world.now;
    await assert.rejects(a.node.db.leave(), { code: 'ERR_TIMEOUT', message: /lasting entries/ });
    assert.ok(world.now - start <= 5_000);
    assert.equal(small.node.db.member(a.node.name)?.state, 'left');
  });
});

slow('leaving the network during the hand-over raises the warning', async () => {
  await withMembers(2, async (world, [a, b]) => {
    const small = await memberOf(await world.spawn({ config: { limits: { maxEntries: 1 } } }));
    await b.node.stop();
    await world.until(() => a.network.peers().includes(small.node.name));
    fill(a.lasting, 2);
    const left = a.node.db.leave();
    await world.sleep(100);
    a.network.leave();
    await left;
    assert.equal(small.lasting.size, 1);
    assert.ok(a.warnings.includes('WARN_LASTING_LOST'));
  });
});

// @shows joins-14
test('the last members leave with a warning, unless a file keeps the entries', async () => {
  for (const file of [null, 'tables']) {
    const run: Parameters<typeof withMembers>[1] = async (_world, [a, b]) => {
      a.lasting.set('key', 'x');
      await a.network.flush();
      await Promise.all([a, b].map(({ node }) => node.db.leave()));
      const expected = file === null ? ['WARN_LASTING_LOST'] : [];
      assert.deepEqual([a.warnings, b.warnings], [expected, expected]);
    };
    await withMembers(2, run, { tables: { file } });
  }
});

test('the last members warn even if their link opens too late to say that both are leaving', async () => {
  await withMembers(2, async (world, [a, b]) => {
    a.lasting.set('key', 'x');
    await world.until(() => b.lasting.has('key'));
    world.setLinks({ latencyMs: 200 });
    await Promise.all([a, b].map(({ node }) => node.db.leave()));
    for (const { warnings } of [a, b]) assert.deepEqual(warnings, ['WARN_LASTING_LOST']);
  });
});

slow(
  'without links, the latest entries of a writer that has crashed are handed over at once',
  async () => {
    await withMembers(3, async (world, [writer, leaver, stayer]) => {
      world.partition([[stayer.node]]);
      fill(writer.lasting, 5, 'x'.repeat(3_000));
      await writer.network.flush({ members: 1 });
      writer.node.crash();
      world.heal();
      world.network.refusesLinks = true;
      const left = leaver.node.db.leave();
      await world.until(() => stayer.lasting.size === 5, { withinMs: 500 });
      await left;
    });
  },
);

slow('a stop goes on while a slow member that keeps writing answers its checksums', async () => {
  await withMembers(
    2,
    async (world, [a, b]) => {
      fill(a.lasting, 400);
      await a.network.flush();
      let count = 0;
      b.node.every(50, () => b.lasting.set(`key-${count++}`, 'new'));
      world.setLinks({ latencyMs: 550 });
      a.lasting.set('last', 'x');
      await a.node.db.stop();
      assert.ok(b.lasting.has('last'));
    },
    { profile: 'wan' },
  );
});

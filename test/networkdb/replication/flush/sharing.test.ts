// The flushes that wait for one member share their work, and each still gets a true answer.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { atMost } from '../../../support/costs.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { counted, fill, withMembers } from '../spread/outboxes/members.ts';

const QUERY_BYTES = 'tables.comparisons.bytes';

/** How much a counter of the first member grows while it makes some calls in 2 s, none of which the third confirms. */
async function costOfWaiting(
  calls: number,
  counter: string,
  fault: (world: World, members: [Member, Member, Member, ...Member[]]) => unknown,
  config?: NetworkDBOptions,
): Promise<number> {
  let cost = 0;
  await withMembers(
    3,
    async (world, members) => {
      const [a] = members;
      await fault(world, members);
      const before = counted([a], counter);
      const flushes: Promise<void>[] = [];
      for (let at = 0; at < calls; at += 1) {
        a.lasting.set(`key-${at}`, 'changed');
        flushes.push(
          assert.rejects(a.network.flush({ timeoutMs: 1_000 }), { code: 'ERR_TIMEOUT' }),
        );
        await world.sleep(2_000 / calls);
      }
      await Promise.all(flushes);
      cost = counted([a], counter) - before;
    },
    config,
  );
  return cost;
}

// @shows flush-7
test('the queries to a frozen member grow neither with the waiting flushes nor with the tables', async () => {
  const bytesFor = (calls: number, entries: number): Promise<number> =>
    costOfWaiting(calls, QUERY_BYTES, async (world, [a, b, c]) => {
      world.cut(a.node, c.node, 'both', 'streams');
      // Entries that have overwritten ours are the dearest to poll for.
      fill(a.lasting, entries);
      await world.until(() => b.lasting.size === entries);
      fill(b.lasting, entries, 'y'.repeat(100));
      await b.network.flush();
      c.node.pause(4_000);
    });
  atMost(await bytesFor(50, 200), 2 * (await bytesFor(5, 20)), 'bytes');
});

slow('flushes share the reconciliations of a member that refuses their writes', async () => {
  const overfill = (_: World, [a]: [Member, ...Member[]]): void => fill(a.table, 10);
  const reconciliations = await costOfWaiting(50, 'tables.audits', overfill, {
    limits: { maxEntries: 5 },
  });
  atMost(reconciliations, 30, 'reconciliations of two members');
});

test('a shared poll confirms only the flushes from before its start', async () => {
  await withMembers(2, async (world, [a, b]) => {
    world.cut(a.node, b.node, 'both', 'streams');
    await a.network.flush();
    await world.sleep(11_000);
    const flushes = ['first', 'second', 'third'].map(async (key) => {
      a.lasting.set(key, 'small');
      const { tookMs } = await a.network.flush();
      return b.lasting.has(key) && tookMs < 20;
    });
    assert.deepEqual(await Promise.all(flushes), [true, true, true]);
    const earlier = a.network.flush();
    a.lasting.set('needs a stream', 'x'.repeat(3_000));
    await assert.rejects(a.network.flush({ timeoutMs: 1_000 }), { code: 'ERR_TIMEOUT' });
    assert.deepEqual((await earlier).holders, [b.node.name]);
  });
});

test('a poll whose keys are overwritten confirms the earlier flush and the later one', async () => {
  await withMembers(2, async (world, [a, b]) => {
    world.cut(a.node, b.node, 'both', 'streams');
    fill(a.lasting, 20);
    b.node.pause(1_000);
    const earlier = a.network.flush({ timeoutMs: 5_000 });
    await world.sleep(500);
    // The running poll must carry these values, which do not fit in one packet.
    fill(a.lasting, 20, 'y'.repeat(200));
    const results = await Promise.all([earlier, a.network.flush({ timeoutMs: 3_000 })]);
    assert.deepEqual(
      results.flatMap(({ missing }) => missing),
      [],
    );
  });
});

slow(
  'a flush ends at the moment when the member that it waits for is declared failed',
  async () => {
    await withMembers(3, async (world, [a, , c]) => {
      let failedAt = Infinity;
      a.node.db.on('fail', () => (failedAt = world.now));
      c.node.pause(60_000);
      await a.network.flush();
      await world.sleep(1);
      atMost(Math.abs(world.now - failedAt), 2, 'ms');
    });
  },
);

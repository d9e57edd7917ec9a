// Flushes beside a member that is stopping, and what its stop costs.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { World } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { fill, withMembers } from '../spread/outboxes/members.ts';

/** Begins a leave whose hand-over takes over a second. */
function leaveSlowly(world: World, { node, lasting }: Member): Promise<void> {
  world.network.setBandwidth(node.host, 1_000_000);
  fill(lasting, 120, 'x'.repeat(10_000));
  return node.db.leave({ timeoutMs: 20_000 });
}

slow(
  'a flush waits until a leaver has the write, and names it neither as a holder nor as missing',
  () =>
    withMembers(3, async (world, [leaver, writer, other]) => {
      const left = leaveSlowly(world, leaver);
      writer.lasting.set('ann', 'banned');
      const { holders, missing } = await writer.network.flush();
      assert.deepEqual([holders, missing], [[other.node.name], []]);
      assert.ok(writer.network.peers().includes(leaver.node.name));
      assert.equal(leaver.lasting.get('ann'), 'banned');
      await left;
    }),
);

// @shows flush-3
test('a flush brings a leaver the writes that it missed while it was cut off', () =>
  withMembers(2, async (world, [leaver, writer]) => {
    world.partition([[leaver.node]]);
    await world.sleep(20_000);
    writer.lasting.set('ann', 'banned');
    world.heal();
    while ([leaver, writer].some(({ network }) => network.peers().length < 2)) await world.sleep(1);
    const left = leaveSlowly(world, leaver);
    assert.equal(leaver.lasting.has('ann'), false);
    await writer.network.flush();
    assert.ok(writer.network.peers().includes(leaver.node.name));
    assert.equal(leaver.lasting.get('ann'), 'banned');
    await left;
  }));

// @shows flush-3
slow('a leaver that has the write counts neither for a number nor for a majority', async () => {
  for (const enough of [{ members: 1 }, { members: 'majority', majorityOf: 2 }] as const) {
    await withMembers(2, async (world, [leaver, writer]) => {
      const left = leaveSlowly(world, leaver);
      writer.lasting.set('ann', 'banned');
      await assert.rejects(writer.network.flush({ ...enough, timeoutMs: 900 }), {
        code: 'ERR_TIMEOUT',
        message: /members that are leaving do not count \(n1\)/,
      });
      await left;
    });
  }
});

slow('a stop beside a busy writer sends less than a byte for each entry that the others have', () =>
  withMembers(3, async (world, [leaver, writer]) => {
    fill(writer.lasting, 20_000, 'v');
    await writer.network.flush();
    await world.sleep(2_000);
    // A write is always on its way to the leaver, so its checksum never matches.
    world.network.setLink(writer.node.host, leaver.node.host, { latencyMs: 150 });
    writer.node.every(100, () => writer.lasting.set('latest', `${world.now}`));
    await world.sleep(1_000);
    const sent = (): number => world.network.counters()['streams.bytes'] ?? 0;
    const before = sent();
    await leaver.node.db.stop();
    assert.ok(sent() - before < 20_000, `sent ${sent() - before} bytes`);
  }),
);

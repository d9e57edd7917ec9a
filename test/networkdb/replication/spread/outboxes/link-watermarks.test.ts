import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace, MAX_ARRIVING } from '../../../../../src/codec/index.ts';
import { utf8 } from '../../../../../src/index.ts';
import { LinkWatermarks } from '../../../../../src/networkdb/replication/spread/outboxes/link-watermarks.ts';
import { VirtualClock } from '../../../../../src/simulator/time/clock.ts';
import { atMost, timeUntil } from '../../../../support/costs.ts';
import { slow } from '../../../../support/slow.ts';
import { withMembers } from './members.ts';

const KEYSPACE = asKeyspace('prod');

test("a link's position is the lowest time that it has brought lately, until it falls quiet", () => {
  const clock = new VirtualClock();
  const watermarks = new LinkWatermarks(clock);
  const positions = [10, 50, 20, 60, 70].map((time) => {
    watermarks.note(KEYSPACE, 'a', time);
    clock.runFor(600);
    return watermarks.in(KEYSPACE)[0]?.from;
  });
  assert.deepEqual(positions, [10, 10, 10, 10, 20]);
  clock.runFor(400);
  assert.deepEqual(watermarks.in(KEYSPACE), []);
});

test('no more owners are arriving than a comparison can name, and quiet ones make room', () => {
  const clock = new VirtualClock();
  const watermarks = new LinkWatermarks(clock);
  for (let at = 0; at <= MAX_ARRIVING; at += 1) watermarks.note(KEYSPACE, `m${at}`, 1);
  assert.equal(watermarks.in(KEYSPACE).length, MAX_ARRIVING);
  clock.runFor(1_000);
  watermarks.note(KEYSPACE, 'late', 2);
  assert.deepEqual(watermarks.in(KEYSPACE), [{ owner: 'late', from: 2 }]);
});

slow('a lost write is repaired while links keep bringing touches of an older entry', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [writer, reader, toucher]) => {
    const [written, read, touched] = [writer, reader, toucher].map(({ network }) =>
      network.table('sessions', utf8(), { lifetime: 'network', ttlMs: 600_000 }),
    );
    written!.set('old', 'x');
    await world.sleep(1_000);
    toucher.node.every(300, () => void touched!.touch('old'));
    world.cut(writer.node, reader.node);
    written!.set('lost', 'x');
    await world.until(() => touched!.has('lost'));
    writer.node.crash();
    atMost(await timeUntil(world, () => read!.has('lost'), 10_000), 6_000, 'ms');
  };
  await withMembers(3, run, { tables: { route: 'links' } });
});

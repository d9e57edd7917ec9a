import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LANE, laneId } from '../../../src/codec/index.ts';
import { Incoming } from '../../../src/networkdb/links/incoming.ts';
import { HEADERS_LANE } from '../../../src/networkdb/links/lane.ts';
import { ReceivedHeaders } from '../../../src/networkdb/tracing/headers.ts';
import { Counters, randomBelow } from '../../../src/runtime/index.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';
import { Wires } from './wires.ts';

slow(
  'headers stay with their items while lanes take turns, connections break and items are withdrawn',
  async () => {
    for (const seed of seedsUpTo(5)) {
      const wires = new Wires(seed);
      const [a, b] = [wires.add('a'), wires.add('b')];
      const draw = (below: number): number => randomBelow(wires.random, below);
      const due = new Set<number>();
      wires.maxDelayMs = 40;
      for (let id = 0; id < 250; id += 1) {
        const item = new Uint8Array(draw(8) === 0 ? 300_000 : 8).fill(id);
        const headers = id % 3 === 0 ? null : new Uint8Array(draw(3) === 0 ? 16_384 : 70).fill(id);
        const queuedItem = a.links.send(
          'b',
          laneId(LANE.writes, 'n', `l${draw(4)}`),
          [item],
          null,
          headers,
        );
        if (draw(15) === 0) wires.breakAll();
        await wires.run(draw(30), 4);
        if (draw(6) === 0) a.links.withdraw(queuedItem);
        else due.add(id);
      }
      await wires.run(9_000, 20);
      for (const { item, headers } of b.received) {
        assert.equal(headers?.[0], item[0]! % 3 === 0 ? undefined : item[0]);
        due.delete(item[0]!);
      }
      assert.deepEqual([due.size, a.lost, a.links.backlogBytes], [0, [], 0]);
      assert.ok(a.counters.get('links.resumed') > 3);
    }
  },
);

test('an item arrives without headers that are too large or damaged', () => {
  const got: (Uint8Array | null)[] = [];
  const incoming = new Incoming('a', {
    maxItemBytes: () => 1e6,
    hugeBytes: 0,
    deliver: (_from, _lane, _item, headers) => got.push(headers),
  });
  const frame = (lane: string, itemBytes: number) => ({
    lane,
    itemBytes,
    bytes: new Uint8Array(itemBytes),
  });
  incoming.accept(
    0,
    [16_385, 3].flatMap((size) => [frame(HEADERS_LANE.key, size), frame('x', 1)]),
  );
  assert.deepEqual(got, [null, new Uint8Array(3)]);
  const counters = new Counters();
  assert.deepEqual(new ReceivedHeaders(got[1]!, counters).of(0), {});
  assert.equal(counters.get('links.droppedHeaders'), 1);
});

// A join during which more is deleted than the members have tombstones for.
import assert from 'node:assert/strict';

import { utf8 } from '../../../../src/index.ts';
import type { SimNode } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

async function open({ db }: SimNode) {
  const network = await db.joinNetwork('prod');
  return { network, table: network.table('t', utf8(), { lifetime: 'network' }) };
}

slow(
  'a joiner that stalls is not ready with entries that a crashed writer has deleted and flushed',
  async () => {
    const config = { limits: { maxTombstones: 10 } };
    let sparedCount = 0;
    for (const stallsAtMs of [120, 200, 280, 360, 440]) {
      await simulate({ nodes: 2, config, network: { latencyMs: 40 } }, async (world) => {
        const { network, table } = (await Promise.all(world.nodes.map(open)))[1]!;
        for (let at = 0; at < 100; at += 1) table.set(`key-${at}`, 'value');
        await network.flush();
        await world.sleep(1_500);
        const node = await world.spawn();
        const sizeWhenReady = open(node).then((joiner) => joiner.table.size);
        await world.sleep(stallsAtMs);
        node.pause(1_000);
        for (let at = 0; at < 60; at += 1) table.delete(`key-${at}`);
        const { missing } = await network.flush();
        world.node('n2').crash();
        const size = await sizeWhenReady;
        if (missing.length === 0) return;
        sparedCount += 1;
        assert.equal(size, 40, `${stallsAtMs} ms`);
      });
    }
    assert.ok(sparedCount >= 2, `${sparedCount} flushes went on without the joiner`);
  },
);

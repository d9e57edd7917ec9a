// Shows a known defect. Invert the assertion when it is cured.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../../src/simulator/index.ts';

test('a frozen subscriber gets no messagesLost for a sender that came and went meanwhile', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('shop')));
    const frozen = world.node('n3');
    const events: string[] = [];
    frozen.db
      .network('shop')
      ?.channel('news')
      .subscribe(() => void events.push('message'));
    frozen.db.on('messagesLost', () => events.push('messagesLost'));
    frozen.db.on('rejoin', () => events.push('rejoin'));
    await world.sleep(5_000);
    frozen.pause(60_000);
    await world.sleep(20_000);
    const { db } = await world.spawn({ join: [world.node('n1')] });
    await (await db.joinNetwork('shop')).channel('news').publish(Uint8Array.of(1));
    await db.stop();
    await world.sleep(180_000);
    assert.deepEqual([...new Set(events)], ['rejoin']);
  });
});

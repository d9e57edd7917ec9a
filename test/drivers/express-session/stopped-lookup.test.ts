// A lookup that is under way when its member stops.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Lookups } from '../../../src/drivers/express-session/lookups.ts';
import { simulate } from '../../../src/simulator/index.ts';

test('a lookup that waits to ask again ends with its store, and leaves no timer', async () => {
  await simulate({ nodes: 2, checks: true }, async (world) => {
    const node = world.node('n1');
    const lookups = new Lookups(await node.db.joinNetwork('web'), 'sessions', 1_000, () => ({
      isEnded: false,
    }));
    await world.node('n2').db.joinNetwork('web');
    await world.converge();
    world.node('n2').crash();
    const asking = lookups.askEach(['n2'], 'key', 10_000);
    await new Promise((resolve) => node.db.once('fail', resolve));
    await world.sleep(1);
    const [closing, closedAt] = [node.close(), world.now];
    lookups.stop();
    await closing;
    assert.deepEqual((await asking).silent, ['n2']);
    assert.equal(world.now, closedAt);
  });
});

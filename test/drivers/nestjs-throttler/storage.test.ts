import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NetworkThrottlerStorage } from '../../../src/drivers/nestjs-throttler/index.ts';
import { simulate } from '../../../src/simulator/index.ts';

test("a throttler's block holds at once on its replica and soon on the others, beside a frozen one", async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const storages = networks.map((network) => new NetworkThrottlerStorage(network, [1_000]));
    const secondsBlocked = async (at: number) =>
      (await storages[at]!.increment('ada', 1_000, 1, 4_500, 'default')).timeToBlockExpire;
    world.node('n3').pause(20_000);
    const began = world.now;
    assert.deepEqual([await secondsBlocked(0), await secondsBlocked(0), world.now], [0, 5, began]);
    await world.sleep(2_000);
    assert.equal(await secondsBlocked(1), 3);
    await world.sleep(3_000);
    assert.equal(await secondsBlocked(1), 0);

    for (const ttls of [undefined, 60_000, 'name'])
      assert.throws(() => new NetworkThrottlerStorage(networks[0]!, ttls as never), /must list/);
  });
});

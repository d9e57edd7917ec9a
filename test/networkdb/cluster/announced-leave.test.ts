// In a small cluster, a stop reaches the tables by gossip and directly, and the membership layer by gossip alone.
import assert from 'node:assert/strict';

import type { SimNode } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

for (const sharesNetwork of [true, false]) {
  slow(
    `a member that misses the gossip of a stop reports a leave, ${sharesNetwork ? 'on the same' : 'on another'} network`,
    () =>
      simulate({ seed: 1, nodes: 8 }, async (world) => {
        const [watcher, leaver, ...others] = world.nodes as [SimNode, SimNode, ...SimNode[]];
        for (const { db } of [leaver, ...others]) await db.joinNetwork('shop');
        await watcher.db.joinNetwork(sharesNetwork ? 'shop' : 'billing');
        await world.sleep(3_000);
        const events: string[] = [];
        for (const kind of ['suspect', 'fail', 'leave'] as const)
          watcher.db.on(kind, ({ name }) => name === leaver.name && events.push(kind));

        // Only the first packet of the stop gets through, and no other member passes the news on.
        const { transport } = leaver.runtime;
        const send = transport.sendPacket.bind(transport);
        let toWatcher = 0;
        transport.sendPacket = (to, ...rest) => {
          if (to.host !== watcher.host || (toWatcher += 1) === 1) send(to, ...rest);
        };
        for (const other of others) world.cut(other, watcher);
        await leaver.stop();
        await world.until(() => events.includes('fail') || events.includes('leave'));
        assert.deepEqual(events, ['leave']);
      }).then(() => undefined),
  );
}

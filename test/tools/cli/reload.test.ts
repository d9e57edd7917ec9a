// A command that keeps running outlasts the reload of a service's only replica, which takes another port.
import assert from 'node:assert/strict';

import { startCommand } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const HOST = '10.3.0.1';

async function startReplica(shop: Shop, bindPort: number): Promise<void> {
  const { db } = await shop.spawnDb({ encryption: { keys: [KEY] }, bindPort }, HOST);
  await shop.settle(db.joinNetwork('shop'));
}

for (const [args, expected] of [
  [['watch', 'shop', 'flags'], /^=\n\+ shop flags after/m],
  [['events', '--follow'], /join +d2/],
  [['top'], /^d2 +alive/m],
] as const) {
  slow(
    `${args[0]} finds a replica that starts on a later port, and gives up when none runs`,
    async () => {
      const shop = new Shop();
      await startReplica(shop, 7946);
      const all = [...args, '--seed', HOST, '--key-file', '-'];
      const { ended, output, told } = startCommand(shop, all, { piped: KEY, columns: 100 });
      await shop.sleep(3_000);
      await shop.kill(1);
      await shop.sleep(3_000);
      await startReplica(shop, 7947);
      shop.flags(2).set('after', 1);
      await shop.sleep(5_000);
      assert.match(output(), expected);

      await shop.kill(2);
      await shop.sleep(40_000);
      assert.equal(await ended, 3);
      assert.doesNotMatch(told.join(), /\\u\{a\}/);
    },
  );
}

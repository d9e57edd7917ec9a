import assert from 'node:assert/strict';

import { every } from '../../../src/coordination/discovery/index.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

slow(
  'status on a member whose seed has no address in DNS names that as the reason why it is alone',
  async () => {
    const shop = new Shop();
    const { db } = await shop.spawnDb({ encryption: { keys: [KEY] }, silentSeeds: 'wait' });
    await shop.settle(db.join(every(30_000, () => ['shop-membres'])));
    await shop.settle(db.joinNetwork('shop'));
    await shop.sleep(60_000);
    const { output, exitCode } = await shop.run(['status']);
    assert.match(output, /WARN_ALONE: .* running alone; DNS has no address for shop-membres/);
    assert.equal(exitCode, 1);
    await shop.close();
  },
);

slow('a member that has found others is healthy, also after they have left', async () => {
  const shop = new Shop();
  const { db } = await shop.spawnDb({ encryption: { keys: [KEY] } });
  await shop.settle(db.join(every(30_000, () => ['shop-members'])));
  await shop.settle(db.joinNetwork('shop'));
  await shop.sleep(60_000);
  assert.equal((await shop.run(['status'])).exitCode, 1);
  const other = await shop.add();
  await shop.sleep(3_000);
  await shop.settle(other.db.stop());
  await shop.sleep(3_000);
  const { output, exitCode } = await shop.run(['status']);
  assert.equal(exitCode, 0, output);
  await shop.close();
});

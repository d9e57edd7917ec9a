// doctor calls a member's start without anybody's tables cured only when that member has met the seed that it missed.
import assert from 'node:assert/strict';

import { every } from '../../../src/coordination/discovery/index.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const [OLD, NEW] = ['10.3.0.1', '10.3.0.2'];
const encryption = { keys: [KEY] };

/** Starts a member on the new host, which cannot reach its seed on the old host. */
async function startCutOff(shop: Shop, silentSeeds: 'wait' | 'ignore'): Promise<void> {
  shop.network.dropDial = (_, to) => to.host === OLD;
  const { db } = await shop.spawnDb({ encryption, silentSeeds }, NEW);
  db.on('warning', () => undefined);
  db.join(every(5_000, () => [OLD])).catch(() => undefined);
  await shop.sleep(100);
  db.joinNetwork('shop').catch(() => undefined);
  await shop.sleep(silentSeeds === 'wait' ? 45_000 : 15_000);
}

async function doctor(shop: Shop, seeds = `${NEW},${OLD}`) {
  const { output } = await shop.run(['doctor', '--json', '--seed', seeds]);
  const { findings, cured, notes } = JSON.parse(output) as Record<string, unknown[]>;
  const lists = Object.entries({ findings, cured, notes });
  /** The names of the lists that have the text. */
  return (text: string): string[] =>
    lists.filter(([, list]) => JSON.stringify(list).includes(text)).map(([name]) => name);
}

slow(
  'ready alone is a problem while the seed is silent, and cured when its member is met',
  async () => {
    const shop = new Shop();
    await shop.settle((await shop.spawnDb({ encryption }, OLD)).db.joinNetwork('shop'));
    await startCutOff(shop, 'ignore');
    assert.deepEqual((await doctor(shop))('WARN_READY_ALONE'), ['findings']);
    // A command that has not tried the seed does not know.
    assert.deepEqual((await doctor(shop, NEW))('WARN_READY_ALONE'), ['notes']);

    shop.network.dropDial = () => false;
    await shop.settle(shop.node(2).db.join([OLD]));
    await shop.sleep(3_000);
    assert.deepEqual((await doctor(shop))('WARN_READY_ALONE'), ['cured']);
    await shop.close();
  },
);

slow('a first start is OK once the machine that was off has come up', async () => {
  const shop = new Shop();
  await startCutOff(shop, 'ignore');
  shop.network.dropDial = () => false;
  const { db } = await shop.spawnDb({ encryption }, OLD);
  await shop.settle(db.join([NEW]));
  await shop.settle(db.joinNetwork('shop'));
  const { output, told } = await shop.run(['status', '--seed', `${NEW},${OLD}`]);
  assert.equal(output, 'shop: OK, 2 members\n');
  assert.match(told.join(), /note: d1 warned .* WARN_READY_ALONE/);
  await shop.close();
});

slow('nothing is cured while a member is still joining', async () => {
  const shop = new Shop();
  await startCutOff(shop, 'wait');
  assert.equal(shop.node(1).db.stats().membership.counters['warnings.WARN_JOINING'], 1);
  assert.deepEqual((await doctor(shop))('joining shop'), ['findings']);
  await shop.close();
});

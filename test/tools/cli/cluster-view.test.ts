import assert from 'node:assert/strict';
import { test } from 'node:test';

import { collect } from '../../../src/tools/survey/index.ts';
import { settleFully } from '../../support/command.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/*
 * A command says when it sees only a part of the cluster, and looking changes nothing.
 */

slow(
  'every command that reads says that the cluster is split, and all call both sides alive',
  async () => {
    const shop = await Shop.of(4);
    shop.flags(1).set('checkout', 'old');
    const whole = await shop.run(['get', 'shop', 'flags', '--json']);
    assert.deepEqual([whole.told, 'split' in JSON.parse(whole.output)], [[], false]);
    shop.split(2);
    while (shop.node(1).db.stats().failed.length < 2) await shop.sleep(1_000);
    await shop.sleep(10_000);
    assert.deepEqual(await shop.run(['get', 'shop', 'flags', 'checkout']), {
      exitCode: 0,
      output: '"old"\n',
      told: ['note: the cluster is split in 2 groups: this is what d1 sees'],
    });
    for (const line of [
      'members',
      'top',
      'get shop flags',
      'presence',
      'presence shop room',
      'services',
      'cron',
      'channels',
      'keys',
      'events',
      'tables',
    ]) {
      const { output, told } = await shop.run([...line.split(' '), '--json']);
      assert.match(output, /"split": ?"certain"/, line);
      assert.equal(told.filter((note) => note.includes('is split')).length, 1, line);
      if (line === 'members' || line === 'top')
        assert.equal(output.match(/"state": "alive"/g)?.length, 4, line);
    }
    await shop.close();
  },
);

slow('watch says when a split begins and ends', async () => {
  const shop = await Shop.of(2);
  shop.clock.schedule(2_000, () => shop.split(1));
  shop.clock.schedule(60_000, () => {
    shop.flags(1).set('during', 1);
    shop.split(1, 'mend');
  });
  shop.clock.schedule(120_000, () => shop.dbs.forEach(({ db }) => void db.close()));
  const { output, told } = await shop.run(['watch', 'shop', 'flags', '--json']);
  assert.match(output, /"key":"during".*"split":"certain"/);
  assert.deepEqual(told.slice(0, 2), [
    'note: the cluster is split in 2 groups: this is what d1 sees',
    'note: there is no sign of a split any more',
  ]);
  await shop.close();
});

slow('a side that this machine does not reach makes a split possible', async () => {
  const shop = await Shop.of(2);
  shop.flags(1).set('checkout', 'old');
  shop.node(2).runtime.pause(100_000);
  await shop.sleep(40_000);
  const { output, told, exitCode } = await shop.run(['get', 'shop', 'flags', '--json']);
  assert.match(output, /"split": "possible"/);
  assert.match(told.join(), /no answer from d2/);
  assert.equal(exitCode, 0);
  await shop.sleep(60_000);
  await shop.close();
});

slow('a frozen first seed is not waited for', async () => {
  const shop = await Shop.of(3);
  shop.flags(2).set('checkout', 'old');
  shop.node(1).runtime.pause(20_000);
  const began = shop.clock.now();
  const { output } = await shop.run([
    'get',
    'shop',
    'flags',
    'checkout',
    '--seed',
    '10.1.0.1,10.1.0.2',
  ]);
  assert.equal(output, '"old"\n');
  assert.ok(shop.clock.now() - began < 2_000, `${shop.clock.now() - began} ms`);
  const status = await shop.run(['status', '--seed', '10.1.0.1,10.1.0.2']);
  assert.match(status.output, /1 problem\n {2}d1 at .* its process is stopped/);
  await shop.sleep(20_000);
  await shop.close();
});

slow(
  "the operator's clock changes neither the verdict nor any member's counters of refusals",
  async () => {
    const shop = await Shop.of(2);
    for (const aheadMs of [300_000, -300_000, 0]) {
      const { output, told } = await shop.run(['status'], { aheadMs });
      assert.deepEqual([output, told], ['shop: OK, 2 members\n', []]);
    }
    for (const { db } of shop.dbs) {
      assert.doesNotMatch(Object.keys(db.stats().membership.counters).join(), /REPLAYED/);
    }
    await shop.close();
  },
);

slow('a member that is back with another key is no split', async () => {
  const shop = await Shop.of(2);
  await shop.kill(2);
  await shop.spawnDb({ encryption: { keys: ['09'.repeat(32)] } }, shop.node(2).host);
  await shop.sleep(40_000);
  const { output } = await shop.run(['status']);
  assert.match(output, /^shop: DEGRADED.*\n {2}d2 .* the process there has another key or label/);
  await shop.close();
});

slow('a large group is counted, so that the members apart from it stand out', async () => {
  const shop = await Shop.of(12);
  shop.split(11);
  await shop.sleep(200_000);
  assert.match((await shop.run(['status'])).output, /^ {2}11 members \| d12 {4}UDP/m);
  await shop.close();
});

test('a member relays the status of members only', async () => {
  const shop = await Shop.of(2);
  const { queries, localMember } = shop.node(1).db;
  const relay = (name: string) =>
    settleFully(shop, collect(queries.ask(localMember, { ask: 'relay', name })));
  assert.equal((await relay('d2'))[0]?.['member'], 'd2');
  for (const name of ['d1', 'nobody', shop.node(2).host]) assert.deepEqual(await relay(name), []);
  await shop.close();
});

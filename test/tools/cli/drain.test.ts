import assert from 'node:assert/strict';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { runCommand, settleFully } from '../../support/command.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

function open(shop: Shop, member: number, service = 'orders') {
  return registry(shop.node(member).db.network('shop')!, service, json());
}

/** Whether each member lists `d2` as draining. */
function views(shop: Shop): unknown[] {
  return shop.dbs.map(({ db }) => db.members().find(({ name }) => name === 'd2')?.isDraining);
}

slow(
  'drain ends a second after the readers have dropped the member, and resume brings it back',
  async () => {
    const shop = await Shop.of(3);
    for (const member of [2, 3]) open(shop, member).register(member);
    open(shop, 2, 'search').register(2);
    const orders = open(shop, 1);
    let changedAt = Infinity;
    orders.subscribe(() => void (changedAt = shop.clock.now()));
    const drained = await shop.run(['drain', 'd2']);
    assert.match(
      drained.output,
      /^d2 is drained\n.*orders: 1 instance is left\n.*search: .* last instance/,
    );
    assert.deepEqual([drained.exitCode, orders.list(), views(shop)], [0, [3], [true, true, true]]);
    assert.ok(shop.clock.now() - changedAt >= 1_000);
    const resumed = await shop.run(['resume', 'd2']);
    assert.equal(
      resumed.output,
      'd2 takes work again\n  shop/orders: listed\n  shop/search: listed\n',
    );
    assert.deepEqual(
      [resumed.exitCode, orders.list(), views(shop)],
      [0, [2, 3], [false, false, false]],
    );
    await shop.close();
  },
);

slow("status and events show an operator's drain, and both commands can be repeated", async () => {
  const shop = await Shop.of(3);
  shop.node(3).db.drain();
  await shop.run(['drain', 'd2']);
  await shop.sleep(120_000);
  const again = await shop.run(['drain', 'd2', '--json']);
  assert.deepEqual(JSON.parse(again.output), {
    name: 'd2',
    hasChanged: false,
    instances: [],
    missing: [],
  });
  const { exitCode, output } = await shop.run(['status']);
  assert.deepEqual(
    [exitCode, output],
    [0, 'shop: OK, 3 members\ndrained: d2, by an operator 2 min ago; networkdb resume ends that\n'],
  );
  await shop.run(['resume', 'd2']);
  assert.equal((await shop.run(['resume', 'd2'])).output, 'd2 was not drained\n');
  await shop.run(['drain', 'd2']);
  shop.node(2).db.resume();
  assert.equal((await shop.run(['status'])).output, 'shop: OK, 3 members\n');
  const events = (await shop.run(['events'])).output.match(/\w+ed d2|program of d2/g);
  assert.deepEqual(events, ['drained d2', 'resumed d2', 'drained d2', 'program of d2']);
  await shop.close();
});

slow('resume undoes neither a stop nor a drain of the program', async () => {
  const shop = await Shop.of(2);
  const { db } = shop.node(2);
  const assertRefused = async (why: RegExp): Promise<void> => {
    const { exitCode, told } = await shop.run(['resume', 'd2']);
    assert.deepEqual([exitCode, db.node.isDraining], [1, true]);
    assert.match(told.join(), why);
  };
  await shop.run(['drain', 'd2']);
  db.drain();
  assert.equal((await shop.run(['drain', 'd2'])).exitCode, 0);
  await assertRefused(/only the program can resume it/);
  db.resume();
  await shop.run(['drain', 'd2']);
  const stopped = db.stop(() => new Promise<void>((end) => shop.clock.schedule(15_000, end)));
  await assertRefused(/d2 is stopping/);
  await settleFully(shop, stopped);
  await shop.close();
});

slow('a member that cannot be drained is refused with the cause', async () => {
  const shop = await Shop.of(2);
  assert.equal((await shop.run(['drain', 'd2'])).exitCode, 0);
  await shop.kill(2);
  await shop.sleep(20_000);
  const causes = {
    d9: /no member "d9"; the members are: d1/,
    d2: /d2 has failed/,
  };
  for (const [name, why] of Object.entries(causes)) {
    for (const command of ['drain', 'resume']) {
      const { exitCode, told } = await shop.run([command, name]);
      assert.equal(exitCode, 1);
      assert.match(told.join(), why);
    }
  }
  await shop.close();
});

slow('a cluster without a key lets no other machine drain a member', async () => {
  const shop = new Shop();
  await shop.spawnDb();
  const { exitCode, told } = await runCommand(shop, ['drain', 'd1', '--seed', shop.node(1).host]);
  assert.deepEqual([exitCode, shop.node(1).db.node.isDraining], [3, false]);
  assert.match(told.join(), /loopback/);
  await shop.close();
});

slow('drain fails, and names a reader that the member cannot tell', async () => {
  const shop = await Shop.of(3);
  open(shop, 2).register(2);
  open(shop, 1).list();
  await shop.sleep(1_000);
  shop.split(1);
  const { exitCode, output } = await shop.run(['drain', 'd2']);
  assert.match(output, /^d2 is drained; not confirmed by d1, which may still send it requests/);
  assert.equal(exitCode, 1);
  await shop.close();
});

slow('a reader that fails open does not fall back on a drained instance', async () => {
  const shop = await Shop.of(3);
  const orders = registry(shop.node(1).db.network('shop')!, 'orders', json(), { failOpen: true });
  let isHealthy = true;
  for (const member of [2, 3]) open(shop, member).register(member, { check: () => isHealthy });
  await shop.sleep(3_000);
  isHealthy = false;
  await shop.sleep(15_000);
  assert.deepEqual(orders.list(), [2, 3]);
  assert.match((await shop.run(['drain', 'd2'])).output, /no other is healthy/);
  assert.deepEqual(orders.list(), [3]);
  assert.match((await shop.run(['resume', 'd2'])).output, /orders: check failed/);
  await shop.close();
});

slow(
  'drain says that a service now fails open, and that a failing instance will stay out',
  async () => {
    const shop = await Shop.of(3);
    const orders = registry(shop.node(1).db.network('shop')!, 'orders', json(), { failOpen: true });
    let isHealthy = true;
    open(shop, 2).register(2);
    open(shop, 3).register(3, { check: () => isHealthy });
    await shop.sleep(3_000);
    isHealthy = false;
    await shop.sleep(15_000);
    assert.deepEqual(orders.list(), [2]);
    const outputOf = async (...words: string[]): Promise<string> => (await shop.run(words)).output;
    assert.match(await outputOf('drain', 'd2'), /healthy\n +the service fails open on d1: .*\n$/);
    assert.deepEqual(orders.list(), [3]);
    assert.match(await outputOf('doctor'), /1 service fails open\n$/);
    for (const head of ['is drained', 'was drained already'])
      assert.match(await outputOf('drain', 'd3'), new RegExp(`${head}\n.*\n.*check fails: .*\n$`));
    const { exitCode, output } = await shop.run(['resume', 'd3']);
    assert.match(output, /^d3 is no longer drained\n.*no requests until its check passes\n$/);
    assert.deepEqual([exitCode, orders.list()], [0, []]);
    await shop.close();
  },
);

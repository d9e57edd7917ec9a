import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { bytes, json } from '../../../src/index.ts';
import { metrics } from '../../../src/tools/diagnostics/index.ts';
import { metricsText } from '../../../src/tools/diagnostics/metrics.ts';
import { settleFully } from '../../support/command.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

function open(shop: Shop, number: number, service = 'orders') {
  return registry(shop.node(number).db.network('shop')!, service, json());
}

function rowsOf(output: string): string[] {
  return output
    .trim()
    .split('\n')
    .slice(1)
    .map((line) => line.replace(/ {2,}/g, ' | '));
}

function seriesOf(shop: Shop, number: number): string[] {
  return metrics(shop.node(number).db)
    .filter(({ name }) => /^networkdb_registry_.*instances$/.test(name))
    .flatMap(({ name, samples }) =>
      samples.map(
        ({ labels, value }) => `${name.slice(19)} ${Object.values(labels).join()} ${value}`,
      ),
    );
}

/** What a scraper on another machine gets. */
function totalsOf(shop: Shop, number: number): Record<string, number> {
  const lines = metricsText(shop.node(number).db, false).matchAll(
    /^networkdb_registry_(?!call_duration_seconds_(?:bucket|sum))(.+) (\d+)$/gm,
  );
  return Object.fromEntries([...lines].map(([, name, value]) => [name!, Number(value)]));
}

slow('services, status and the metrics say why an instance is left out', async () => {
  const shop = await Shop.of(5);
  let isSick = false;
  for (const number of [2, 3, 4, 5])
    open(shop, number).register({ port: number }, { check: () => !isSick || number !== 3 });
  await shop.sleep(1_000);
  assert.equal(open(shop, 1).list().length, 4);
  assert.match((await shop.run(['status'])).output, /OK, 5 members\n$/);

  isSick = true;
  shop.node(4).db.drain();
  await shop.kill(5);
  await shop.sleep(10_000);
  const { exitCode, output } = await shop.run(['services']);
  assert.deepEqual(rowsOf(output), [
    'shop | orders | d2 | listed | {"port":2}',
    'shop | orders | d3 | check failed | {"port":3}',
    'shop | orders | d4 | draining | {"port":4}',
    'shop | orders | d5 | failed | -',
  ]);
  assert.equal(exitCode, 0);
  assert.match(
    (await shop.run(['status'])).output,
    /d3 is left out of the service shop\/orders: check failed/,
  );
  assert.deepEqual(seriesOf(shop, 3), [
    'instances shop,orders,listed 1',
    'instances shop,orders,kept 0',
    'instances shop,orders,suspect 0',
    'own_instances shop,orders,check failed 1',
  ]);
  await shop.close();
});

slow(
  'a service that is read and has no instance is a note, and makes services exit with 1',
  async () => {
    const shop = await Shop.of(2);
    const network = shop.node(2).db.network('shop')!;
    registry(network, 'binary', bytes).register(Uint8Array.of(255, 0));
    open(shop, 2, 'long').register(`\u001b[2J${'ü'.repeat(500)}`);
    open(shop, 1, 'mail').pick();
    const { exitCode, output } = await shop.run(['services']);
    const [binary, long, mail] = rowsOf(output);
    assert.deepEqual(
      [binary, mail],
      ['shop | binary | d2 | listed | 2 bytes', 'shop | mail | - | no instance | -'],
    );
    assert.match(long!, /"\\u001b\[2Jü{95}…$/);
    assert.equal(exitCode, 1);
    const status = await shop.run(['status']);
    assert.equal(status.exitCode, 0);
    assert.match(status.output + status.told.join(), /shop\/mail: members ask for this service/);
    const doctor = await shop.run(['doctor']);
    assert.equal(doctor.exitCode, 0);
    assert.match(doctor.output, /queries: 1 service has no healthy instance\n$/);
    await shop.close();
  },
);

slow(
  'the metrics of a reader show its suspects, and what it keeps while it is cut off',
  async () => {
    const shop = await Shop.of(3);
    for (const number of [2, 3]) open(shop, number).register(number);
    open(shop, 1);
    await shop.sleep(1_000);
    shop.split(2);
    while (!seriesOf(shop, 1).includes('instances shop,orders,suspect 1')) await shop.sleep(100);
    shop.split(2, 'mend');
    await shop.sleep(30_000);
    shop.split(1);
    await shop.sleep(120_000);
    assert.deepEqual(seriesOf(shop, 1).slice(0, 2), [
      'instances shop,orders,listed 0',
      'instances shop,orders,kept 2',
    ]);
    open(shop, 1).list();
    assert.equal(totalsOf(shop, 1)['empty_services'], 1);
    await Promise.all([shop.kill(2), shop.kill(3)]);
    const { exitCode, output } = await shop.run(['services']);
    assert.deepEqual(
      [exitCode, rowsOf(output)],
      [1, ['shop | orders | d2 | kept | -', 'shop | orders | d3 | kept | -']],
    );
    await shop.close();
  },
);

test('services SERVICE succeeds only if that service has a listed instance', async () => {
  const shop = await Shop.of(1);
  open(shop, 1).register(1);
  open(shop, 1, 'mail').register(2, { check: () => false });
  const results = [];
  for (const name of ['orders', 'shop/orders', 'mail', 'order', '']) {
    const { exitCode, output, told } = await shop.run(['services', name]);
    results.push([exitCode, ...rowsOf(output), ...told]);
  }
  assert.deepEqual(results, [
    [0, 'shop | orders | d1 | listed | 1'],
    [0, 'shop | orders | d1 | listed | 1'],
    [1, 'shop | mail | d1 | check failed | 2', 'shop/mail has no listed instance'],
    [1, '"order" has no listed instance; the members know shop/mail, shop/orders'],
    [1, '"" has no listed instance; the members know shop/mail, shop/orders'],
  ]);
  const { exitCode, output } = await shop.run(['services', 'order', '--json']);
  assert.deepEqual([exitCode, JSON.parse(output)], [1, { instances: [], services: [] }]);
  await shop.close();
});

slow(
  'an instance counts if the readers list it, although the command cannot reach it',
  async () => {
    const shop = await Shop.of(2);
    open(shop, 2).register(2);
    open(shop, 1).list();
    await shop.sleep(1_000);
    shop.network.dropDial = (_from, to) => to.host === shop.node(2).host;
    const { exitCode, told } = await shop.run(['services', 'orders']);
    assert.match(told.join(), /shop\/orders has 1 listed instance on members that do not answer/);
    assert.equal(exitCode, 0);
    await shop.close();
  },
);

test('services --json gives each value whole, or marks it as missing', async () => {
  const shop = await Shop.of(1);
  const texts = ['\ufeffshort', 'ü'.repeat(1_000), '7 bytes', 'and so on…', 'ü'.repeat(50_000)];
  const values = [...texts.map((text) => Buffer.from(text)), Uint8Array.of(255, 0)];
  for (const [at, value] of values.entries())
    registry(shop.node(1).db.network('shop')!, `s${at}`, bytes).register(value);
  const printed = async (): Promise<unknown[]> => {
    const { output } = await shop.run(['services', '--json']);
    const { instances } = JSON.parse(output) as { instances: Record<string, unknown>[] };
    return instances.map(({ value, valueHex, isValueMissing }) => [
      value,
      valueHex,
      isValueMissing,
    ]);
  };
  const whole = texts.map((text) => [text, undefined, false]);
  assert.deepEqual(await printed(), [...whole, [null, 'ff00', false]]);
  shop.node(1).db.drain();
  const missing = [null, undefined, true];
  assert.deepEqual(await printed(), [...whole.slice(0, 4), missing, missing]);
  await shop.close();
});

slow(
  'status and the totals say that a service fails open, or has no healthy instance',
  async () => {
    const shop = await Shop.of(3);
    let sick = 0;
    for (const number of [1, 2, 3])
      open(shop, number).register(number, { check: () => number > sick });
    await settleFully(
      shop,
      open(shop, 1).run(() => undefined),
    );
    const look = async (): Promise<unknown[]> => {
      await shop.sleep(5_000);
      const { exitCode, told } = await shop.run(['status']);
      const { empty_services: empty, failing_open_services: failingOpen } = totalsOf(shop, 1);
      return [
        exitCode,
        empty,
        failingOpen,
        ...(told.join().match(/(?<=shop\/orders: this service )[\w ]+/g) ?? []),
      ];
    };
    assert.deepEqual(await look(), [0, 0, 0]);
    sick = 2;
    assert.deepEqual(await look(), [1, 0, 1, 'fails open on d1']);
    sick = 3;
    assert.deepEqual(await look(), [1, 1, 1, 'has no healthy instance', 'fails open on d1']);
    for (const { db } of shop.dbs) db.drain();
    assert.deepEqual(await look(), [0, 1, 0, 'has no healthy instance']);
    await shop.close();
  },
);

slow('an empty service counts only for a reader that needs it, and is on its network', async () => {
  const shop = await Shop.of(1);
  const network = shop.node(1).db.network('shop')!;
  assert.throws(() => registry(network, 'orders', json(), { optional: 'yes' as never }), {
    code: 'ERR_ARGUMENT_INVALID',
  });
  const look = async (): Promise<unknown[]> => [
    totalsOf(shop, 1)['empty_services'],
    (await shop.run(['services'])).exitCode,
    (await shop.run(['status'])).told.join().includes('orders'),
  ];
  const needy = open(shop, 1);
  registry(network, 'orders', json(), { optional: true }).list();
  assert.deepEqual(await look(), [0, 0, false]);
  assert.equal((await shop.run(['services', 'orders'])).exitCode, 1);
  needy.list();
  assert.deepEqual(await look(), [1, 1, true]);
  for (let at = 0; at < 120; at += 1) open(shop, 1, `s${at}`).list();
  assert.equal(totalsOf(shop, 1)['empty_services'], 121);
  network.leave();
  assert.equal(totalsOf(shop, 1)['empty_services'], 0);
  await shop.close();
});

slow(
  'the totals of calls outlast their services, also for a call that ends after the close',
  async () => {
    const shop = await Shop.of(3);
    for (const number of [2, 3]) open(shop, number).register(number);
    await shop.sleep(1_000);
    for (const round of [1, 2]) {
      const orders = open(shop, 1);
      let tries = 0;
      await settleFully(
        shop,
        orders.run(() => assert.ok((tries += 1) > 1), { retryIf: () => true }),
      );
      const late = orders.run(() => orders.close().then(() => assert.fail('too late')));
      await assert.rejects(settleFully(shop, late), /too late/);
      assert.deepEqual(totalsOf(shop, 1), {
        empty_services: 0,
        failing_open_services: 0,
        calls_total: 2 * round,
        retries_total: round,
        failures_total: round,
        call_duration_seconds_count: 2 * round,
      });
    }
    await shop.close();
  },
);

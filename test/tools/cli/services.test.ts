import assert from 'node:assert/strict';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { bytes, json } from '../../../src/index.ts';
import { metrics } from '../../../src/tools/diagnostics/index.ts';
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
    .filter(({ name }) => name.startsWith('networkdb_registry_'))
    .flatMap(({ name, samples }) =>
      samples.map(
        ({ labels, value }) => `${name.slice(19)} ${Object.values(labels).join()} ${value}`,
      ),
    );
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
    await Promise.all([shop.kill(2), shop.kill(3)]);
    const { exitCode, output } = await shop.run(['services']);
    assert.deepEqual(
      [exitCode, rowsOf(output)],
      [1, ['shop | orders | d2 | kept | -', 'shop | orders | d3 | kept | -']],
    );
    await shop.close();
  },
);

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json, utf8 } from '../../../src/index.ts';
import { KEY } from '../../support/shop.ts';
import { operate } from './browse.ts';

/*
 * The page's tables while members join, fill up, freeze and leave, in headless Chromium. See page-in-chromium.ts.
 */

const LASTING = { lifetime: 'network' } as const;

function keysUpTo(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `key-${1_000 + at}`);
}

void test('a member that lacks entries is not read, although its name sorts first', async (t) => {
  const { click, shop, shows, type } = await operate(t, { orders: keysUpTo(600), users: ['ada'] });
  const { db } = await shop.spawnDb({
    nodeName: 'a-full',
    encryption: { keys: [KEY] },
    limits: { maxEntries: 100 },
  });
  db.on('warning', () => undefined);
  await shop.settle(db.join([shop.node(1).host]));
  await shop.settle(db.joinNetwork('shop', { waitForSync: false }));
  await shows('#verdict', /a-full has used 100 of 100/);
  await shows('.browser', /^shop\/orders (differs )?600 .* shop\/users (differs )?1 /);
  await click('.browser button', 'orders');
  await shows('.entries', /As d1 /);
  await type('.entries input', '1599');
  await shows('.entries', /As d1 .* key-1599 /);
});

void test('a table whose network has lost its last member is read from its keeper', async (t) => {
  const { click, photograph, shop, shows, type } = await operate(t, {});
  const networks = [];
  for (const number of [2, 3]) {
    const network = await shop.settle(shop.node(number).db.joinNetwork('tenant'));
    for (const key of keysUpTo(30))
      network
        .table('plans', utf8(), LASTING)
        .set(`${key}-of-${number}`, `${'x'.repeat(2_500)} end`);
    networks.push(network);
  }
  await shows('.browser', /^tenant\/plans 60 /);
  await click('.browser button', 'plans');
  for (const network of networks) {
    network.leave();
    await shop.sleep(5_000);
  }
  await shows(
    '.browser',
    /^tenant\/plans kept 60 .* not on its network\. As d\d .* key-1000-of-2 /,
  );
  await photograph('kept', 1200, 'light');
  await click('.entries .pager button', 'Next');
  await shows('.entries', /Written by key-1025-of-2 .* Page 2/);
  await type('.entries input', '29-OF-3');
  await shows('.entries tbody', /^key-1029-of-3 Whole value x{2000}… d3$/);
  await click('.entries .fold');
  await shows('.entries tbody', /x{2500} end d3$/);
});

void test('the tables and services of a frozen member stay listed', async (t) => {
  const { click, photograph, shop, shows } = await operate(t, {});
  const network = await shop.settle(shop.node(3).db.joinNetwork('reports'));
  network.table('jobs', json()).set('daily', 1);
  registry(network, 'printer', json()).register(1);
  await shows('#services tbody', /^reports\/printer healthy/);
  await shows('.browser', /reports\/jobs 1 /);
  shop.node(3).runtime.pause(90_000);
  await shows('#members', /d3 failed .* reports/);
  await shows('#services tbody', /^reports\/printer no healthy instance .* 1 failed/);
  await shows('.browser', /reports\/jobs last known 1 /);
  await shows('h1', /^reports, shop$/);
  await click('.browser button', 'jobs');
  await shows('.entries', /could not be read: no answer from d3$/);
  await photograph('frozen', 1200, 'light');
  await shop.sleep(90_000);
  await shows('.browser', /reports\/jobs 1 .* daily 1 d3$/);
  await shows('#services tbody', /^reports\/printer healthy/);
});

void test('a long value unfolds whole', async (t) => {
  const { click, photograph, shows, table } = await operate(t, { orders: ['short'] });
  table('orders').set('long', `${'word '.repeat(20_000)}end`);
  await click('.browser button', 'orders');
  await shows('.entries tbody', /^long Whole value "(word ){399}word… d2 short "secret/);
  await photograph('cut', 1200, 'light');
  await click('.entries .fold');
  await shows('.entries tbody', /^long Whole value "(word ){20000}end" d2 short/);
});

void test('a search stays while the list of tables is filtered', async (t) => {
  const { click, evaluate, shows, type } = await operate(t, { orders: keysUpTo(60), users: ['a'] });
  await click('.browser button', 'orders');
  await shows('.entries', /key-1000/);
  await type('.entries input', '1059');
  for (const filter of ['users', 'no such table']) {
    await type('#tables input', filter);
    await shows('#tables', /Choose a table|No table matches/);
    await type('#tables input', '');
    await shows('.entries tbody', /^key-1059 "secret of key-1059" d2$/);
    assert.equal(await evaluate('document.querySelector(".entries input").value'), '1059');
  }
});

void test('Previous keeps the focus on the first page', async (t) => {
  const { click, evaluate, press, shows } = await operate(t, { orders: keysUpTo(60) });
  await click('.browser button', 'orders');
  await shows('.entries', /Page 1/);
  await click('.entries .pager button', 'Next');
  await shows('.entries', /key-1059 .* Page 2/);
  await evaluate('document.querySelector(".entries .pager button").focus()');
  await press('Enter', '\r');
  await shows('.entries', /key-1000 .* Page 1/);
  assert.equal(await evaluate('document.activeElement.innerText'), 'Previous');
});

void test('a tab that was hidden for minutes is as it was left', async (t) => {
  const { click, evaluate, shop, shows, table, type } = await operate(t, { orders: keysUpTo(60) });
  await type('#tables input', 'ord');
  await click('.browser button', 'orders');
  await shows('.entries', /key-1000/);
  await type('.entries input', '1059');
  await shows('.entries tbody', /^key-1059/);
  const top = 'Math.round(document.querySelector("#tables").getBoundingClientRect().top)';
  const before = await evaluate(`tables.scrollIntoView(), ${top}`);
  await evaluate('Object.defineProperty(document, "hidden", { value: true, configurable: true })');
  await wait(1_000);
  table('orders').set('key-1059', 'changed');
  await shop.sleep(300_000);
  await evaluate(`window.errors = 0, new MutationObserver(() => (errors += document.querySelectorAll('[role=alert]').length))
    .observe(document.body, { subtree: true, childList: true }), delete document.hidden`);
  // The cluster's time stands still, so the survey does not end yet.
  await wait(3_000);
  await shows('.entries tbody', /^key-1059 "changed"/);
  await shows('.age', /^live$/);
  const inputs = '[...document.querySelectorAll("#tables input")].map((it) => it.value).join()';
  assert.equal(await evaluate(inputs), 'ord,1059');
  assert.equal(await evaluate('errors'), 0);
  assert.equal(await evaluate(top), before);
});

void test('in a partition the page names both sides, and shows the tables throughout', async (t) => {
  const { click, evaluate, photograph, shop, shows, table } = await operate(
    t,
    { orders: ['one'] },
    5,
  );
  await click('.browser button', 'orders');
  shop.split(2);
  shop.node(5).db.network('shop')!.table('orders', json(), LASTING).set('right', 1);
  table('orders').set('left', 2);
  await shows('#verdict', /SPLIT.*d3 d4 d5 \| d1 d2|SPLIT.*d1 d2 \| d3 d4 d5/);
  await shows('.states', /2 cut off 3 alive/);
  await shows('#reach', /4 of 10 paths work/);
  await shows('.browser', /^shop\/orders differs 2 .* As d3 .* one .* right 1 d5$/);
  await shows('#timeline', /fail d1 3 members/);
  await photograph('partition', 1200, 'light');
  shop.split(2, 'mend');
  await shows('#verdict', /OK, 5 members/);
  await shows('.browser', /^shop\/orders 3 .* left 2 d2 one .* right 1 d5$/);
  await shows('#reach', /10 of 10 paths work/);
  const timeline = String(await evaluate('timeline.innerText'));
  for (const name of ['d1', 'd2', 'd3', 'd4', 'd5']) {
    const kinds = [...timeline.matchAll(new RegExp(`(join|fail)\\s+${name}\\s`, 'g'))];
    assert.deepEqual(
      kinds.map(([, kind]) => kind),
      ['join', 'fail', 'join'],
      name,
    );
  }
});

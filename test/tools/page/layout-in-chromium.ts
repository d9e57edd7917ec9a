import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import { json } from '../../../src/index.ts';
import { Callers } from '../../support/callers.ts';
import { operate } from './browse.ts';

/*
 * The page with the long names that real clusters have, in headless Chromium. See page-in-chromium.ts.
 */

void test('a value keeps a readable width between a long key and a long writer', async (t) => {
  const { click, evaluate, photograph, shop, shows } = await operate(t, {});
  const { db } = await shop.add({ nodeName: 'checkout-service-7d9f8b6c5d-x2k4q' });
  const sessions = db.network('shop')!.table('sessions', json());
  const value = { user: 'ada@shop.example', roles: ['admin', 'buyer'], cart: [12, 99, 4_096] };
  sessions.set('session:3f2b8c1e-7a4d-4e9b-b6f0-5d1c9a8e2f47', value);
  await shows('.browser', /shop\/sessions/);
  await click('.browser button', 'sessions');
  await shows('.entries', /ada@shop/);
  for (const width of [375, 840, 900, 960, 1280]) {
    await photograph(`value-${width}`, width, 'light');
    const shown = await evaluate('document.querySelector(".entries td.wide").offsetWidth');
    assert.ok(Number(shown) > 250, `${String(shown)} px of ${width}`);
  }
});

void test('the header has at most two lines and all its links, and covers no section', async (t) => {
  const { call, click, evaluate, photograph, shop, shows } = await operate(t, { orders: ['a'] });
  for (const letter of 'ab') await shop.settle(shop.node(1).db.joinNetwork(letter.repeat(56)));
  void cronCoordinator(shop.node(1).db.network('shop')!).run('report', () => undefined);
  const callers = new Callers(shop);
  callers.register(shop.node(2), 'orders');
  await shop.sleep(1_000);
  callers.call(shop.node(1), 'orders', 2);
  await shows(
    'header',
    /^a{56}, b{56}, shop OK Calls Services Members Traffic Tables Tasks Timeline/,
  );
  // A backlog would add this link.
  await evaluate(
    'document.querySelector("nav").append(Object.assign(document.createElement("a"), { text: "Channels" }))',
  );
  for (const width of [375, 840, 1280]) {
    await photograph(`header-${width}`, width, 'light');
    const header = 'document.querySelector("header").offsetHeight';
    assert.ok(Number(await evaluate(header)) < 90, `at ${width}`);
    const hidden = `[...document.querySelectorAll('nav a')].filter((link) =>
      link.getBoundingClientRect().right > Math.min(innerWidth, link.parentNode.getBoundingClientRect().right + 1))`;
    assert.equal(await evaluate(`${hidden}.length`), 0, `at ${width}`);
    await click('nav a', 'Members');
    assert.equal(await evaluate(`members.getBoundingClientRect().top >= ${header}`), true);
  }
  await click('nav a', 'Tasks');
  await evaluate('document.querySelector("#tasks").remove()');
  await call('Page.reload');
  await shows('#tasks', /shop\/report/);
  assert.equal(
    await evaluate('scrollY > 0 && tasks.getBoundingClientRect().bottom < innerHeight'),
    true,
  );
  await callers.stop();
});

void test('labels show what differs and fit, and a sample says that it is one', async (t) => {
  const { evaluate, photograph, shop, shows } = await operate(t, {}, 1);
  for (let at = 1; at <= 7; at += 1)
    await shop.add({ nodeName: `w-${at}.prod.eu-west-1.internal` });
  for (const end of ['x2k4q', 'x2m9z', 'b7c1d', 'q8r5t', 'q8r5u'])
    await shop.add({ nodeName: `checkout-service-7d9f8b6c5d-${end}` });
  const callers = new Callers(shop);
  const services = [
    'PAYMENT-GATEWAY-WORLDWIDE-A',
    'PAYMENT-GATEWAY-WORLDWIDE-B',
    '注文管理サービス本番環境東京',
  ];
  for (const [at, name] of services.entries()) callers.register(shop.node(2 + at), name);
  await shop.sleep(2_000);
  for (const name of services) callers.call(shop.node(9), name, 2);
  await shows('#calls', /注文.*caller|caller.*注文/);
  await shows('#reach', /66 of 66 paths work, in a sample of 12 of 13 members/);
  await photograph('labels', 1200, 'light');
  const textsOf = async (selector: string): Promise<string[]> =>
    String(
      await evaluate(
        `[...document.querySelectorAll('${selector}')].map((it) => it.textContent).join('\\n')`,
      ),
    ).split('\n');
  const members = await textsOf('.reach text');
  assert.equal(new Set(members).size, 12);
  assert.match(members.join(' '), /x2k4q .* w-3\.prod/);
  assert.equal(new Set(await textsOf('.box text:not(.figures)')).size, 4);
  const outside = (selector: string, frame: string): Promise<unknown> =>
    evaluate(`[...document.querySelectorAll('${selector}')].filter((text) => {
      const [inner, outer] = [text, ${frame}].map((it) => it.getBoundingClientRect());
      return inner.left < outer.left || inner.right > outer.right;
    }).length`);
  assert.equal(await outside('.box text', 'text.parentNode.querySelector("rect")'), 0);
  await callers.stop();
  await photograph('labels-phone', 375, 'light');
  assert.equal(await outside('.reach text', 'text.ownerSVGElement'), 0);
});

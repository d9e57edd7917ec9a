import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import { pageOfMembers } from '../../../src/tools/page/describe.ts';
import { Page, send, targetOf } from '../../../src/tools/page/index.ts';
import { Surveyor } from '../../../src/tools/survey/index.ts';
import { Callers } from '../../support/callers.ts';
import { openPage } from '../../support/chromium.ts';
import { handsOn, operate } from './browse.ts';
import { CROWDED_ENTRIES, CROWDED_MEMBERS, CROWDED_VIEW } from './crowded-view.ts';
import { LAYOUT_FAULTS } from './layout-faults.ts';

/*
 * The page with the long names that real clusters have, in headless Chromium. See page-in-chromium.ts.
 */

/** Opens the page on the crowded view, which a test may change. */
async function crowded(t: TestContext) {
  const state = { view: CROWDED_VIEW, isKeyRefused: false };
  // It serves only the page's own files, for which it asks nobody.
  const page = new Page(new Surveyor(undefined as never, () => []), {
    label: '',
    showsValues: true,
  });
  const server = createServer((request, response) => {
    const { name, query } = targetOf(request.url!);
    const { isKeyRefused } = state;
    const members = pageOfMembers(CROWDED_MEMBERS, '', Number(query.get('from')));
    const answer = isKeyRefused
      ? { view: null, error: 'refused', isKeyRefused }
      : { view: { ...state.view, members }, error: null, isKeyRefused };
    if (!name.endsWith('.json')) send(response, page.file(name, query));
    else response.end(JSON.stringify(name === 'view.json' ? answer : CROWDED_ENTRIES));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const call = await openPage(t, `http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  const hands = handsOn(call, () => wait(100));
  const resize = async (width: number): Promise<void> => {
    const metrics = { width, height: 860, deviceScaleFactor: 1, mobile: false };
    await call('Emulation.setDeviceMetricsOverride', metrics);
    const expression = 'new Promise((done) => requestAnimationFrame(() => setTimeout(done)))';
    await call('Runtime.evaluate', { expression, awaitPromise: true });
  };
  await hands.shows('#timeline', /unlisted/);
  return { ...hands, resize, state };
}

void test('no text overlaps, is cut off or is squeezed, in any section and at any width', async (t) => {
  const { click, evaluate, photograph, resize, shows } = await crowded(t);
  await click('.browser button');
  await shows('.entries', /Whole value/);
  await evaluate('for (const it of document.querySelectorAll("details")) it.open = true');
  await click('#services .fold');
  await shows('nav', /^Calls Services Members Traffic Networks Tables Channels Tasks Timeline$/);
  const widths = Array.from({ length: 18 }, (_, at) => 1_275 - 50 * at);
  for (const width of [1_280, ...widths, 375, 896, 897, 900, 1_280]) {
    await resize(width);
    if ([375, 900, 1_280].includes(width)) await photograph(`crowded-${width}`, width, 'light');
    assert.equal(await evaluate(LAYOUT_FAULTS), '', `at ${width} px`);
    await click('nav a', 'Members');
    const bar = 'document.querySelector("header > div").getBoundingClientRect().bottom';
    assert.equal(await evaluate(`members.getBoundingClientRect().top >= ${bar}`), true, `${width}`);
    await evaluate('scrollTo(0, 0)');
  }
});

void test('the focus stays in sight and in place, and choices outlast a refused key', async (t) => {
  const { call, click, evaluate, press, resize, shows, state, type } = await crowded(t);
  await resize(375);
  const isInSight = `(({ top, bottom }) => top >= 0 && bottom <= innerHeight)(document.activeElement.getBoundingClientRect())`;
  for (const [button, text] of [
    ['last-child', /26–28/],
    ['first-of-type', /1–25/],
  ] as const) {
    await evaluate(`document.querySelector('#members .pager button:${button}').focus()`);
    await press('Enter', '\r');
    await shows('#members .pager', text);
    assert.equal(await evaluate(isInSight), true, button);
  }

  state.view = { ...CROWDED_VIEW, backlogs: [] };
  await shows('nav', /Tables Tasks/);
  await evaluate('document.querySelector("nav a[href$=tasks]").focus()');
  state.view = CROWDED_VIEW;
  await shows('nav', /Channels/);
  assert.equal(await evaluate('document.activeElement.innerText'), 'Tasks');

  await click('.browser button', 'customer');
  await shows('.entries', /Whole value/);
  await type('.entries input', 'ada');
  state.isKeyRefused = true;
  await shows('body', /^networkdb KEY REVOKED Key revoked: refused\. ?$/);
  state.isKeyRefused = false;
  await shows('.entries h3', /customer/);
  assert.equal(await evaluate('document.querySelector(".entries input").value'), 'ada');

  await click('nav a', 'Tasks');
  await evaluate('document.querySelector("#tasks").remove()');
  await call('Page.reload');
  await shows('#tasks', /missed/);
  assert.equal(await evaluate('Math.abs(tasks.getBoundingClientRect().top) < 150'), true);
});

void test("a name in Arabic stays before its figure, and an edge's figures need no pointer", async (t) => {
  const { evaluate, shows, state } = await crowded(t);
  state.view = { ...CROWDED_VIEW, notes: ['الطلبات 12'] };
  await shows('.note', /12$/);
  const leftOf = (text: string): string => `(() => {
    const range = document.createRange();
    const texts = document.createTreeWalker(document.querySelector('.note'), NodeFilter.SHOW_TEXT);
    while (texts.nextNode() && !texts.currentNode.data.includes('${text}'));
    const at = texts.currentNode.data.indexOf('${text}');
    range.setStart(texts.currentNode, at), range.setEnd(texts.currentNode, at + 1);
    return range.getBoundingClientRect().left;
  })()`;
  assert.equal(await evaluate(`${leftOf('الطلبات')} < ${leftOf('12')}`), true);
  await shows('.edges', /→ الطلبات 36\.1 calls\/s, 58\S*% succeed/);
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

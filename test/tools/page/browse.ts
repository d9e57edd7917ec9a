import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import { QueryClient } from '../../../src/cluster/index.ts';
import { json } from '../../../src/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { diagnostics } from '../../../src/tools/diagnostics/index.ts';
import { Page, send, targetOf } from '../../../src/tools/page/index.ts';
import { Surveyor } from '../../../src/tools/survey/index.ts';
import type { Call } from '../../support/chromium.ts';
import { openPage } from '../../support/chromium.ts';
import { KEY, Shop } from '../../support/shop.ts';

/** Serves the page of a cluster, and opens it. */
export async function browse(t: TestContext, shop: Shop) {
  // As `networkdb ui` does, this page asks from a machine that the split does not affect.
  const runtime = createMemoryRuntime({ network: shop.network, host: '10.9.9.9', seed: 9 });
  const client = await shop.settle(QueryClient.open({ encryption: { keys: [KEY] }, runtime }));
  const surveyor = new Surveyor(client, () => [{ host: '10.1.0.1', port: 7946 }]);
  const outside = new Page(surveyor, { label: '', showsValues: true });
  const inside = diagnostics(shop.node(1).db, { hosts: ['127.0.0.1'], authorize: () => true });
  const server = createServer((request, response) => {
    const { name, query } = targetOf(request.url!);
    if (request.url!.startsWith('/inside/')) inside(request, response);
    else send(response, outside.file(name, query));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const call = await openPage(t, `${origin}/outside/`);
  return { ...handsOn(call, () => Promise.all([wait(100), shop.sleep(500)])), client, origin };
}

/** What a test does with an open page. @param pause - lets some of the cluster's time pass */
export function handsOn(call: Call, pause: () => Promise<unknown>) {
  const evaluate = async (expression: string): Promise<unknown> =>
    (await call<{ result: { value?: unknown } }>('Runtime.evaluate', { expression })).result.value;
  /** Lets the cluster's time pass until a part of the page has the text. */
  const shows = async (selector: string, pattern: RegExp): Promise<void> => {
    let text = '';
    for (let tries = 0; tries < 400 && !pattern.test(text); tries += 1) {
      await pause();
      text = String(await evaluate(`document.querySelector('${selector}')?.innerText`)).replace(
        /\s+/g,
        ' ',
      );
    }
    assert.match(text, pattern);
  };
  const press = async (key: string, text = ''): Promise<void> => {
    const event = { key, text, windowsVirtualKeyCode: key === 'Tab' ? 9 : 13 };
    for (const motion of ['keyDown', 'keyUp'])
      await call('Input.dispatchKeyEvent', { type: motion, ...event });
  };
  const photograph = async (name: string, width: number, scheme: string): Promise<void> => {
    await call('Emulation.setEmulatedMedia', {
      features: [{ name: 'prefers-color-scheme', value: scheme }],
    });
    await call('Emulation.setDeviceMetricsOverride', {
      width,
      height: 860,
      deviceScaleFactor: 1,
      mobile: false,
    });
    assert.ok(
      await evaluate('scrollTo(0, 0), document.documentElement.scrollWidth <= innerWidth'),
      name,
    );
    const { data } = await call<{ data: string }>('Page.captureScreenshot', {
      captureBeyondViewport: true,
    });
    writeFileSync(`.scratch/page-${name}.png`, data, 'base64');
  };
  /** Clicks the first element that matches and has the text. */
  const click = async (selector: string, text = ''): Promise<void> => {
    const all = `[...document.querySelectorAll('${selector}')]`;
    const one = `${all}.find((it) => it.textContent.includes(${JSON.stringify(text)}))`;
    assert.equal(await evaluate(`${one}.click(), true`), true, `${selector} with ${text}`);
  };
  /** Replaces the text of an input, as a person does. */
  const type = async (selector: string, text: string): Promise<void> => {
    await evaluate(`document.querySelector('${selector}').focus()`);
    await evaluate('document.activeElement.select(), document.execCommand("delete")');
    if (text !== '') await call('Input.insertText', { text });
  };

  return { call, click, evaluate, photograph, press, shows, type };
}

/** Opens the page of a cluster whose member d2 has written these tables. */
export async function operate(t: TestContext, tables: Record<string, readonly string[]>, size = 3) {
  const shop = await Shop.of(size);
  const table = (name: string) =>
    shop.node(2).db.network('shop')!.table(name, json(), { lifetime: 'network' });
  for (const [name, keys] of Object.entries(tables))
    for (const key of keys) table(name).set(key, `secret of ${key}`);
  await shop.sleep(3_000);
  const page = await browse(t, shop);
  t.after(async () => {
    await shop.settle(page.client.close());
    await shop.close();
  });
  await page.shows('#verdict', /OK/);
  return { ...page, shop, table };
}

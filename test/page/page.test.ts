import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { DiagnosticsHandler } from '../../src/diagnostics/index.ts';
import { diagnostics } from '../../src/diagnostics/index.ts';
import { json } from '../../src/index.ts';
import { pageOfMembers } from '../../src/page/describe.ts';
import type { EntriesAnswer, View, ViewAnswer, ViewMember } from '../../src/page/view.ts';
import { settleFully } from '../support/command.ts';
import { Shop } from '../support/shop.ts';
import { slow } from '../support/slow.ts';

/*
 * Tests the data of the page. `page-in-chromium.ts` tests what a browser makes of it.
 */

function get(shop: Shop, handler: DiagnosticsHandler, url: string): Promise<string> {
  const request = {
    method: 'GET',
    url,
    headers: { host: 'localhost' },
    socket: { remoteAddress: '::1' },
  };
  return settleFully(
    shop,
    new Promise((end) => handler(request, { writeHead: () => undefined, end })),
  );
}

async function viewOf(shop: Shop, handler: DiagnosticsHandler): Promise<View> {
  await get(shop, handler, '/view.json');
  await shop.sleep(12_000);
  return (JSON.parse(await get(shop, handler, '/view.json')) as ViewAnswer).view!;
}

test('keys and values stay hidden unless asked for, also in findings', async () => {
  const shop = await Shop.of(2);
  await shop.add({ limits: { maxValueBytes: 5 } });
  shop.flags(1).set('secret-key', 'secret-value');
  await shop.sleep(2_000);
  const closed = diagnostics(shop.node(1).db);
  const view = await viewOf(shop, closed);
  assert.equal(view.findings[0]?.problem, 'shop/flags: 1 key differs; behind: d3');
  const entries = `/entries.json?${view.tables[0]!.query}`;
  assert.doesNotMatch(JSON.stringify(view) + (await get(shop, closed, entries)), /secret/);
  const open = diagnostics(shop.node(1).db, { showValues: true });
  await viewOf(shop, open);
  assert.match(await get(shop, open, entries), /secret-key.*secret-value/);
  await shop.close();
});

slow(
  'entries come in pages, from a member on their network, with invisible characters spelled out',
  async () => {
    const shop = await Shop.of(2);
    const other = await shop.settle(shop.node(2).db.joinNetwork('other'));
    const table = other.table('a&b\u202e', json());
    for (let at = 1_000; at < 2_200; at += 1)
      table.set(`\u202e${at}`, 'x'.repeat(at === 2_199 ? 5_000 : 1));
    const handler = diagnostics(shop.node(1).db, { showValues: true });
    const [listed] = (await viewOf(shop, handler)).tables;
    assert.equal(listed?.table, 'a&b\\u{202e}');
    const read = async (more: string) =>
      JSON.parse(
        await get(shop, handler, `/entries.json?${listed.query}&${more}`),
      ) as EntriesAnswer;
    const first = await read('');
    assert.deepEqual([first.member, first.entries.length], ['d2', 50]);
    assert.equal((await read(first.next!)).entries[0]?.key, '\\u{202e}1050');
    const { entries, next } = await read('search=2199');
    assert.deepEqual([entries.length, entries[0]?.isCut, next], [1, true, null]);
    await shop.close();
  },
);

test('viewers share one survey, and a page that nobody opens asks nothing', async () => {
  const shop = await Shop.of(2);
  const handler = diagnostics(shop.node(1).db);
  const asked = (): number =>
    shop.node(2).db.stats().membership.counters['questions.answered'] ?? 0;
  await shop.sleep(10_000);
  assert.equal(asked(), 0);
  for (let viewer = 0; viewer < 20; viewer += 1) await get(shop, handler, '/view.json');
  await shop.sleep(30_000);
  // Status, paths and events.
  assert.equal(asked(), 3);
  await shop.close();
});

test('a long member list is filtered and cut into pages', () => {
  const members = Array.from({ length: 2_000 }, (_, at) => {
    return { name: `m${at}`, tags: [`zone=${at % 2 === 0 ? 'A' : 'B'}`] } as unknown as ViewMember;
  });
  const { total, from, rows } = pageOfMembers(members, ' zone=b', 975);
  assert.deepEqual([total, from, rows.length, rows.at(-1)?.name], [1_000, 975, 25, 'm1999']);
  for (const start of [-1, NaN, 5_000]) assert.equal(pageOfMembers(members, '', start).from, 0);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type {
  DiagnosticsHandler,
  DiagnosticsOptions,
} from '../../../src/tools/diagnostics/index.ts';
import { diagnostics } from '../../../src/tools/diagnostics/index.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import type { NetworkDB } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { GossipError } from '../../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import { pageOfMembers } from '../../../src/tools/page/describe.ts';
import type { EntriesAnswer, View, ViewAnswer, ViewMember } from '../../../src/tools/page/view.ts';
import { settleFully } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { fullOnly, slow } from '../../support/slow.ts';

/*
 * Tests the data of the page. `page-in-chromium.ts` tests what a browser makes of it.
 */

function pageOf(db: NetworkDB, options: DiagnosticsOptions = {}): DiagnosticsHandler {
  return diagnostics(db, { authorize: () => true, ...options });
}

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

// @shows diagnostics-3
slow('keys and values stay hidden unless asked for, also in findings', async () => {
  const shop = await Shop.of(2);
  await shop.add({ limits: { maxValueBytes: 5 } });
  shop.flags(1).set('secret-key', 'secret-value');
  await shop.run(['set', 'shop', 'flags', 'secret-too', '1']);
  await shop.sleep(2_000);
  const closed = pageOf(shop.node(1).db);
  const view = await viewOf(shop, closed);
  assert.equal(view.findings[0]?.problem, 'shop/flags: 1 key differs; behind: d3');
  assert.ok(view.events.some(({ text }) => text === 'a command created 1 key in shop/flags'));
  const entries = `/entries.json?${view.tables[0]!.query}`;
  assert.doesNotMatch(JSON.stringify(view) + (await get(shop, closed, entries)), /secret/);
  const open = pageOf(shop.node(1).db, { showValues: true });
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
    const handler = pageOf(shop.node(1).db, { showValues: true });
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
    assert.deepEqual([entries.length, entries[0]?.value.length, next], [1, 2_000, null]);
    assert.equal((await read(entries[0]!.whole!)).entries[0]?.value.length, 5_002);
    await shop.close();
  },
);

slow(
  'a table whose network has lost its last member is listed, and read from a keeper',
  async () => {
    const shop = await Shop.of(3);
    const networks = [];
    for (const { db } of shop.dbs.slice(1)) {
      const network = await shop.settle(db.joinNetwork('tenant'));
      network.table('plans', json(), { lifetime: 'network' }).set(db.name, 1);
      networks.push(network);
    }
    for (const network of networks) {
      await shop.sleep(3_000);
      network.leave();
    }
    await shop.sleep(3_000);
    const handler = pageOf(shop.node(1).db, { showValues: true });
    const [listed] = (await viewOf(shop, handler)).tables;
    assert.deepEqual([listed?.table, listed?.entries, listed?.standing], ['plans', 2, 'kept']);
    const answer = await get(shop, handler, `/entries.json?${listed!.query}`);
    const keys = (JSON.parse(answer) as EntriesAnswer).entries.map(({ key }) => key);
    assert.deepEqual(keys, ['d2', 'd3']);
    await shop.close();
  },
);

slow('viewers share one survey, and a page that nobody opens asks nothing', async () => {
  const shop = await Shop.of(2);
  const handler = pageOf(shop.node(1).db);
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
    return {
      name: `m${at}`,
      tags: [`zone=${at % 2 === 0 ? 'A' : 'B'}`],
      kept: [],
    } as unknown as ViewMember;
  });
  const { total, from, rows } = pageOfMembers(members, ' zone=b', 975);
  assert.deepEqual([total, from, rows.length, rows.at(-1)?.name], [1_000, 975, 25, 'm1999']);
  for (const start of [-1, NaN, 5_000]) assert.equal(pageOfMembers(members, '', start).from, 0);
});

/** A cluster of four whose last member has just stalled, and the page of the first. */
async function withStallingMember(): Promise<{ shop: Shop; handler: DiagnosticsHandler }> {
  const shop = await Shop.of(4);
  shop.node(4).runtime.pause(2_500);
  await shop.sleep(4_000);
  return { shop, handler: pageOf(shop.node(1).db) };
}

slow(
  'from one side of a split, the page names both sides and what it last knew of the other',
  async () => {
    const { shop, handler } = await withStallingMember();
    const [first] = (await viewOf(shop, handler)).members.rows;
    assert.deepEqual([first?.name, first?.state, first?.remark], ['d4', 'unwell', 'stalls']);
    await shop.sleep(5_000);
    shop.split(2);
    await shop.sleep(300_000);
    const { summary, findings, lastKnown, notes, states } = await viewOf(shop, handler);
    assert.equal(summary, 'CUT OFF from 2 of 4 members for 4 min');
    assert.match(
      findings.map(({ problem }) => problem).join('\n'),
      /^d1 d2 \| d3 d4 +the second group .* the cluster is split, unless.*$/,
    );
    assert.match(lastKnown[0]!.problem, /loop of d4 stalls/);
    assert.ok(lastKnown[0]!.ageMs > 300_000);
    assert.match(notes.join(), /d3, d4: out of reach/);
    assert.deepEqual(states[0], { state: 'unreachable', count: 2 });
    shop.split(2, 'mend');
    await shop.sleep(100_000);
    const cured = await viewOf(shop, handler);
    assert.deepEqual([cured.verdict, cured.lastKnown, cured.notes], ['OK', [], []]);
    await shop.close();
  },
);

slow('a member that only others reach is checked through them', async () => {
  const { shop, handler } = await withStallingMember();
  shop.network.cut(shop.node(1).host, shop.node(4).host);
  await viewOf(shop, handler);
  const problems = (await viewOf(shop, handler)).findings.map(({ problem }) => problem).join('\n');
  assert.match(problems, /d4 .* was checked through d[23][^]*loop of d4 stalls/);
  await shop.close();
});

slow(
  'members that crash together are no split, and members that are replaced in one are not forgotten',
  async () => {
    const shop = await Shop.of(5);
    const handler = pageOf(shop.node(1).db);
    for (const number of [4, 5]) await shop.kill(number);
    await shop.sleep(60_000);
    assert.equal((await viewOf(shop, handler)).summary, 'DEGRADED, 3 members, 2 problems');
    for (const name of ['d4', 'd5']) await shop.run(['forget', name]);
    shop.node(3).runtime.pause(200_000);
    await shop.sleep(70_000);
    await shop.add();
    await shop.sleep(70_000);
    assert.match((await viewOf(shop, handler)).notes.join(), /d3: replaced .* may still run/);
    await shop.sleep(100_000);
    await shop.close();
  },
);

slow('members that may not be asked make the verdict unknown', async () => {
  const shop = new Shop();
  await shop.spawnDb();
  for (let at = 0; at < 2; at += 1) await shop.settle((await shop.spawnDb()).db.join(['10.1.0.1']));
  await shop.sleep(600_000);
  const { summary } = await viewOf(shop, pageOf(shop.node(1).db));
  assert.equal(summary, 'UNKNOWN, 3 members, 2 not checked');
  await shop.close();
});

test('the page names a revoked key that a read-only file still lists', async () => {
  const [shop, files, host, next] = [new Shop(), new MemoryFiles(), '10.0.7.7', '08'.repeat(32)];
  files.set('/keys', KEY);
  const runtime = createMemoryRuntime({ network: shop.network, host, seed: 9, files });
  runtime.files.write = (_path, _text, done) => done(new GossipError('ERR_FILE', 'EROFS', {}));
  const { db } = await shop.add({ bindAddress: host, runtime, encryption: { keyFile: '/keys' } });
  db.keyring.replaceKeys([next], next);
  const { notes } = await viewOf(shop, pageOf(db));
  assert.match(notes.join(), /file of d1 still lists the revoked key/);
});

fullOnly(
  'the page lists the tables of every service, and counts those beyond its limit',
  async () => {
    const shop = await Shop.of(18);
    for (const { db } of shop.dbs)
      (await shop.settle(db.joinNetwork(`of-${db.name}`))).table('t', json()).set('k', 1);
    const handler = pageOf(shop.node(1).db);
    const { tables, omittedTables } = await viewOf(shop, handler);
    assert.deepEqual([tables.length, omittedTables], [18, 0]);
    for (let at = 0; at < 1_000; at += 1)
      shop.node(1).db.network('of-d1')!.table(`t${at}`, json()).set('k', 1);
    const full = await viewOf(shop, handler);
    assert.deepEqual([full.tables.length, full.omittedTables], [1_000, 18]);
    await shop.close();
  },
);

slow(
  'the page lists the instances that are left out first, and their values only if asked',
  async () => {
    const shop = await Shop.of(2);
    for (const { db } of shop.dbs)
      registry(db.network('shop')!, 'orders', json()).register('secret', {
        check: () => db.name === 'd1',
      });
    const view = await viewOf(shop, pageOf(shop.node(1).db));
    assert.deepEqual(
      view.services[0]?.instances.map(({ member, state, isFaulty }) => [member, state, isFaulty]),
      [
        ['d2', 'check failed', true],
        ['d1', 'listed', false],
      ],
    );
    assert.doesNotMatch(JSON.stringify(view), /secret/);
    const open = await viewOf(shop, pageOf(shop.node(1).db, { showValues: true }));
    assert.equal(open.services[0]?.instances[0]?.value, '"secret"');
    await shop.close();
  },
);

slow('beyond its limit, the page leaves out only services that are not in trouble', async () => {
  const shop = await Shop.of(1);
  const network = shop.node(1).db.network('shop')!;
  for (let at = 0; at < 1_001; at += 1)
    registry(network, `s${at}`, json(), { optional: true }).list();
  registry(network, 'zebra', json()).list();
  const { services, omittedServices } = await viewOf(shop, pageOf(shop.node(1).db));
  assert.deepEqual(
    [services[0]?.name, services[1]?.state, services.length, omittedServices],
    ['shop/zebra', 'empty', 1_000, 2],
  );
  await shop.close();
});

// What the tools cost and say in a cluster that is too large to test all pairs, or to list all findings.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { Page } from '../../../src/tools/page/index.ts';
import type { View, ViewAnswer } from '../../../src/tools/page/view.ts';
import type { Diagnosis, Finding } from '../../../src/tools/survey/index.ts';
import { countFindings, Surveyor } from '../../../src/tools/survey/index.ts';
import { grouped } from '../../../src/tools/survey/verdict/grouping.ts';
import type { CommandResult } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow, smallOr } from '../../support/slow.ts';

const SIZE = smallOr(60, 120);
/** `status` dials each member three times, and one in sixteen once more, to have it probe others. */
const STATUS_DIALS = 3 * SIZE + Math.ceil(SIZE / 16) + 16;
let shared: Promise<Shop> | undefined;

/** One cluster serves all tests, because it takes seconds to start. Each member offers a service and reads it. */
function largeShop(): Promise<Shop> {
  const start = async (): Promise<Shop> => {
    const shop = new Shop();
    for (const { db } of await shop.spawnJoinedDbs(SIZE, { encryption: { keys: [KEY] } })) {
      const api = registry(await shop.settle(db.joinNetwork('shop')), 'api', json());
      api.register(1);
      api.list();
    }
    shop.flags(1).set('checkout', true);
    await shop.sleep(10_000);
    return shop;
  };
  return (shared ??= start());
}

/** Runs a command with every member as a seed, as a DNS name gives them, and counts all connections meanwhile. */
async function run(shop: Shop, words: string): Promise<CommandResult & { dials: number }> {
  let dials = 0;
  shop.network.onStream = () => (dials += 1);
  const seeds = shop.dbs.map(({ host }) => host).join();
  const result = await shop.run([...words.split(' '), '--seed', seeds]);
  return { ...result, dials };
}

function pageOf(shop: Shop): Page {
  const { queries, localMember } = shop.node(1).db;
  return new Page(new Surveyor(queries, () => [localMember]), { label: '', showsValues: false });
}

/** Opens the page of d1 until it has surveyed the cluster once. */
async function viewOf(shop: Shop): Promise<View> {
  const page = pageOf(shop);
  for (;;) {
    const { body } = await page.file('view.json', new URLSearchParams());
    const { view, error } = JSON.parse(body) as ViewAnswer;
    assert.equal(error, null);
    if (view !== null) return view;
    await shop.sleep(200);
  }
}

slow('a command opens a few connections for each member, or a few in all', async () => {
  const shop = await largeShop();
  const limits = {
    status: STATUS_DIALS,
    doctor: 4 * SIZE + 20,
    services: 2 * SIZE + 20,
    members: 2 * SIZE + 20,
    tables: 2 * SIZE + 20,
    'get shop flags': 30,
  };
  for (const [words, most] of Object.entries(limits)) {
    const { dials, exitCode, output } = await run(shop, words);
    assert.equal(exitCode, 0, output);
    assert.ok(dials <= most, `${words}: ${dials} connections among ${SIZE} members`);
  }
});

slow('an open page opens at most about a hundred connections a second', async () => {
  const shop = await largeShop();
  const page = pageOf(shop);
  let dials = 0;
  shop.network.onStream = () => (dials += 1);
  for (let seconds = 0; seconds < 10; seconds += 1) {
    await page.file('view.json', new URLSearchParams());
    await shop.sleep(1_000);
  }
  assert.ok(dials > 2 * SIZE && dials <= 1_250, `${dials} connections in 10 s`);
});

slow('a slow first seed does not make a command dial all others', async () => {
  const shop = await largeShop();
  shop.node(1).runtime.pause(400);
  const { dials, exitCode } = await run(shop, 'get shop flags');
  assert.equal(exitCode, 0);
  assert.ok(dials <= 45, `${dials} connections`);
});

slow('the last of many seeds is found if it has a cluster of its own', async () => {
  const shop = await largeShop();
  await shop.spawnDb({ encryption: { keys: [KEY] } });
  const { output } = await run(shop, 'status');
  await shop.settle(shop.dbs.pop()!.db.close());
  assert.match(
    output,
    new RegExp(
      `^shop: SPLIT, .*\\n  ${SIZE} members \\| d${SIZE + 1}    they do not know each other`,
    ),
  );
});

slow('a sample of the paths tells the fault of a member from that of its partner', async () => {
  const shop = await largeShop();
  // d1 probes others. The next three names are only probed.
  for (const sick of [1, 10, 11, 12].map((at) => shop.node(at))) {
    const others = shop.dbs.filter((one) => one !== sick);
    for (const { host } of others) shop.network.cut(sick.host, host, 'both', 'packets');
    const { output, told } = await run(shop, 'status --json');
    shop.network.heal();
    const paths = (JSON.parse(output) as Diagnosis).findings.filter(({ code }) => code === 'path');
    assert.deepEqual(
      paths.map(({ problem }) => problem),
      [`TCP works but UDP is blocked between ${sick.db.localMember.name} and all others`],
      told.join(),
    );
  }
});

slow('a path that the sample lacks is tested once a member has warned of it', async () => {
  const shop = await largeShop();
  const sick = shop.node(13);
  const probers = new Set<string>();
  shop.network.onStream = (from, to) => {
    if (to.host === sick.host) probers.add(from.host);
  };
  await shop.run(['status']);
  const others = shop.dbs.filter((one) => one !== sick && !probers.has(one.host));
  const warnings: string[] = [];
  for (const { db, host } of others) {
    shop.network.cut(sick.host, host, 'both', 'packets');
    db.on('warning', ({ message }) => warnings.push(message));
  }
  assert.ok(shop.runUntil(() => warnings.some((text) => text.startsWith('d13 at')), 120_000));
  const { output, told } = await run(shop, 'status');
  shop.network.heal();
  assert.match(told.join(), /only a sample of their paths/);
  assert.match(output, /\n {2}TCP works but UDP is blocked between (d13 and|.* and d13\n)/);
});

slow('a stall of all members is counted in full, and printed once', async () => {
  const shop = await largeShop();
  for (const { runtime } of shop.dbs)
    runtime.pause(runtime === shop.node(7).runtime ? 4_000 : 3_000);
  await shop.sleep(8_000);
  const line = `${SIZE} members stall \\(d1, d10, d1\\d+ and ${SIZE - 3} more\\); for example, the event loop of d7 stalls: .*`;
  const status = await run(shop, 'status');
  assert.match(
    status.output,
    new RegExp(`^shop: DEGRADED, ${SIZE} members, ${SIZE} problems\\n  ${line}\\n$`),
  );
  assert.equal(status.exitCode, 1);
  assert.ok(status.dials <= STATUS_DIALS, `${status.dials} connections`);
  assert.match(
    (await run(shop, 'doctor')).output,
    new RegExp(`^- ${line}\\n  fix: .*\\n.*: ${SIZE} found\\n$`),
  );

  const report = JSON.parse((await run(shop, 'status --json')).output) as Diagnosis;
  assert.deepEqual(Object.keys(report.findings[0]!), ['code', 'member', 'problem', 'fix']);
  assert.match(report.findings[20]!.problem, new RegExp(`^${SIZE - 20} more like this`));
  assert.deepEqual(
    report.grouped.findings.map(({ count, members }) => [count, members.length]),
    [[SIZE, SIZE]],
  );

  const view = await viewOf(shop);
  assert.deepEqual(view.states, [{ state: 'unwell', count: SIZE }]);
  assert.match(
    view.grouped.findings.map(({ problem }) => problem).join('\n'),
    new RegExp(`^${line}$`),
  );
});

slow('members that do not answer are all counted', async () => {
  const shop = await largeShop();
  for (const { host } of shop.dbs.slice(-25)) shop.network.cut('10.9.9.9', host);
  const { output } = await shop.run(['status', '--json'], { host: '10.9.9.9' });
  const groups = (JSON.parse(output) as Diagnosis).grouped.findings;
  assert.equal(countFindings(groups.filter(({ code }) => code === 'unanswered')), 25);
});

slow(
  'a setting is confirmed while a tenth of the members stop, the writer among them',
  async () => {
    const shop = await largeShop();
    const leavers = shop.dbs.filter((_, at) => at % 10 === 0);
    const stops: Promise<void>[] = [];
    let dials = 0;
    shop.network.onStream = () => {
      if ((dials += 1) !== SIZE + 20) return;
      // The survey is over by now. The command's next answers from d1 come only after the stops.
      shop.network.clog('10.9.8.8', shop.node(1).host, 4_000);
      shop.clock.schedule(0, () => stops.push(...leavers.map(({ db }) => db.stop())));
    };
    const args = ['set', 'shop', 'flags', 'new', '1', '--seed', shop.node(2).host];
    const { exitCode, output } = await shop.run(args, { host: '10.9.8.8' });
    const stayers = SIZE - leavers.length;
    assert.deepEqual([exitCode, stops.length], [0, leavers.length], output);
    const holders = shop.dbs.filter(
      (one, at) => !leavers.includes(one) && shop.flags(at + 1).has('new'),
    );
    assert.equal(holders.length, stayers);
  },
);

test('findings are merged only if more than ten members share them, and none goes uncounted', () => {
  const findings = (count: number, what: (at: number) => string): Finding[] =>
    Array.from({ length: count }, (_, at) => ({
      code: 'limit',
      problem: `m${at} ${what(at)}`,
      fix: '',
      shared: { members: [`m${at}`], what: what(at), severity: Number(at === 4) },
    }));
  assert.equal(grouped(findings(10, () => 'fail')).length, 10);
  assert.deepEqual(
    grouped(findings(12, (at) => (at === 1 ? 'hangs' : 'fail'))).map(({ problem }) => problem),
    ['11 members fail (m0, m2, m3 and 8 more); for example, m4 fail', 'm1 hangs'],
  );
  const distinct = grouped(findings(50, (at) => `fails in way ${at}`));
  assert.equal(distinct.at(-1)?.problem, '30 more like this: m20 fails in way 20');
  assert.deepEqual(
    [distinct.length, countFindings(distinct), distinct.flatMap(({ members }) => members).length],
    [21, 50, 50],
  );
});

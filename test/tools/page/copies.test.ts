// What the page and the commands say of a network's copies, above all of those that are out of reach.
import assert from 'node:assert/strict';

import { QueryClient } from '../../../src/cluster/index.ts';
import type { NetworkDBOptions } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { Page } from '../../../src/tools/page/index.ts';
import type { View, ViewAnswer } from '../../../src/tools/page/view.ts';
import { Surveyor } from '../../../src/tools/survey/index.ts';
import type { ClusterNode } from '../../../testkit/cluster.ts';
import { runCommand, settleFully } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/** A cluster, and the page of an operator on another machine. */
async function watched(size: number, options: NetworkDBOptions = {}) {
  const shop = await Shop.of(size, options);
  for (const { db } of shop.dbs) db.on('warning', () => undefined);
  const runtime = createMemoryRuntime({ network: shop.network, host: '10.9.9.9', seed: 9 });
  const client = await shop.settle(QueryClient.open({ encryption: { keys: [KEY] }, runtime }));
  const surveyor = new Surveyor(client, () => [{ host: shop.node(1).host, port: 7946 }]);
  const page = new Page(surveyor, { label: '', showsValues: true });
  const get = async (name: string, query = ''): Promise<string> =>
    (await settleFully(shop, Promise.resolve(page.file(name, new URLSearchParams(query))))).body;
  const view = async (query = ''): Promise<View> => {
    // The first look may find a survey under way.
    for (let looks = 0; looks < 2; looks += 1) {
      await get('view.json');
      await shop.sleep(8_000);
    }
    return (JSON.parse(await get('view.json', query)) as ViewAnswer).view!;
  };
  const join = (number: number, name: string) =>
    settleFully(shop, shop.node(number).db.joinNetwork(name, { waitForSync: false }));
  /** Writes an entry, and leaves. */
  const visit = async (number: number, name: string): Promise<void> => {
    const network = await join(number, name);
    await settleFully(shop, network.ready());
    network.table('plans', json(), { lifetime: 'network' }).set('plan', 'gold');
    await settleFully(shop, network.flush());
    network.leave();
    await shop.sleep(2_000);
  };
  return { get, join, shop, view, visit };
}

function holdersOf({ networks }: View, name: string): string[] {
  const { copies } = networks.find(({ network }) => network === name)!;
  return copies.map(({ member, role }) => `${role} ${member}`);
}

slow(
  'a network whose keepers are frozen is never empty, also beside a member that waits',
  async () => {
    const { get, join, shop, view, visit } = await watched(4);
    await visit(2, 'acme');
    assert.deepEqual(holdersOf(await view(), 'acme'), ['keeper d2', 'keeper d3']);
    for (const number of [2, 3]) shop.node(number).runtime.pause(400_000);
    const check = async (waiting: readonly string[]): Promise<void> => {
      const shown = await view();
      assert.deepEqual(
        shown.tables.map(({ table, entries, standing }) => [table, entries, standing]),
        [['plans', 1, 'unknown']],
      );
      assert.deepEqual(holdersOf(shown, 'acme'), ['silent d2', 'silent d3', ...waiting]);
      const found = await get('entries.json', 'network=acme&table=plans&search=plan');
      assert.equal(found, 'no answer from d2, d3\n');
    };
    await check([]);
    await shop.sleep(30_000);
    await check([]);
    const before = await shop.run(['tables']);
    await join(4, 'acme');
    await check(['joining d4']);

    for (const { output, exitCode } of [before, await shop.run(['tables'])]) {
      assert.match(output, /^acme +- +unknown +\d +- +- +d2 \(silent\) on \S+, d3 \(silent\) on /m);
      assert.equal(exitCode, 1);
    }
    const doctor = (await shop.run(['doctor'])).output.replaceAll(/\s+/g, ' ');
    assert.match(doctor, /entries of acme are out of reach, not gone: no answer from d2, d3/);
    assert.match(doctor, /networkdb forget for each of (d2, d3|d3, d2)/);
    const { told } = await shop.run(['get', 'acme', 'plans', 'plan']);
    assert.match(told.at(-1)!, /it is unknown whether there is any key "plan"/);
    for (const words of [['acme'], []]) {
      const backup = await shop.run(['export', ...words]);
      assert.match(backup.told.at(-1)!, /acme: the failed member d[23] may have newer entries/);
    }
    const { members } = JSON.parse((await shop.run(['members', '--json'])).output) as {
      members: { missingEntries: number | null }[];
    };
    assert.equal(members[3]!.missingEntries, null);

    await shop.sleep(500_000);
    const { verdict, tables } = await view();
    assert.deepEqual([verdict, tables[0]?.entries, tables[0]?.standing], ['OK', 1, 'joined']);
  },
);

slow(
  'holders that a revocation has shut out are out of reach, and the advice saves the entries',
  async () => {
    const { join, shop } = await watched(5);
    const plansOf = async (number: number) =>
      (await join(number, 'acme')).table('plans', json(), { lifetime: 'network' });
    (await plansOf(1)).set('plan', 'gold');
    const { holders } = await settleFully(shop, shop.node(1).db.network('acme')!.flush());
    const [away, rest] = [true, false].map((isAway) =>
      shop.dbs.filter(({ db }) => ['d1', ...holders].includes(db.name) === isAway),
    ) as [ClusterNode[], [ClusterNode]];
    await shop.sleep(3_000);
    for (const { runtime } of away) runtime.pause(40_000);
    await shop.sleep(30_000);
    const key = '09'.repeat(32);
    await settleFully(shop, rest[0].db.rotateKey({ revoke: true, key }));
    await shop.sleep(60_000);
    const { output: input } = await shop.run(['export', 'acme']);
    const run = (...args: string[]) =>
      runCommand(shop, [...args, '--seed', rest[0].host, '--key-file', '-'], { input, piped: key });
    assert.match((await run('tables')).output, /^acme .* d1 \(silent\) on \S+, d\d \(silent\)/m);
    assert.match((await run('export', 'acme')).told.at(-1)!, /acme: the failed member .* back/);
    assert.match(
      (await run('doctor')).output.replaceAll(/\s+/g, ' '),
      /entries of acme are out of reach.*run networkdb export NETWORK with that key/,
    );

    for (const { db } of away) await settleFully(shop, db.stop());
    const plans = await plansOf(shop.dbs.indexOf(rest[0]) + 1);
    await shop.sleep(10_000);
    assert.equal((await run('import', 'backup')).exitCode, 0);
    assert.equal(plans.get('plan'), 'gold');
  },
);

slow('a member that waits on two networks shows both waits', async () => {
  const { join, shop, view, visit } = await watched(6);
  await visit(2, 'acme');
  await visit(4, 'initech');
  for (const number of [2, 3, 4, 5]) shop.node(number).runtime.pause(400_000);
  await shop.sleep(60_000);
  for (const name of ['acme', 'initech']) await join(6, name);
  await shop.sleep(15_000);
  const { findings, members } = await view();
  const waits = findings.filter(({ code }) => code === 'joining').map(({ problem }) => problem);
  assert.match(
    waits.join('\n'),
    /joining acme .*\(d[23], d[23]\).*\n.*joining initech .*\(d[45], d[45]\)/,
  );
  assert.equal(members.rows.find(({ name }) => name === 'd6')!.lagMs, null);
  assert.match(
    members.rows.find(({ name }) => name === 'd6')!.remark,
    /acme, for .*; initech, for/,
  );
});

slow('each of many idle networks names its keepers and their machines', async () => {
  const { shop, view, visit } = await watched(4);
  for (let at = 10; at < 23; at += 1) await visit(2, `tenant-${at}`);
  const shown = await view('filter=tenant-22');
  assert.equal(shown.networks.length, 14);
  assert.deepEqual(holdersOf(shown, 'tenant-22'), ['keeper d2', 'keeper d3']);
  const { copies, machines } = shown.networks.at(-1)!;
  assert.deepEqual(
    [machines, shown.members.rows.map(({ name, machine }) => [name, machine])],
    [2, copies.map(({ member, machine }) => [member, machine])],
  );
  const piped = await shop.run(['tables']);
  assert.match(piped.output, /^tenant-22 .* d2 \(keeper\) on \S+, d3 \(keeper\) on \S+$/m);
  const narrow = await shop.run(['tables'], { columns: 80 });
  assert.match(narrow.output, /^tenant-22: d2 \(keeper\) on \S+, d3 \(keeper\) on \S+$/m);
});

slow('a single copy is one problem, which its advice cures at once', async () => {
  const { join, shop, view, visit } = await watched(3, { limits: { maxKeptBytes: 0 } });
  await visit(1, 'acme');
  await shop.sleep(130_000);
  const { findings } = await view();
  assert.deepEqual(
    findings.map(({ code }) => code),
    ['copies'],
  );
  assert.match(findings[0]!.fix, /^keep the network joined on two machines/);
  await join(2, 'acme');
  await shop.sleep(130_000);
  const moved = await view();
  assert.deepEqual([moved.findings.length, moved.cured], [1, []]);
  await join(3, 'acme');
  await shop.sleep(3_000);
  const { verdict, cured } = await view();
  assert.deepEqual([verdict, cured.map(({ code }) => code)], ['OK', ['WARN_ONE_COPY']]);
});

slow('the warning of a limit is part of its finding, and ends with it', async () => {
  const { shop, view } = await watched(1);
  (await shop.add({ limits: { maxEntries: 10 } })).db.on('warning', () => undefined);
  const table = shop.node(1).db.network('shop')!.table('jobs', json());
  for (let at = 0; at < 12; at += 1) table.set(`${at}`, 1);
  assert.deepEqual(
    (await view()).findings.map(({ code }) => code),
    ['tables', 'limit'],
  );
  for (let at = 0; at < 12; at += 1) table.delete(`${at}`);
  const { verdict, cured } = await view();
  assert.deepEqual([verdict, cured[0]?.code], ['OK', 'WARN_LIMIT']);
});

slow('the warnings of a blocked path are part of its finding, and end with it', async () => {
  const { shop } = await watched(2);
  const codes = async (): Promise<string[][]> => {
    const { output } = await shop.run(['status', '--json']);
    const { findings, cured } = JSON.parse(output) as Pick<View, 'findings' | 'cured'>;
    return [findings, cured].map((some) => [...new Set(some.map(({ code }) => code))]);
  };
  const hosts = shop.dbs.map(({ host }) => host);
  shop.network.dropDial = (from) => hosts.includes(from);
  for (let second = 0; second < 70; second += 1) {
    shop.flags(1).set('large', String(second).repeat(5_000));
    await shop.sleep(1_000);
  }
  assert.deepEqual((await codes())[0], ['path', 'tables']);
  shop.network.dropDial = () => false;
  await shop.sleep(60_000);
  const [open, cured] = await codes();
  assert.deepEqual([open, cured], [[], ['WARN_NO_LINK']]);
});

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import session from 'express-session';
import { promisify } from 'node:util';

import { sessionStore } from '../../../src/drivers/express-session/index.ts';
import { bytes, json } from '../../../src/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { readExport, runCommand } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { fullOnly, slow } from '../../support/slow.ts';

/*
 * Tests `networkdb set`, `delete`, `export` and `import` against simulated clusters.
 */

const SAMPLE = readFileSync('test/golden/export-1.jsonl', 'utf8');
const lasting = { lifetime: 'network' } as const;
const fileOf = (...entries: object[]): string =>
  [{ format: 'networkdb-export', version: 1 }, ...entries, { end: true }]
    .map((line) => JSON.stringify(line))
    .join('\n');
const flag = (key: string, value: unknown): object => ({
  network: 'shop',
  table: 'flags',
  key,
  value,
});

slow('set and delete print the old and new value, and end when all members hold it', async () => {
  const shop = await Shop.of(3);
  shop.flags(2).set('checkout', false);
  await shop.sleep(1_000);
  const set = await shop.run(['set', 'shop', 'flags', 'checkout', 'true']);
  assert.deepEqual(
    [set.exitCode, set.output],
    [0, 'old: false\nnew: true\n3 of 3 members hold the change\n'],
  );
  assert.deepEqual(
    [1, 2, 3].map((at) => shop.flags(at).get('checkout')),
    [true, true, true],
  );
  const deleted = await shop.run(['delete', 'shop', 'flags', 'checkout', '--json']);
  assert.deepEqual(JSON.parse(deleted.output), {
    ...flag('checkout', null),
    old: 'true',
    holders: 3,
    members: 3,
    missing: [],
  });
  assert.equal(shop.flags(3).has('checkout'), false);
  assert.equal(shop.node(1).db.stats().membership.knownNodes, 3);
  await shop.close();
});

slow('a change that would do harm is refused with its cause', async () => {
  const shop = await Shop.of(1);
  const network = shop.node(1).db.network('shop')!;
  shop.flags(1).set('checkout', true);
  network.table('services', json()).set('a', 1);
  network.table('bans', json(), { ...lasting, ttlMs: 600_000 }).set('a', 1);
  const cases: readonly [args: string, exitCode: number, told: RegExp][] = [
    ['set shop flags checkout off', 2, /the table holds JSON/],
    ['set shop flags checkout xyz --hex', 2, /pairs of hexadecimal digits/],
    ['set shop flags checkout 1 --ttl-ms 5000', 1, /do not expire/],
    ['set shop flags checkout 1 --ttl-ms soon', 2, /--ttl-ms must be a whole number/],
    ['set shop bans b 1', 1, /needs an expiry/],
    ['set shop services a 2', 1, /only lasting tables/],
    ['set other flags a 1', 1, /no member is on the network "other"/],
    ['set shop flags a 1 --prune', 2, /set has no option --prune/],
    ['delete shop flags nothing', 1, /there is no key "nothing"/],
    ['export shop services', 1, /no lasting table "services"/],
  ];
  for (const [args, exitCode, told] of cases) {
    const result = await shop.run(args.split(' '));
    assert.deepEqual([result.exitCode, result.output], [exitCode, ''], args);
    assert.match(result.told.join(), told);
  }
  assert.deepEqual([shop.flags(1).size, shop.flags(1).get('checkout')], [1, true]);
  await shop.close();
});

slow('an empty table keeps the kind with which any member has opened it', async () => {
  const shop = await Shop.of(2);
  for (const at of [1, 2]) {
    const network = shop.node(at).db.network('shop')!;
    const bans = network.table(`bans${at}`, json(), { ...lasting, ttlMs: 600_000 });
    network.table(`services${at}`, json());
    for (const [table, why] of [
      [`bans${at}`, /needs an expiry/],
      [`services${at}`, /only lasting tables/],
    ] as const) {
      const set = await shop.run(['set', 'shop', table, 'a', '1']);
      const input = fileOf(flag('a', '1'), { ...flag('a', '1'), table });
      const restored = await shop.run(['import', 'backup'], { input });
      assert.deepEqual([set.exitCode, restored.exitCode], [1, 2]);
      assert.match(set.told.join(), why);
      assert.match(restored.told.join(), new RegExp(`line 3: .*${why.source}`));
    }
    assert.equal(network.tables().size, 0);
    // The command's clock is the real one, and so years from the members'.
    await shop.run(['set', 'shop', `bans${at}`, 'a', '1', '--ttl-ms', '3000']);
    assert.equal(bans.get('a'), 1);
    await shop.sleep(3_500);
    assert.equal(bans.has('a'), false);
  }
  await shop.close();
});

slow('import refuses a value that the members cannot read, unless it is meant', async () => {
  const shop = await Shop.of(1);
  shop.flags(1).set('checkout', true);
  const input = fileOf(flag('checkout', 'False'));
  const { exitCode, told } = await shop.run(['import', 'backup'], { input });
  assert.deepEqual([exitCode, shop.flags(1).get('checkout')], [2, true]);
  assert.match(told.join(), /line 2: .* not valid JSON/);
  assert.equal((await shop.run(['import', 'backup', '--yes'], { input })).exitCode, 0);
  await shop.close();
});

slow('export and get pass over a member that lacks entries', async () => {
  const shop = await Shop.of(1, { limits: { maxEntries: 2 } });
  await shop.add();
  for (const key of ['a', 'b', 'c', 'd']) shop.flags(2).set(key, 1);
  await shop.sleep(1_000);
  assert.equal(shop.flags(1).size, 2);
  assert.deepEqual((await shop.run(['export'])).told, ['shop/flags: 4 entries from d2, d1']);
  // d3 waits for the tables of a member that it cannot reach.
  await shop.kill(1);
  const { db, host } = await shop.spawnDb({ encryption: { keys: [KEY] } });
  await shop.settle(db.join([shop.node(2).host]));
  shop.network.cut(host, shop.node(2).host);
  const network = await shop.settle(db.joinNetwork('shop', { waitForSync: false }));
  const got = await shop.run(['get', 'shop', 'flags', 'd', '--seed', host]);
  assert.deepEqual([network.standing, got.output], ['joining', '1\n']);
  await shop.close();
});

slow('an export that is empty or of one side of a split does not pass for a backup', async () => {
  const shop = await Shop.of(3);
  const empty = await shop.run(['export']);
  assert.deepEqual([empty.exitCode, empty.output], [1, '']);
  shop.flags(1).set('a', 1);
  await shop.sleep(1_000);
  shop.split(1);
  await shop.sleep(40_000);
  const partial = await shop.run(['export']);
  assert.deepEqual(
    [partial.exitCode, (await readExport(Buffer.from(partial.output))).length],
    [1, 1],
  );
  const tables = await shop.run(['tables']);
  assert.deepEqual([tables.exitCode, tables.told], [1, ['note: the cluster is split in 2 groups']]);
  for (const at of [2, 3]) shop.node(at).runtime.pause(600_000);
  assert.match((await shop.run(['export'])).told.join(), /no answer from d2, d3/);
  await shop.close();
});

test('without a key, nobody on another machine can change anything', async () => {
  const cluster = new DbCluster();
  const { db } = await cluster.spawnDb();
  const network = await cluster.settle(db.joinNetwork('shop'));
  const { exitCode, told } = await runCommand(cluster, [
    'set',
    'shop',
    'flags',
    'a',
    '1',
    '-s',
    '10.1.0.1',
  ]);
  assert.deepEqual([exitCode, network.tables().size], [3, 0]);
  assert.match(told.join(), /the cluster has no key/);
  await cluster.close();
});

slow(
  'the sample of format 1 is restored with its bytes and expiry, and exported again unchanged',
  async () => {
    const shop = await Shop.of(2);
    const network = shop.node(2).db.network('shop')!;
    network.table('services', json()).set('owned', 1);
    const dry = await shop.run(['import', 'backup', '--dry-run'], { input: SAMPLE });
    assert.equal(
      dry.output,
      'shop: 4 created, 0 updated, 0 deleted, 0 unchanged\ndry run: nothing was changed\n',
    );
    assert.equal(shop.flags(1).size, 0);
    const real = await shop.run(['import', 'backup'], { input: SAMPLE });
    assert.equal(
      real.output,
      'shop: 4 created, 0 updated, 0 deleted, 0 unchanged; 2 of 2 members hold them\n',
    );
    assert.equal(shop.flags(2).get('grüße'), '👋');
    assert.deepEqual([...network.table('raw', bytes, lasting).get('a')!], [0xff, 0]);
    const ban = network
      .table('bans', json(), { ...lasting, ttlMs: 1_000 })
      .get('ada', { detail: true });
    assert.equal(ban?.expiresAt, 99_999_999_999_999);
    assert.equal((await shop.run(['export'])).output, SAMPLE);
    await shop.close();
  },
);

slow('prune deletes only in the tables of the file, and expired entries stay out', async () => {
  const shop = await Shop.of(1);
  await shop.run(['import', 'backup'], { input: SAMPLE });
  const expired = { network: 'shop', table: 'old', key: 'a', value: '1', expiresAt: 1 };
  const input = fileOf(flag('checkout', 'false'), expired);
  const { output } = await shop.run(['import', 'backup', '--prune'], { input });
  assert.match(output, /^shop: 0 created, 1 updated, 1 deleted, 0 unchanged, 1 expired;/);
  assert.deepEqual(
    [...shop.node(1).db.network('shop')!.tables()],
    [
      ['bans', 1],
      ['flags', 1],
      ['raw', 1],
    ],
  );
  await shop.close();
});

slow('a backup from before a logout does not undo it, even with --prune', async () => {
  const shop = await Shop.of(2);
  const stores = [1, 2].map((at) => sessionStore(shop.node(at).db.network('shop')!));
  const cookie = Object.assign(new session.Cookie(), { originalMaxAge: 600_000 });
  for (const id of ['ada', 'bob']) stores[0]?.set(id, { cookie });
  stores[0]?.destroy('earlier');
  await shop.sleep(1_000);
  const { output: input } = await shop.run(['export']);
  stores[1]?.destroy('ada');
  await shop.sleep(1_000);
  assert.equal((await shop.run(['import', 'backup', '--prune'], { input })).exitCode, 0);
  await shop.sleep(1_000);
  for (const store of stores) {
    const ids = (await promisify(store.all.bind(store))())?.map(({ id }) => id);
    assert.deepEqual(ids, ['bob']);
  }
  await shop.close();
});

test('a backup is read as editors and shells on Windows save it', async () => {
  const expected = await readExport(Buffer.from(SAMPLE));
  const text = `\ufeff${SAMPLE.replace('\\u00fc', 'ü').replaceAll('\n', '\r\n')}\r\n`;
  for (const saved of [
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ]) {
    assert.deepEqual(await readExport(saved), expected);
  }
  await assert.rejects(readExport(Buffer.from(text.slice(1), 'latin1')), /line 4 is not UTF-8/);
});

test('a bad line is named, and nothing before it is imported', async () => {
  const shop = await Shop.of(1, { limits: { maxValueBytes: 100 } });
  const good = flag('a', '1');
  const cases: readonly [input: string, told: RegExp][] = [
    [fileOf(good, flag('b', null)), /line 3: "value" must be text/],
    [fileOf(good, flag('b', { hex: 'f' })), /line 3: .* pairs of hexadecimal digits/],
    [fileOf(good, good), /line 3: line 2 has the same key/],
    [fileOf(good, { ...flag('b', '1'), expiresAt: 5 }), /line 3: all entries of a table/],
    [fileOf({ ...good, expiresAt: 1_900_000_000 }), /line 2: .* seems to be in seconds/],
    [fileOf(good, { ...flag('b', '1'), ttl: 5 }), /line 3: an entry has no field "ttl"/],
    [fileOf(good).replace('"a"', 'a'), /line 2: expected a value/],
    [fileOf(good).replace('"version":1', '"version":2'), /line 1: .* only version 1/],
    [fileOf(good).replace('{"end":true}', ''), /it is cut short/],
    ['', /it is empty/],
    [fileOf(good, flag('b', 'x'.repeat(101))), /backup: line 3: .* too large/],
    [fileOf(good, flag('k'.repeat(2_000), '1')), /line 3: the name of a key/],
  ];
  for (const [input, told] of cases) {
    const result = await shop.run(['import', 'backup'], { input });
    assert.match(result.told.join(), told);
    assert.deepEqual([result.exitCode, shop.flags(1).size], [2, 0]);
  }
  await shop.close();
});

fullOnly(
  'a large backup goes in batches, and a bad last line still stops all of them',
  async () => {
    const shop = await Shop.of(2);
    const entries = Array.from({ length: 21_000 }, (_, at) => flag(`k${at}`, String(at)));
    entries.push(flag('large', JSON.stringify('x'.repeat(200_000))));
    const bad = await shop.run(['import', 'backup'], {
      input: fileOf(...entries, flag('k'.repeat(2_000), '1')),
    });
    assert.match(bad.told.at(-1) ?? '', /line 21003: /);
    assert.equal(shop.flags(1).size, 0);
    const { exitCode, told } = await shop.run(['import', 'backup'], { input: fileOf(...entries) });
    assert.deepEqual([exitCode, shop.flags(2).size], [0, 21_001]);
    assert.equal(told.at(-1), 'shop: wrote 20000 of 21001');
    assert.equal((await shop.run(['export', 'shop', 'flags'])).output.split('\n').length, 21_004);
    await shop.close();
  },
);

fullOnly('the JSON of get says how many entries it leaves out', async () => {
  const shop = await Shop.of(1);
  const flags = shop.flags(1);
  for (let at = 0; at < 100_002; at += 1) flags.set(`k${at}`, 1);
  const { output } = await shop.run(['get', 'shop', 'flags', '--json']);
  assert.equal((JSON.parse(output) as { omitted: number }).omitted, 2);
  await shop.close();
});

test('every command has help of its own, and the manual lists it', async () => {
  const cluster = new DbCluster();
  const names = (await runCommand(cluster, [])).output.match(/(?<=^ {2})[a-z][a-z-]+/gm) ?? [];
  assert.equal(names.length, 25);
  const manual = readFileSync('docs/reference/cli.md', 'utf8');
  for (const name of names) {
    const { output } = await runCommand(cluster, [name, '--help']);
    assert.ok(output.startsWith(`networkdb ${name} `) && output.includes('--json'), name);
    assert.ok(manual.includes(`| \`${name}`), name);
  }
});

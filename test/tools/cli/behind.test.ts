import assert from 'node:assert/strict';

import { FIRST_LINE, LAST_LINE } from '../../../src/networkdb/node/backups/export-format.ts';
import { json } from '../../../src/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import { readExport, settleFully } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/*
 * Commands that change or back up tables, while a member is behind or out of reach.
 */

const fileOf = (...entries: object[]): string =>
  FIRST_LINE +
  entries
    .map((one) => `${JSON.stringify({ network: 'shop', table: 'flags', ...one })}\n`)
    .join('') +
  LAST_LINE;
/** Too large for a packet. */
const NEW = 'n'.repeat(5_000);

/** d1 has the most entries, and so acts, but has missed the latest writes. It gets no streams from other members. */
async function withD1Behind(): Promise<Shop> {
  const shop = await Shop.of(3);
  for (const key of ['a', 'b']) shop.flags(1).set(key, 'old');
  await shop.sleep(1_000);
  const hosts = shop.dbs.map(({ host }) => host);
  shop.network.dropDial = (from, to) => hosts.includes(from) && [from, to.host].includes(hosts[0]!);
  shop.split(1);
  // Its versions lie ahead of any that d1 would give by itself.
  shop.node(2).runtime.setDateOffset(20_000);
  shop.flags(2).set('a', NEW);
  shop.flags(2).set('junk', NEW);
  for (const key of ['x', 'y']) shop.flags(1).set(key, NEW);
  await shop.sleep(500);
  assert.deepEqual([shop.flags(1).get('a'), shop.flags(3).get('a')], ['old', NEW]);
  return shop;
}

async function healed(shop: Shop, key: string): Promise<unknown[]> {
  shop.network.dropDial = () => false;
  shop.split(1, 'mend');
  await shop.sleep(60_000);
  return [1, 2, 3].map((at) => shop.flags(at).get(key));
}

slow('export holds the newest version of each key that any member has', async () => {
  const shop = await withD1Behind();
  shop.flags(2).delete('b');
  const { output, exitCode } = await shop.run(['export']);
  assert.deepEqual(
    (await readExport(Buffer.from(output))).map(({ key, value }) => [key, value]),
    ['a', 'junk', 'x', 'y'].map((key) => [key, JSON.stringify(NEW)]),
  );
  assert.equal(exitCode, 0);
  await shop.close();
});

slow(
  'a full export fails if a member does not answer, since it may be alone on a network',
  async () => {
    const shop = await Shop.of(2);
    shop.flags(1).set('a', 1);
    const hosts = shop.dbs.map(({ host }) => host);
    shop.network.dropDial = (from, to) => !hosts.includes(from) && to.host === hosts[1];
    const { exitCode, told } = await shop.run(['export']);
    assert.deepEqual([exitCode, (await shop.run(['export', 'shop'])).exitCode], [1, 0]);
    assert.match(told.join(), /may be incomplete: d2 did not answer/);
    await shop.close();
  },
);

slow('import restores and prunes what the acting member has not heard of', async () => {
  const shop = await withD1Behind();
  const input = fileOf({ key: 'a', value: '"old"' }, { key: 'b', value: '"old"' });
  const { output } = await shop.run(['import', 'backup', '--prune'], { input });
  assert.match(output, /0 created, 1 updated, 3 deleted, 1 unchanged/);
  assert.deepEqual(await healed(shop, 'a'), ['old', 'old', 'old']);
  assert.deepEqual(
    [1, 2, 3].map((at) => shop.flags(at).size),
    [2, 2, 2],
  );
  await shop.close();
});

slow('set and delete beat what the acting member has not heard of', async () => {
  for (const [args, key, value] of [
    [['set', 'shop', 'flags', 'a', '"old"'], 'a', 'old'],
    [['delete', 'shop', 'flags', 'junk'], 'junk', undefined],
  ] as const) {
    const shop = await withD1Behind();
    assert.match((await shop.run(args)).output, /^old: "nnn/);
    assert.deepEqual(await healed(shop, key), [value, value, value]);
    await shop.close();
  }
});

slow('prune deletes a key whose line has expired', async () => {
  const shop = await Shop.of(1);
  const bans = shop
    .node(1)
    .db.network('shop')!
    .table('bans', json(), { lifetime: 'network', ttlMs: 600_000 });
  bans.set('ada', 2);
  const input = fileOf({ table: 'bans', key: 'ada', value: '1', expiresAt: 1 });
  await shop.run(['import', 'backup'], { input });
  assert.equal(bans.get('ada'), 2);
  assert.match((await shop.run(['import', 'backup', '--prune'], { input })).output, /1 deleted/);
  assert.equal(bans.has('ada'), false);
  await shop.close();
});

slow('a restore on a member that started without the others outlasts their return', async () => {
  const shop = new Shop();
  const disks = [new MemoryFiles(), new MemoryFiles()];
  const start = async (at: number): Promise<void> => {
    const options = { encryption: { keys: [KEY] }, tables: { file: 'tables' } };
    const { db } = await shop.spawnDb(options, `10.1.0.${at + 1}`, { files: disks[at]! });
    db.on('warning', () => undefined);
    if (at > 0) await shop.settle(db.join(['10.1.0.1']));
    await settleFully(shop, db.joinNetwork('shop'));
  };
  for (const at of [0, 1]) await start(at);
  for (const key of ['a', 'b']) shop.flags(1).set(key, 1);
  await shop.sleep(3_000);
  await settleFully(shop, shop.node(1).db.stop());
  shop.flags(2).set('a', 'wrong');
  shop.flags(2).delete('b');
  await settleFully(shop, shop.node(2).db.stop());

  await start(0);
  await shop.sleep(3_600_000);
  const input = fileOf({ key: 'a', value: '1' }, { key: 'b', value: '1' });
  assert.equal((await shop.run(['import', 'backup'], { input })).exitCode, 0);
  await start(1);
  await shop.sleep(5_000);
  for (const number of [3, 4]) assert.deepEqual([...shop.flags(number).values()], [1, 1]);
  await shop.close();
});

slow('no change or backup counts as complete while members are cut off', async () => {
  const shop = await Shop.of(2);
  shop.flags(1).set('a', 1);
  shop.node(2).runtime.pause(200_000);
  await shop.sleep(40_000);
  assert.match((await shop.run(['status'])).output, /CUT OFF/);
  const keys = (): string[] =>
    shop
      .node(1)
      .db.keyring.list()
      .map((key) => key.fingerprint);
  const before = keys();
  const input = fileOf({ key: 'a', value: '1' });
  for (const line of [
    'export',
    'tables',
    'set shop flags a 2',
    'import backup',
    'delete shop flags a',
    'rotate-key',
  ]) {
    const { exitCode, told } = await shop.run(line.split(' '), { input });
    assert.equal(exitCode, 1, line);
    assert.match(told.join(), /no answer from d2/, line);
  }
  assert.deepEqual(keys(), before);
  await shop.sleep(200_000);
  await shop.close();
});

slow('rotate-key works beside a member that has crashed, and names it', async () => {
  const shop = await Shop.of(2);
  await shop.kill(2);
  await shop.sleep(40_000);
  const { output, exitCode } = await shop.run(['rotate-key']);
  assert.match(output, /^the running members use .*\nthese members have failed .*: d2\n/);
  assert.equal(exitCode, 0);
  await shop.close();
});

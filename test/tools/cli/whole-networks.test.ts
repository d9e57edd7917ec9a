// The command's backup shows one moment of each network, and `import` restores it.
import assert from 'node:assert/strict';

import { utf8 } from '../../../src/index.ts';
import { BATCH_TABLE } from '../../../src/networkdb/store/batches.ts';
import { utf8 as encoded } from '../../../src/runtime/index.ts';
import type { Cluster } from '../../../src/tools/cli/connect.ts';
import { mergeCopies } from '../../../src/tools/cli/copies.ts';
import { answeredOf, Surveyor } from '../../../src/tools/survey/index.ts';
import { readExport, recordingTerminal, settleFully } from '../../support/command.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

type Ask = Cluster['client']['ask'];

function table(shop: Shop, member: number, name: string) {
  return shop.node(member).db.network('shop')!.table(name, utf8(), { lifetime: 'network' });
}

/** Merges the copies of the network, with answers that pass through `alter`. @returns its keys, as `table/key` */
async function mergeThrough(shop: Shop, alter: (ask: Ask) => Ask) {
  const { queries, localMember } = shop.node(1).db;
  const survey = await settleFully(shop, new Surveyor(queries, () => [localMember]).survey());
  const client = { ask: alter(queries.ask.bind(queries)) } as Cluster['client'];
  const tools = { client, scratch: recordingTerminal([]).terminal };
  const merging = mergeCopies(tools, answeredOf(survey), { network: 'shop' }, ['a', 'b']);
  const { keys, isWhole } = await settleFully(shop, merging);
  await shop.close();
  return { keys: Array.from(keys, (it) => `${it.table}/${it.key}`), isWhole };
}

slow('a backup has both halves of a change that spans two tables', async () => {
  const shop = await Shop.of(2);
  for (let at = 0; at < 1_000; at += 1) table(shop, 1, 'audit').set(`${at}`, 'x'.repeat(100));
  let tenant = 0;
  const replace = (): void => {
    for (const name of ['accounts', 'keys']) {
      table(shop, 1, name).delete(`${tenant}`);
      table(shop, 1, name).set(`${tenant + 1}`, '');
    }
    tenant += 1;
    timer = shop.clock.schedule(2, replace);
  };
  let timer = shop.clock.schedule(0, replace);
  const { exitCode, output } = await shop.run(['export']);
  timer.cancel();
  const saved = Map.groupBy(await readExport(encoded(output)), (it) => it.table);
  const [accounts, keys] = ['accounts', 'keys'].map((name) => saved.get(name)?.map((it) => it.key));
  assert.deepEqual([exitCode, saved.get('audit')?.length, accounts?.length], [0, 1_000, 1]);
  assert.deepEqual(accounts, keys);
  await shop.close();
});

slow('the first half of a copy that breaks off is left out', async () => {
  const shop = await Shop.of(2);
  table(shop, 1, 'a').set('old', '');
  await shop.sleep(1_000);
  let copies = 0;
  const merged = await mergeThrough(
    shop,
    (ask) =>
      async function* (via, query, ...rest) {
        if (query.ask === 'copySum') yield { sum: JSON.stringify(via), isOfNetwork: true };
        else if ((copies += 1) === 1) yield* ask(via, query, ...rest);
        else {
          yield { table: 'a', key: 'half', time: 1, owner: 'd2', value: '' };
          throw new Error('broken off');
        }
      },
  );
  assert.deepEqual(merged, { keys: ['a/old'], isWhole: false });
});

slow('a member of 3.0 is read table by table', async () => {
  const shop = await Shop.of(2);
  for (const name of ['a', 'b']) table(shop, 1, name).set('k', '');
  await shop.sleep(1_000);
  // 3.0 takes a missing name for the table "undefined".
  const merged = await mergeThrough(
    shop,
    (ask) =>
      (via, query, ...rest) =>
        ask(via, { ...query, table: String(query['table']) }, ...rest),
  );
  assert.deepEqual(merged, { keys: ['a/k', 'b/k'], isWhole: true });
});

slow('import restores text although what is left of its table looks like JSON', async () => {
  const shop = await Shop.of(1);
  table(shop, 1, 'settings').set('vat', '19');
  table(shop, 1, 'settings').set('banner', 'Welcome back');
  const { output: input } = await shop.run(['export']);
  table(shop, 1, 'settings').delete('banner');
  // The only member that is left has not opened the table.
  await shop.add();
  await shop.settle(shop.node(1).db.stop());
  const { exitCode } = await shop.run(['import', 'file', '--seed', shop.node(2).host], { input });
  assert.deepEqual([exitCode, table(shop, 2, 'settings').get('banner')], [0, 'Welcome back']);
  await shop.close();
});

slow("--prune with a program's backup of one prefix spares the other keys", async () => {
  const shop = await Shop.of(1);
  for (const key of ['acme/1', 'zeta/1']) table(shop, 1, 'a').set(key, '');
  const input = (await Array.fromAsync(shop.node(1).db.export({ prefix: 'acme/' }))).join('');
  table(shop, 1, 'a').set('acme/2', '');
  assert.equal((await shop.run(['import', 'file', '--prune'], { input })).exitCode, 0);
  assert.deepEqual([...table(shop, 1, 'a').keys()], ['acme/1', 'zeta/1']);
  await shop.close();
});

slow('import sends no entry that all members have, but one whose deadline differs', async () => {
  const shop = await Shop.of(2);
  let reads = 0;
  const codec = {
    encode: (text: string) => encoded(text),
    decode: (bytes: Uint8Array) => ((reads += 1), Buffer.from(bytes).toString()),
  };
  const network = shop.node(1).db.network('shop')!;
  const bans = network.table('bans', codec, { lifetime: 'network', ttlMs: 3_600_000 });
  for (let at = 0; at < 100; at += 1) bans.set(`${at}`, 'x');
  const { expiresAt } = bans.get('7', { detail: true })!;
  const { output: input } = await shop.run(['export']);
  bans.set('7', 'x', { ttlMs: 600_000 });
  await shop.sleep(1_000);
  reads = 0;
  const { output } = await shop.run(['import', 'file'], { input });
  assert.match(output, /0 created, 1 updated, 0 deleted, 99 unchanged/);
  const readsOfPlain = reads;
  assert.equal(bans.get('7', { detail: true })?.expiresAt, expiresAt);
  reads = 0;
  await shop.run(['import', 'file', '--check'], { input });
  assert.deepEqual([readsOfPlain, reads], [1, 100]);
  await shop.close();
});

slow("a backup has a batch's writes but not its record, and an import skips one", async () => {
  const shop = await Shop.of(2);
  const { db } = shop.node(1);
  db.network('shop')!.batch(() => {
    for (const name of ['a', 'b']) table(shop, 1, name).set('k', '');
  });
  const input = (await Array.fromAsync(db.export())).join('');
  const saved = await readExport(encoded(input));
  assert.deepEqual(
    saved.map((it) => it.table),
    ['a', 'b'],
  );
  assert.equal((await shop.run(['export'])).output, input);
  const forged = input.replace('"a"', JSON.stringify(BATCH_TABLE));
  assert.deepEqual(await shop.settle(db.import(forged)), { created: 0, updated: 0, deleted: 0 });
  const { exitCode, output } = await shop.run(['import', 'file'], { input: forged });
  assert.equal(exitCode, 0);
  assert.match(output, /0 created, 0 updated, 0 deleted, 1 unchanged/);
  await shop.close();
});

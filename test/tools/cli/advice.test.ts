// Each test lets a command fail, reads its advice, and follows it.
import assert from 'node:assert/strict';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { runCommand, settleFully } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

slow('a command that cannot connect names each missing option, and then works', async () => {
  const shop = await Shop.of(1, { label: 'prod' });
  const values: Readonly<Record<string, string>> = {
    '--seed HOST:PORT': `${shop.node(1).host}:7946`,
    '--label TEXT': 'prod',
    '--key-file PATH': '-',
  };
  const args = ['status'];
  for (let left = Object.keys(values).length; left > 0; left -= 1) {
    const { exitCode, told } = await runCommand(shop, args, { piped: KEY });
    const named = Object.keys(values).find((it) => told.join().includes(it));
    assert.ok(exitCode !== 0 && named !== undefined, told.join());
    args.push(named.split(' ')[0]!, values[named]!);
  }
  assert.equal((await runCommand(shop, args, { piped: KEY })).exitCode, 0);
  await shop.close();
});

slow('rotate-key beside a member that is cut off works once that is forgotten', async () => {
  const shop = await Shop.of(3);
  shop.split(2);
  await shop.sleep(30_000);
  const refused = await shop.run(['rotate-key']);
  assert.match(refused.told.join(), /would get the key: see networkdb status/);
  await shop.kill(3);
  assert.match((await shop.run(['doctor'])).output.replaceAll(/\s+/g, ' '), /networkdb forget/);
  assert.equal((await shop.run(['forget', 'd3'])).exitCode, 0);
  assert.equal((await shop.run(['rotate-key'])).exitCode, 0);
  await shop.close();
});

slow('an import that waits for a failed holder passes after the forget that it names', async () => {
  const shop = await Shop.of(3, { tables: { copies: 1 } });
  const plansOf = async (number: number) => {
    const network = await settleFully(shop, shop.node(number).db.joinNetwork('acme'));
    return network.table('plans', json(), { lifetime: 'network' });
  };
  (await plansOf(3)).set('plan', 'gold');
  await shop.sleep(5_000);
  const { output: input } = await shop.run(['export', 'acme']);
  shop.split(2);
  await shop.kill(3);
  await shop.sleep(30_000);
  const { exitCode, told } = await shop.run(['import', 'backup'], { input });
  const [, name] = /bring it back, or run networkdb forget (\w+)/.exec(told.join()) ?? [];
  assert.ok(exitCode !== 0 && name !== undefined, told.join());
  await shop.run(['forget', name]);
  assert.equal((await shop.run(['import', 'backup'], { input })).exitCode, 0);
  assert.equal((await plansOf(1)).get('plan'), 'gold');
  await shop.close();
});

slow('an import that breaks off for lack of room is finished by a second run', async () => {
  const shop = await Shop.of(2, { limits: { maxBytes: 20_000 } });
  const flags = shop.flags(1);
  const keys = Array.from({ length: 10 }, (_, at) => `k${at}`);
  for (const key of keys) flags.set(key, 'x'.repeat(1_000));
  const { output: input } = await shop.run(['export']);
  await shop.close();

  const next = await Shop.of(2, { limits: { maxBytes: 20_000 } });
  next.flags(1).set('logo', 'x'.repeat(14_000));
  await next.sleep(1_000);
  const { exitCode, told } = await next.run(['import', 'backup'], { input });
  assert.match(told.join(), /the import broke off; make room, and run it again to finish it/);
  assert.equal(exitCode, 1);
  next.flags(1).delete('logo');
  await next.sleep(1_000);
  assert.equal((await next.run(['import', 'backup'], { input })).exitCode, 0);
  for (const number of [1, 2]) assert.deepEqual([...next.flags(number).keys()], keys);
  await next.close();
});

slow('a withdrawal is confirmed once the path that status names is open', async () => {
  const shop = await Shop.of(3);
  const [own, , far] = shop.dbs.map(({ db }) => registry(db.network('shop')!, 'orders', json()));
  const warnings: string[] = [];
  shop.node(1).db.on('warning', ({ message }) => warnings.push(message));
  own!.register('first');
  await shop.sleep(1_000);
  assert.deepEqual(far!.list(), ['first']);
  const path = [shop.node(1).host, shop.node(3).host] as const;
  shop.network.cut(...path);
  await settleFully(shop, own!.withdraw());
  assert.match(
    warnings.join(),
    /is withdrawn, so they may still send it requests: see networkdb status/,
  );
  assert.match((await shop.run(['status'])).output, /UDP and TCP are blocked between d1 and d3/);
  shop.network.mend(...path);
  await shop.sleep(120_000);
  warnings.length = 0;
  own!.register('second');
  await shop.sleep(1_000);
  assert.deepEqual(far!.list(), ['second']);
  await settleFully(shop, own!.withdraw());
  assert.deepEqual([far!.list(), warnings], [[], []]);
  await shop.close();
});

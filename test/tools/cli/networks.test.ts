import assert from 'node:assert/strict';

import type { NetworkDB, Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { runCommand, settleFully, startCommand } from '../../support/command.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/*
 * The commands in a cluster whose members are on different networks.
 */

const KEY = '07'.repeat(32);
const withKey = ['--seed', '10.1.0.1', '--key-file', '-'];
const typed = { input: KEY };

async function start(count: number) {
  const cluster = new DbCluster();
  const members = await cluster.spawnJoinedDbs(count, { encryption: { keys: [KEY] } });
  const join = async (db: NetworkDB, network: string): Promise<Table<string>> =>
    (await settleFully(cluster, db.joinNetwork(network))).table('t', utf8(), {
      lifetime: 'network',
    });
  const sleep = (ms: number): Promise<void> =>
    settleFully(cluster, new Promise((resolve) => void cluster.clock.schedule(ms, resolve)));
  const dbs = members.map(({ db }) => db) as [NetworkDB, NetworkDB, NetworkDB, ...NetworkDB[]];
  return { cluster, dbs, join, sleep };
}

/** Starts `watch` without a name. `next()` returns the lines since its last call. */
function watchAll(cluster: DbCluster) {
  const command = startCommand(cluster, ['watch', ...withKey], typed);
  let read = 0;
  const next = (): string[] => {
    const lines = command.output().replaceAll(/ +/g, ' ').split('\n').slice(0, -1);
    const fresh = lines.slice(read);
    read = lines.length;
    return fresh;
  };
  return { ...command, next };
}

slow('watch without a name shows each network once, also one that appears later', async () => {
  const { cluster, dbs, join, sleep } = await start(3);
  const [a, b, c] = dbs;
  const [edge, shared] = [await join(a, 'edge'), await join(a, 'shared')];
  const [billing] = [await join(b, 'billing'), await join(b, 'shared')];
  for (const table of [edge, shared, billing]) table.set('k', '1');
  await sleep(1_000);
  const watch = watchAll(cluster);
  await sleep(2_000);
  assert.deepEqual(watch.next().sort(), [
    '+ billing t k d2 1',
    '+ edge t k d1 1',
    '+ shared t k d1 1',
  ]);
  shared.set('k', '2');
  billing.delete('k');
  (await join(c, 'late')).set('k', '1');
  await sleep(4_000);
  assert.deepEqual(watch.next().sort(), [
    '+ late t k d3 1',
    '- billing t k d2',
    '~ shared t k d1 2',
  ]);
  assert.deepEqual(watch.told, []);
  await Promise.all(dbs.map((db) => settleFully(cluster, db.close())));
  assert.equal(await settleFully(cluster, watch.ended), 3);
});

slow(
  'when its member leaves a network or stops, watch repeats only the networks that move',
  async () => {
    const { cluster, dbs, join, sleep } = await start(3);
    const [a, b, c] = dbs;
    for (const name of ['ends', 'moves', 'stays']) (await join(a, name)).set('k', '1');
    const watch = watchAll(cluster);
    await sleep(1_000);
    const moves = await join(b, 'moves');
    (await join(b, 'other')).set('k', '1');
    await sleep(4_000);
    assert.equal(watch.next().length, 4);
    a.network('ends')?.leave();
    await sleep(4_000);
    assert.deepEqual(watch.next(), ['= ends']);
    a.network('moves')?.leave();
    moves.set('k', '2');
    await sleep(4_000);
    assert.deepEqual(watch.next(), ['= moves', '+ moves t k d2 2']);
    await join(c, 'stays');
    await settleFully(cluster, a.stop());
    await sleep(6_000);
    assert.deepEqual(watch.next(), ['= stays', '+ stays t k d1 1']);
    await Promise.all(dbs.map((db) => settleFully(cluster, db.close())));
    assert.equal(await settleFully(cluster, watch.ended), 3);
  },
);

slow(
  'watch follows more moves to one member than that member answers queries at once',
  async () => {
    const { cluster, dbs, join, sleep } = await start(2);
    const [a, b] = dbs;
    const names = Array.from({ length: 18 }, (_, at) => `tenant-${at}`);
    for (const name of names) (await join(a, name)).set('k', '1');
    const watch = watchAll(cluster);
    await sleep(1_000);
    const tables = [];
    for (const name of names) tables.push(await join(b, name));
    for (const name of names) {
      a.network(name)?.leave();
      await sleep(2_500);
    }
    watch.next();
    for (const table of tables) table.set('k', '2');
    await sleep(1_000);
    assert.deepEqual(watch.next().sort(), names.map((name) => `~ ${name} t k d2 2`).sort());
    await Promise.all(dbs.map((db) => settleFully(cluster, db.close())));
    assert.equal(await settleFully(cluster, watch.ended), 3);
  },
);

slow('tables names the keys that differ in every network', async () => {
  const { cluster, dbs, join, sleep } = await start(2);
  const tables = [];
  for (let at = 0; at < 20; at += 1) {
    await join(dbs[0], `tenant-${at}`);
    tables.push(await join(dbs[1], `tenant-${at}`));
  }
  await sleep(1_000);
  // The members can still probe each other, but exchange nothing large.
  const hosts = cluster.dbs.map(({ host }) => host);
  cluster.network.dropDial = (from) => hosts.includes(from);
  cluster.network.cut(hosts[0]!, hosts[1]!, 'both', 'streams');
  for (const table of tables) table.set('large', 'x'.repeat(5_000));
  const { output, exitCode } = await runCommand(cluster, ['tables', ...withKey], typed);
  assert.equal(output.match(/^tenant-\d+ .* large +d1 on /gm)?.length, 20);
  assert.equal(exitCode, 1);
  await cluster.close();
});

slow('cron lists the tasks of over a thousand networks', async () => {
  const { cluster, dbs } = await start(1);
  const rows = Array.from({ length: 1_200 }, (_, at) => ({
    kind: 'task',
    network: `tenant-${at}`,
    task: 'bill',
  }));
  dbs[0].node.report(() => rows);
  const { output } = await runCommand(cluster, ['cron', ...withKey], typed);
  assert.equal(output.match(/^tenant-\d+ +bill /gm)?.length, 1_200);
  await cluster.close();
});

slow('status stays OK beside kept entries, and names their keeper and networks', async () => {
  const shop = await Shop.of(2, { tables: { copies: 1 } });
  for (const count of [1, 2]) {
    const network = await shop.settle(shop.node(2).db.joinNetwork(`tenant-${count}`));
    for (let at = 0; at < count; at += 1)
      network.table('t', utf8(), { lifetime: 'network' }).set(`${at}`, 'v');
    network.leave();
  }
  const { exitCode, output } = await shop.run(['status']);
  assert.match(
    output,
    /^shop: OK.*\nkept: d2 keeps 3 lasting .*: tenant-2 \(2\), tenant-1 \(1\)\n/,
  );
  assert.equal(exitCode, 0);
  await shop.close();
});

slow(
  'export backs up a network without members, by merging the copies of its keepers',
  async () => {
    const shop = await Shop.of(2);
    const open = async (at: number) => {
      const network = await shop.settle(shop.node(at).db.joinNetwork('tenant'));
      return { network, table: network.table('t', utf8(), { lifetime: 'network' }) };
    };
    const [first, second] = [await open(1), await open(2)];
    first.table.set('deleted', 'v');
    await shop.sleep(1_000);
    second.table.delete('deleted');
    first.table.set('kept', 'v');
    for (const { network } of [first, second]) network.leave();
    for (const words of [[], ['tenant'], ['tenant', 't']]) {
      const { exitCode, output } = await shop.run(['export', ...words]);
      assert.deepEqual(output.split('\n').slice(1, -2), [
        '{"network":"tenant","table":"t","key":"kept","value":"v"}',
      ]);
      assert.equal(exitCode, 0);
    }
    await shop.close();
  },
);

slow('import restores the networks with and without members', async () => {
  const shop = await Shop.of(2);
  const idle = await shop.settle(shop.node(1).db.joinNetwork('idle'));
  idle.table('t', utf8(), { lifetime: 'network' }).set('k', 'v');
  idle.leave();
  shop.flags(1).set('checkout', true);
  await shop.sleep(1_000);
  const { output: input } = await shop.run(['export']);
  shop.flags(1).delete('checkout');
  const { exitCode, told } = await shop.run(['import', 'backup'], { input });
  assert.deepEqual([exitCode, shop.flags(2).get('checkout')], [0, true]);
  assert.doesNotMatch(told.join(), /left out/);
  await shop.close();
});

slow('export fails while only a failed member has a network, until that is forgotten', async () => {
  const shop = await Shop.of(2, { tables: { copies: 1 } });
  for (const at of [1, 2]) {
    const held = await shop.settle(shop.node(at).db.joinNetwork(`tenant-${at}`));
    held.table('t', utf8(), { lifetime: 'network' }).set('k', 'v');
    held.leave();
  }
  await shop.sleep(1_000);
  await shop.settle(shop.node(2).db.close());
  await shop.sleep(20_000);
  const { exitCode, told } = await shop.run(['export']);
  assert.match(told.join(), /may be incomplete: tenant-2: .* failed member d2/);
  assert.deepEqual([exitCode, (await shop.run(['export', 'tenant-1'])).exitCode], [1, 0]);
  await shop.run(['forget', 'd2']);
  assert.equal((await shop.run(['export'])).exitCode, 0);
  await shop.close();
});

slow(
  'doctor names a silent holder, and forget ends the wait of members that know it only by report',
  async () => {
    const shop = await Shop.of(2, { tables: { copies: 1 } });
    const held = await shop.settle(shop.node(2).db.joinNetwork('tenant'));
    held.table('t', utf8(), { lifetime: 'network' }).set('k', 'v');
    await shop.sleep(1_000);
    const { db, host } = await shop.spawnDb({ encryption: { keys: [KEY] } });
    for (const other of [host, shop.node(1).host]) shop.network.cut(other, shop.node(2).host);
    await shop.sleep(20_000);
    db.on('warning', () => undefined);
    await shop.settle(db.join([shop.node(1).host]));
    await shop.settle(db.joinNetwork('shop'));
    await shop.settle(shop.node(1).db.stop());
    const network = await db.joinNetwork('tenant', { waitForSync: false });
    await shop.sleep(15_000);
    const run = (...args: string[]) => shop.run([...args, '--seed', host]);
    assert.match(
      (await run('doctor')).output,
      /may still run \(d2\)[^]*fix: .*run networkdb forget d2/,
    );
    assert.equal((await run('forget', 'd2')).output, 'd2 was forgotten by 1 member\n');
    await shop.settle(network.ready({ timeoutMs: 5_000 }));
    await shop.close();
  },
);

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { bytes, json, utf8 } from '../../../src/networkdb/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { runCommand } from '../../support/command.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * Tests `networkdb tables`, `get`, `watch`, `keys` and `top` against simulated clusters.
 */

const KEY = '07'.repeat(32);
const encryption = { keys: [KEY] };
const withKey = ['--seed', '10.1.0.1', '--key-file', '-'];
const typed = { input: KEY };

/** Three members, of which the last two are on the network `shop`. */
async function shop(): Promise<DbCluster> {
  const cluster = new DbCluster();
  const [, ...others] = await cluster.spawnJoinedDbs(3, { encryption });
  for (const { db } of others) {
    const network = await cluster.settle(db.joinNetwork('shop'));
    network.table('services', json()).set(db.name, { port: 80 });
    network.table('flags', utf8(), { lifetime: 'network' }).set(`dark-${db.name}`, 'on\u001b[2J');
    network.table('raw', bytes).set(db.name, Uint8Array.of(0xff, 0));
  }
  cluster.runFor(5_000);
  return cluster;
}

slow(
  'status shows the bytes in the tables beside its verdict, and tables --json lists them all',
  async () => {
    const cluster = await shop();
    const { told } = await runCommand(cluster, ['status', ...withKey], typed);
    assert.equal(told.at(-1), 'tables: 60 B (shop/services 26 B, shop/flags 26 B, shop/raw 8 B)');
    const { output } = await runCommand(cluster, ['tables', '--json', ...withKey], typed);
    assert.match(output, /"table": ?"raw",\s*"entries": ?2,\s*"bytes": ?8,/);
    await cluster.close();
  },
);

slow('tables shows entry and member counts, even if the seed is not on the network', async () => {
  const cluster = await shop();
  const { output, exitCode, told } = await runCommand(cluster, ['tables', ...withKey], typed);
  assert.deepEqual([exitCode, told], [0, []]);
  assert.deepEqual(output.replaceAll(/ +/g, ' ').split('\n'), [
    'NETWORK TABLE ENTRIES MEMBERS MISSING AT COPIES',
    'shop flags 2 2 0 - d2 on 10.1.0.2, d3 on 10.1.0.3',
    'shop raw 2 2 0 - d2 on 10.1.0.2, d3 on 10.1.0.3',
    'shop services 2 2 0 - d2 on 10.1.0.2, d3 on 10.1.0.3',
    '',
  ]);
  await cluster.close();
});

slow('get reads a table or the value of a key from a member that has it', async () => {
  const cluster = await shop();
  const table = await runCommand(cluster, ['get', 'shop', 'services', ...withKey], typed);
  assert.match(table.output, /^d2 +d2 +\{"port":80\}\nd3 +d3 +\{"port":80\}$/m);
  const value = await runCommand(cluster, ['get', 'shop', 'services', 'd3', ...withKey], typed);
  assert.equal(value.output, '{"port":80}\n');
  const raw = await runCommand(cluster, ['get', 'shop', 'raw', 'd2', ...withKey], typed);
  assert.equal(raw.output, 'hex:ff00\n');
  const flag = ['get', 'shop', 'flags', 'dark-d2', ...withKey];
  assert.equal((await runCommand(cluster, flag, typed)).output, 'on\u001b[2J\n');
  const shown = await runCommand(cluster, flag, { ...typed, columns: 80 });
  assert.equal(shown.output, 'on\uFFFD[2J\n');
  const missing: readonly [args: string[], told: RegExp][] = [
    [['get', 'shop', 'services', 'x'], /there is no key "x" in the table "services"/],
    [['get', 'shop', 'x'], /there is no entry in the table "x"/],
    [['get', 'x', 'x'], /no member is on the network "x"/],
  ];
  for (const [args, told] of missing) {
    const result = await runCommand(cluster, [...args, ...withKey], typed);
    assert.equal(result.exitCode, 1);
    assert.match(result.told[0] ?? '', told);
  }
  await cluster.close();
});

slow(
  'watch prints current entries, then changes, and carries on until no member is left',
  async () => {
    const cluster = await shop();
    const [, second, third] = cluster.dbs;
    assert.ok(second !== undefined && third !== undefined);
    cluster.clock.schedule(5_000, () => {
      second.db.network('shop')?.table('services', json()).delete('d2');
    });
    cluster.clock.schedule(10_000, () => void second.db.close());
    cluster.clock.schedule(15_000, () => void third.db.close());
    const args = ['watch', 'shop', 'services', '--seed', second.host, '--key-file', '-'];
    const { output, told, exitCode } = await runCommand(cluster, args, typed);
    assert.deepEqual(output.replaceAll(/ +/g, ' ').split('\n'), [
      '+ shop services d2 d2 {"port":80}',
      '+ shop services d3 d3 {"port":80}',
      '- shop services d2 d2',
      '=',
      '+ shop services d3 d3 {"port":80}',
      '',
    ]);
    assert.equal(exitCode, 3);
    assert.deepEqual(told, [
      'note: the watch at d2 has ended; watching at d3',
      'networkdb: d3 has ended the watch, and no other member takes it',
    ]);
    await cluster.close();
  },
);

slow('keys shows fingerprints and reports differences between members', async () => {
  const cluster = await shop();
  const same = await runCommand(cluster, ['keys', ...withKey], typed);
  assert.match(same.output, /^d1 +[0-9a-f]{8} +-$/m);
  assert.deepEqual([same.exitCode, same.told], [0, []]);
  cluster.dbs[1]?.db.keyring.add('08'.repeat(32));
  const other = await runCommand(cluster, ['keys', ...withKey], typed);
  assert.equal(other.exitCode, 1);
  assert.match(other.output, /^d2 +[0-9a-f]{8} +[0-9a-f]{8} +1$/m);
  assert.ok(!other.output.includes('0808'));
  await cluster.close();
});

slow('top shows totals and rates within 100 columns and 30 lines', async () => {
  const cluster = new DbCluster();
  await cluster.spawnJoinedDbs(30, { encryption });
  const { output, exitCode } = await runCommand(cluster, ['top', ...withKey], typed);
  const lines = output.trimEnd().split('\n');
  assert.equal(lines.length, 30);
  assert.ok(lines.every((line) => line.length <= 100));
  assert.match(lines[0] ?? '', /^30 members: 30 alive$/);
  assert.match(lines[1] ?? '', /^[1-9]\d* packets\/s sent, \d+ KB\/s/);
  assert.match(lines[3] ?? '', /^d\d+ +alive +\d+ +0 +\d+ +\d+ +\d+$/);
  assert.equal(exitCode, 0);
  await cluster.close();
});

test('table commands fail against Go members', async () => {
  const group = new MemberCluster();
  await group.spawnJoined(2, { wire: 'memberlist' });
  for (const args of [['tables'], ['get', 'a', 'b'], ['watch']]) {
    const { told, exitCode } = await runCommand(group, [...args, '-s', '10.0.0.1']);
    assert.deepEqual([exitCode, told.length], [1, 1]);
    assert.match(told[0] ?? '', /only members that run networkdb can/);
  }
  await group.close();
});

slow('rotate-key installs a new key, and the command still works with the old one', async () => {
  const cluster = await shop();
  const { output, exitCode, told } = await runCommand(cluster, ['rotate-key', ...withKey], typed);
  const [, fingerprint = ''] = /^all members use ([0-9a-f]{8}) to encrypt$/m.exec(output) ?? [];
  assert.deepEqual([exitCode, told], [0, [`the members are switching to the key ${fingerprint}`]]);
  for (const { db } of cluster.dbs) {
    assert.deepEqual(
      db.keyring.list().map((key) => key.fingerprint),
      [fingerprint],
    );
  }
  const after = await runCommand(cluster, ['keys', ...withKey], typed);
  assert.deepEqual([after.exitCode, after.told], [0, []]);
  assert.match(after.output, new RegExp(`^d1 +${fingerprint} +-$`, 'm'));
  await cluster.close();
});

slow('rotate-key asks a member that it cannot reach through others', async () => {
  const cluster = await shop();
  const hosts = cluster.dbs.map(({ host }) => host);
  cluster.network.dropDial = (from, to) => !hosts.includes(from) && to.host === hosts[1];
  const { output, exitCode } = await runCommand(cluster, ['rotate-key', ...withKey], typed);
  assert.match(output, /^all members use/);
  assert.equal(exitCode, 0);
  await cluster.close();
});

slow('rotate-key does not report success for a member that nobody can ask', async () => {
  const cluster = await shop();
  const hosts = cluster.dbs.map(({ host }) => host);
  cluster.network.dropDial = (_from, to) => to.host === hosts[1];
  const { output, exitCode } = await runCommand(cluster, ['rotate-key', ...withKey], typed);
  assert.match(output, /^these members have not confirmed the new key: .*d2/);
  assert.equal(exitCode, 1);
  await cluster.close();
});

slow('get --prefix prints only the matching entries, and counts no others as omitted', async () => {
  const cluster = await shop();
  const get = (...args: string[]) =>
    runCommand(cluster, ['get', 'shop', 'flags', ...args, ...withKey], typed);
  const { output, told } = await get('--prefix', 'dark-d2', '--json');
  const { entries, omitted } = JSON.parse(output) as {
    entries: { key: string }[];
    omitted?: number;
  };
  assert.deepEqual([entries.map(({ key }) => key), omitted, told], [['dark-d2'], undefined, []]);
  assert.equal((await get('--prefix', 'dark-')).output.match(/^dark-/gm)?.length, 2);
  const none = await get('--prefix', 'light');
  assert.equal(none.exitCode, 1);
  assert.match(none.told.join(), /no key with the prefix "light" in the table "flags"/);
  assert.equal((await get('dark-d2', '--prefix', 'dark')).exitCode, 2);
  await cluster.close();
});

slow('status --json has the options of the member that it has connected to', async () => {
  const cluster = new DbCluster();
  const { db, host } = (await cluster.spawnJoinedDbs(2, { encryption }))[1]!;
  const args = ['status', '--json', '--seed', host, '--key-file', '-'];
  const { output } = await runCommand(cluster, args, typed);
  const { options } = JSON.parse(output) as { options: { nodeName: string } };
  assert.equal(options.nodeName, db.name);
  assert.deepEqual(options, db.options);
  await cluster.close();
});

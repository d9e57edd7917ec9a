import assert from 'node:assert/strict';

import type * as Run from '../../../src/tools/cli/run.ts';
import type * as Survey from '../../../src/tools/survey/index.ts';
import type * as Cron from '../../../src/add-ons/cron/index.ts';
import * as Registry from '../../../src/add-ons/registry/index.ts';
import { utf8 } from '../../../src/index.ts';
import { NetworkDB } from '../../../src/networkdb/index.ts';
import { VERSION } from '../../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { loadRelease } from '../../../testkit/released.ts';
import { recordingTerminal, runCommand, settleFully } from '../../support/command.ts';
import { needs } from '../../support/releases.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/*
 * Tests the CLI against members of 0.1, which predates it, and of 0.2, and the CLI of 0.2 against today's members.
 */

const KEY = '07'.repeat(32);

for (const wire of ['protobuf', 'memberlist'] as const) {
  slow(`members of 0.1 are shown and not disturbed: ${wire}`, needs('0.1'), async () => {
    const released = await loadRelease('0.1');
    const cluster = new DbCluster();
    const dbs: NetworkDB[] = [];
    for (const [at, Class] of [released.NetworkDB, released.NetworkDB, NetworkDB].entries()) {
      const host = `10.2.0.${at + 1}`;
      const runtime = createMemoryRuntime({ network: cluster.network, host, seed: at + 50 });
      const options = {
        nodeName: `n${at}`,
        bindAddress: host,
        encryption: { keys: [new Uint8Array(32).fill(7)] },
      };
      const db = await cluster.settle(Class.create({ ...options, wire, runtime }));
      if (at > 0) await cluster.settle(db.join(['10.2.0.1']));
      await cluster.settle(db.joinNetwork('shop'));
      dbs.push(db);
    }
    cluster.runFor(5_000);
    const asked = ['--seed', '10.2.0.1', '--wire', wire, '--key-file', '-'];
    const [members, doctor, tables] = [
      await runCommand(cluster, ['members', ...asked], { input: KEY }),
      await runCommand(cluster, ['doctor', ...asked], { input: KEY }),
      await runCommand(cluster, ['tables', ...asked], { input: KEY }),
    ];
    assert.match(members.output, /^n0 +10\.2\.0\.1:7946 +alive +- +[\d.]+( +-){6}$/m);
    assert.match(members.output, new RegExp(`^n2 .* ${VERSION} `, 'm'));
    assert.match(doctor.output, /^3 members, 1 of them answered queries: nothing is wrong$/m);
    assert.match(tables.output, /^shop +- +0 +1 +0 +-$/m);
    assert.deepEqual([members.exitCode, doctor.exitCode, tables.exitCode], [0, 0, 0]);
    for (const db of dbs) {
      const { counters } = db.stats().membership;
      const complaints = Object.keys(counters).filter((name) => /^warnings|rejected/.test(name));
      assert.deepEqual(complaints, []);
      assert.equal(db.members().length, 3);
      await cluster.settle(db.close());
    }
  });
}

slow(
  'members of 0.2 are surveyed, and the commands say what they cannot do',
  needs('0.2'),
  async () => {
    const released = await loadRelease('0.2');
    const { cronCoordinator } = await loadRelease<typeof Cron>('0.2', 'cron/index.js');
    const shop = new Shop();
    for (const at of [1, 2]) {
      const host = `10.2.0.${at}`;
      const runtime = createMemoryRuntime({ network: shop.network, host, seed: at });
      const options = {
        nodeName: `old${at}`,
        bindAddress: host,
        encryption: { keys: [KEY] },
        runtime,
      };
      const db = await shop.settle(released.NetworkDB.create(options));
      shop.dbs.push({ db, runtime, host });
      await shop.settle(db.join(['10.2.0.1']));
      await shop.settle(db.joinNetwork('shop'));
    }
    const network = shop.node(1).db.network('shop')!;
    void cronCoordinator(network).run('report', () => undefined);
    network.presence('room', released.json()).track('ada', 1);
    await shop.sleep(3_000);
    const status = await shop.run(['status']);
    assert.equal(status.output, 'shop: OK, 2 members\n');
    assert.match(
      status.told.join(),
      /members of 0\.2 \(old1, old2\) do not report table checksums/,
    );
    assert.match((await shop.run(['cron'])).output, /^shop +report +old1 +\S+Z +- /m);
    assert.match((await shop.run(['presence', 'shop', 'room'])).output, /^ada +old1 +1$/m);
    const set = ['set', 'shop', 'flags', 'a', '1'];
    for (const args of [set, ['export']]) {
      const { exitCode, output, told } = await shop.run(args);
      assert.deepEqual([exitCode, output], [1, '']);
      assert.match(told.join(), /run 0\.2, which cannot do this/);
    }
    await shop.add();
    await shop.sleep(2_000);
    assert.match((await shop.run(set)).output, /3 of 3 members hold the change/);
    const flags = network.table('flags', released.json(), { lifetime: 'network' });
    assert.equal(flags.get('a'), 1);
    const ban = await shop.run(['set', 'shop', 'bans', 'ada', '1', '--ttl-ms', '60000']);
    assert.match(ban.output, /1 of 1 member holds the change; members of 0\.2 \(old1, old2\)/);
    assert.equal((await shop.run(['get', 'shop', 'bans', 'ada'])).output, '1\n');
    await shop.sleep(2_000);
    for (const command of ['tables', 'export'])
      assert.equal((await shop.run([command])).exitCode, 0, command);
    shop.split(1);
    await shop.sleep(90_000);
    const split = await shop.run(['status', '--seed', '10.2.0.1,10.2.0.2']);
    assert.match(split.output, /SPLIT.*\n {2}d1 old2 \| old1 +UDP and TCP are blocked/);
    await shop.close();
  },
);

slow("the command line of 0.2 works with today's members", needs('0.2'), async () => {
  const { run } = await loadRelease<typeof Run>('0.2', 'cli/run.js');
  const shop = await Shop.of(3);
  shop.flags(1).set('checkout', true);
  await shop.kill(3);
  await shop.sleep(120_000);
  const expected: Readonly<Record<string, RegExp>> = {
    members: /^d2 +\S+ +alive +- +[\d.]+ +0 +0 +1 /m,
    doctor: /^2 members, 2 of them answered queries: nothing is wrong\n$/,
    tables: /^shop +flags +1 +2 +0 +-$/m,
    'get shop flags checkout': /^true\n$/,
    reach: /1 pairs of 2 members, 0 with a fault/,
    keys: /^d1 +[\da-f]{8} +-$/m,
    top: /^2 members: 2 alive$/m,
    'rotate-key': /^all members use/,
  };
  let seed = 0;
  for (const [args, pattern] of Object.entries(expected)) {
    const all = [...args.split(' '), '--seed', '10.1.0.1', '--key-file', '-'];
    const { terminal, output } = recordingTerminal(all, { input: KEY });
    const makeRuntime = () =>
      createMemoryRuntime({
        network: shop.network,
        host: `10.8.0.${(seed += 1)}`,
        seed: 900 + seed,
      });
    assert.equal(await settleFully(shop, run(terminal, makeRuntime)), 0, args);
    assert.match(output(), pattern);
  }
  await shop.close();
});

slow('keys says that members of 1.2 cannot report their key files', needs('1.2'), async () => {
  const released = await loadRelease('1.2');
  const shop = await Shop.of(1);
  const host = '10.2.0.1';
  const runtime = createMemoryRuntime({ network: shop.network, host, seed: 9 });
  const options = { nodeName: 'old', bindAddress: host, encryption: { keys: [KEY] }, runtime };
  const db = await shop.settle(released.NetworkDB.create(options));
  shop.dbs.push({ db, runtime, host });
  await shop.settle(db.join([shop.node(1).host]));
  const { exitCode, told } = await shop.run(['keys']);
  assert.match(told.join(), /1\.2 or earlier \(old\) cannot report their key files/);
  assert.equal(exitCode, 0);
  await shop.close();
});

slow('1.5 gives whole values, and its tools read recorded events', needs('1.5'), async () => {
  const released = await loadRelease('1.5');
  const { registry } = await loadRelease<typeof Registry>('1.5', 'add-ons/registry/index.js');
  const old = await loadRelease<typeof Survey>('1.5', 'tools/survey/index.js');
  const shop = await Shop.of(1);
  const host = '10.2.0.1';
  const runtime = createMemoryRuntime({ network: shop.network, host, seed: 9 });
  const options = { nodeName: 'old', bindAddress: host, encryption: { keys: [KEY] }, runtime };
  const db = await shop.settle(released.NetworkDB.create(options));
  shop.dbs.push({ db, runtime, host });
  await shop.settle(db.join([shop.node(1).host]));
  registry(await shop.settle(db.joinNetwork('shop')), 'orders', utf8()).register('x'.repeat(300));
  Registry.registry(shop.node(1).db.network('shop')!, 'orders', utf8()).register('new', {
    check: () => false,
  });
  await shop.sleep(5_000);
  assert.match((await shop.run(['services', 'orders', '--json'])).output, /"value": "x{300}"/);
  const surveyor = new old.Surveyor(db.queries, () => [db.localMember]);
  const members = old.answeredOf(await settleFully(shop, surveyor.inquire()));
  const events = await settleFully(shop, new old.Timeline(db.queries).update(members));
  assert.ok(events.some(({ text }) => text === 'shop/orders on d1: its check failed'));
  await shop.close();
});

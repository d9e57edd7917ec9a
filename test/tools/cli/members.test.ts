import assert from 'node:assert/strict';
import { test } from 'node:test';

import { json } from '../../../src/networkdb/index.ts';
import { VERSION } from '../../../src/runtime/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { runCommand } from '../../support/command.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/*
 * Tests `networkdb members` against simulated clusters, using the real wire format.
 */

const KEY = '07'.repeat(32);
const encryption = { keys: [KEY] };
const withKey = ['--seed', '10.1.0.1', '--key-file', '-'];

interface Shown {
  readonly members: readonly Record<string, unknown>[];
}

slow('members report their status, and the command does not join the cluster', async () => {
  const cluster = new DbCluster();
  const nodes = await cluster.spawnJoinedDbs(3, { encryption });
  const [first] = nodes;
  for (const { db } of nodes) {
    const network = await cluster.settle(db.joinNetwork('shop'));
    network.table('services', json()).set(db.name, 1);
  }
  cluster.runFor(5_000);
  const result = await runCommand(cluster, ['members', '--json', ...withKey], { input: KEY });
  assert.deepEqual(result.told, []);
  const { members } = JSON.parse(result.output) as Shown;
  assert.deepEqual(
    members.map(({ name, state, entries, missingEntries, version }) => {
      return { name, state, entries, missingEntries, version };
    }),
    ['d1', 'd2', 'd3'].map((name) => {
      return { name, state: 'alive', entries: 3, missingEntries: 0, version: VERSION };
    }),
  );
  assert.ok(members.every(({ upMs }) => Number(upMs) >= 5_000));
  assert.ok(members.every(({ roundTripMs }) => Number(roundTripMs) < 100));
  assert.equal(result.exitCode, 0);
  cluster.runFor(5_000);
  for (const { db } of nodes) {
    const { knownNodes, counters } = db.stats().membership;
    assert.equal(knownNodes, 3);
    assert.deepEqual(
      Object.keys(counters).filter((name) => name.startsWith('warnings.')),
      [],
    );
  }
  assert.equal(first?.db.stats().membership.counters['questions.answered'], 1);
  await cluster.close();
});

slow('an unreachable member is listed with its accusers, and the exit code is 1', async () => {
  const cluster = new DbCluster();
  const nodes = await cluster.spawnJoinedDbs(4, { encryption });
  const lost = nodes[3];
  assert.ok(lost !== undefined);
  for (const { host } of nodes) if (host !== lost.host) cluster.network.cut(host, lost.host);
  const isSuspected = (): boolean =>
    nodes.slice(0, 3).every(({ db }) => db.member(lost.db.name)?.state === 'suspect');
  assert.ok(cluster.runUntil(isSuspected, 20_000));
  const { output, exitCode } = await runCommand(cluster, ['members', ...withKey], { input: KEY });
  const line = output.split('\n').find((each) => each.startsWith('d4'));
  assert.match(line ?? '', /^d4 +10\.1\.0\.4:7946 +suspect +d[123]/);
  assert.equal(exitCode, 1);
  await cluster.close();
});

test('the memberlist wire is detected, and unknown fields show dashes', async () => {
  const group = new MemberCluster();
  await group.spawnJoined(2, { wire: 'memberlist' });
  const { output, exitCode } = await runCommand(group, ['members', '-s', '10.0.0.1']);
  const [, first = ''] = output.split('\n');
  assert.match(first, /^n1 +10\.0\.0\.1:7946 +alive +- +[\d.]+( +-){5}$/);
  assert.equal(exitCode, 0);
  await group.close();
});

// @shows diagnostics-1
test('without a key, members answer only their own machine, and the command says so', async () => {
  const cluster = new DbCluster();
  await cluster.spawnJoinedDbs(2);
  const result = await runCommand(cluster, ['members', '-s', '10.1.0.1']);
  assert.match(result.output, /^d1 +10\.1\.0\.1:7946 +alive/m);
  assert.equal(result.told.length, 1);
  assert.match(result.told[0] ?? '', /d1 and 1 more: .*the cluster has no key, so only processes/);
  await cluster.close();
});

// @shows diagnostics-1
slow('with a key, members answer only a command that has the key', async () => {
  for (const wire of ['protobuf', 'memberlist'] as const) {
    const cluster = new DbCluster();
    await cluster.spawnJoinedDbs(2, { wire, encryption });
    const keyless = await runCommand(cluster, ['members', '-s', '10.1.0.1']);
    const wrong = await runCommand(cluster, ['members', ...withKey], { input: '08'.repeat(32) });
    for (const { exitCode, output } of [keyless, wrong])
      assert.deepEqual([exitCode, output], [3, '']);
    const right = await runCommand(cluster, ['members', ...withKey], { input: KEY });
    assert.match(right.output, /^d2 .* alive/m);
    await cluster.close();
  }
});

slow(
  'a usage or configuration error prints its cause on one line and sets the exit code',
  async () => {
    const cluster = new DbCluster();
    await cluster.spawnDb({ encryption });
    await cluster.spawnDb({ label: 'prod' });
    const cases: readonly [args: string[], input: string, exitCode: number, told: RegExp][] = [
      [['members', '-s', '10.1.0.1'], '', 3, /encrypted: set CLUSTER_KEYS, or give --key-file/],
      [['members', ...withKey], '08'.repeat(32), 3, /do not use this key/],
      [['members', ...withKey], 'abc', 2, /no key from standard input: line 1 is not a key/],
      [['members', ...withKey], '', 2, /no key from standard input: it holds no key/],
      [['members', '-s', '10.1.0.2'], '', 3, /has a label: give it with --label/],
      [['members', '-s', '10.1.0.2', '-l', 'test'], '', 3, /a label other than "test"/],
      [['members', '-s', '10.1.0.77'], '', 3, /10\.1\.0\.77:7946/],
      [['members', '-s', 'a:b'], '', 2, /"a:b" is not an address/],
      [['members', '-s', ' '], '', 2, /--seed is empty/],
      [['members', '-s', '10.1.0.1', '--wire', 'memberlist'], '', 3, /wire \(--wire\)/],
      [['members', '--key-file', 'missing'], '', 2, /there is no file missing/],
      [['members', '--key', KEY], '', 2, /do not pass a key as an argument/],
      [['members', '--seeed', 'x'], '', 2, /Unknown option '--seeed'/],
      [['set', 'shop', 'flags', 'n', '-1'], '', 2, /put -- before a negative number/],
      [['members', 'x'], '', 2, /type: networkdb members/],
      [['memebrs'], '', 2, /there is no command "memebrs"/],
      [['members', '--wire', 'http'], '', 2, /--wire must be protobuf or memberlist/],
    ];
    for (const [args, input, exitCode, told] of cases) {
      const result = await runCommand(cluster, args, { input });
      assert.equal(result.told.length, 1, args.join(' '));
      assert.match(result.told[0] ?? '', told);
      assert.ok(!(result.told[0] ?? '').includes(KEY));
      assert.deepEqual([result.exitCode, result.output], [exitCode, ''], args.join(' '));
    }
    await cluster.close();
  },
);

test('keys are read from every key file format and from an environment file', async () => {
  const cluster = new DbCluster();
  await cluster.spawnDb({ encryption, label: 'prod' });
  const files = [
    `networkdb-keys 1\r\ncluster "prod"\r\nhex:${KEY.toUpperCase()}\r\n`,
    `cluster "prod"\nPORT=8080\n\nexport CLUSTER_KEY=${KEY}\n`,
    `# of prod\ncluster "prod"\n${btoa('\x07'.repeat(32))}`,
  ];
  for (const input of files) {
    const { exitCode, told } = await runCommand(cluster, ['members', ...withKey], { input });
    assert.deepEqual([exitCode, told], [0, []]);
  }
  await cluster.close();
});

test('the command reads seeds from NETWORKDB_SEEDS', async () => {
  const group = new MemberCluster();
  await group.spawnJoined(2);
  process.env['NETWORKDB_SEEDS'] = '10.0.0.2';
  try {
    const { output } = await runCommand(group, ['members']);
    assert.match(output, /^n1 /m);
  } finally {
    delete process.env['NETWORKDB_SEEDS'];
  }
  await group.close();
});

slow('2,000 unresponsive members are still listed in time', async () => {
  const group = new MemberCluster();
  const peer = await RawPeer.start(group, { host: '10.0.9.9' });
  const nodes = Array.from({ length: 2_000 }, (_, at) => {
    const address = Uint8Array.of(10, 5, at >> 8, at & 255);
    return peer.node({ name: `m${at}\u001b[2J`, address });
  });
  peer.onRequest = () => peer.pushPull(nodes, false);
  const began = group.clock.now();
  const { output, told, exitCode } = await runCommand(group, ['members', '-s', '10.0.9.9']);
  assert.ok(group.clock.now() - began < 20_000);
  assert.equal(output.split('\n').length, 2_002);
  assert.ok(!output.includes('\u001b') && output.includes('m7\\u{1b}[2J'));
  assert.match(told[0] ?? '', /and \d+ more: not asked/);
  assert.equal(exitCode, 0);
  await group.settle(peer.close());
});

slow(
  "each member's networks come last, or below the table if the terminal is too narrow",
  async () => {
    const shop = await Shop.of(4);
    await shop.settle(shop.node(2).db.joinNetwork('billing'));
    shop.node(4).db.network('shop')!.leave();
    const { members } = JSON.parse(
      (await shop.run(['members', '--json'], { columns: 80 })).output,
    ) as Shown;
    assert.deepEqual(
      members.map((member) => Object.entries(member).at(-1)),
      [['shop'], ['billing', 'shop'], ['shop'], []].map((networks) => ['networks', networks]),
    );
    for (const screen of [{}, { columns: 160 }]) {
      const { output } = await shop.run(['members'], screen);
      assert.match(
        output,
        /HOST +NETWORKS\nd1 .* shop\nd2 .* billing,shop\nd3 .* shop\nd4 .* \(none\)\n$/,
      );
    }
    const { output } = await shop.run(['members'], { columns: 80 });
    assert.match(output, /\n\non shop: d1 d3\non billing, shop: d2\non no network: d4\n$/);
    await shop.close();
  },
);

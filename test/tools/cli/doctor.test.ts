import assert from 'node:assert/strict';
import { test } from 'node:test';

import { untestedNotes } from '../../../src/tools/cli/output.ts';
import { json } from '../../../src/networkdb/index.ts';
import type { Surveyed } from '../../../src/tools/survey/index.ts';
import { chooseForPaths } from '../../../src/tools/survey/index.ts';
import { findUnanswered } from '../../../src/tools/survey/verdict/reach.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { runCommand } from '../../support/command.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * Tests `networkdb doctor` and `networkdb reach` on simulated clusters with injected faults.
 */

const KEY = '07'.repeat(32);
const encryption = { keys: [KEY] };
const withKey = ['--seed', '10.1.0.1', '--key-file', '-'];
const typed = { input: KEY };

interface Finding {
  readonly problem: string;
  readonly fix: string;
}

async function findings(cluster: DbCluster): Promise<readonly Finding[]> {
  const { output } = await runCommand(cluster, ['doctor', '--json', ...withKey], typed);
  return (JSON.parse(output) as { findings: Finding[] }).findings;
}

slow('a healthy cluster gives no finding', async () => {
  const cluster = new DbCluster();
  await cluster.spawnJoinedDbs(5, { encryption });
  cluster.runFor(30_000);
  const { exitCode, output, told } = await runCommand(cluster, ['doctor', ...withKey], typed);
  assert.deepEqual(told, [
    'note: d1, d2, d3, d4, d5 have joined no network, so they hold no tables yet',
  ]);
  assert.equal(output, '5 members, 5 of them answered queries: nothing is wrong\n');
  assert.equal(exitCode, 0);
  await cluster.close();
});

slow('with UDP blocked between two of five members, reach and doctor name the pair', async () => {
  const cluster = new DbCluster();
  await cluster.spawnJoinedDbs(5, { encryption });
  cluster.network.cut('10.1.0.2', '10.1.0.4', 'both', 'packets');
  cluster.runFor(2_000);
  const reach = await runCommand(cluster, ['reach', ...withKey], typed);
  const [, first = '', second = ''] = reach.output.split('\n');
  assert.match(first, /^d2 +d4 +no +both ways +- +- +UDP blocked$/);
  assert.match(second, /^d1 +d2 +yes +both ways +[\d.]+ +1400 +-$/);
  assert.match(reach.output, /\n10 pairs of 5 members, 1 with a fault\n$/);
  assert.equal(reach.exitCode, 1);
  const [found, ...others] = await findings(cluster);
  assert.match(found?.problem ?? '', /^TCP works but UDP is blocked between d2 and d4$/);
  assert.match(found?.fix ?? '', /allow inbound UDP/);
  assert.deepEqual(others, []);
  await cluster.close();
});

slow('reach reports a small path MTU and one-way TCP', async () => {
  const cluster = new DbCluster();
  await cluster.spawnJoinedDbs(3, { encryption });
  cluster.network.dropPacket = (from, to, bytes) =>
    bytes.length > 1_300 && [from.host, to.host].sort().join() === '10.1.0.1,10.1.0.2';
  cluster.network.dropDial = (from, to) => from === '10.1.0.3' && to.host === '10.1.0.1';
  const { output } = await runCommand(cluster, ['reach', '--json', ...withKey], typed);
  const { pairs } = JSON.parse(output) as {
    pairs: readonly { members: string[]; fault: string | null; packetBytes: number }[];
  };
  const faults = Object.fromEntries(pairs.map((each) => [each.members.join(), each]));
  assert.equal(faults['d1,d2']?.fault, 'small packets');
  assert.equal(faults['d1,d2'].packetBytes, 1_232);
  assert.equal(faults['d1,d3']?.fault, 'TCP one way');
  assert.equal(faults['d2,d3']?.fault, null);
  const some = await runCommand(cluster, ['reach', 'd2', 'd3', ...withKey], typed);
  assert.match(some.output, /1 pairs of 2 members, 0 with a fault/);
  const none = await runCommand(cluster, ['reach', 'd9', ...withKey], typed);
  assert.deepEqual(none.told, ['networkdb: there is no member "d9"']);
  await cluster.close();
});

slow('five staged faults are found, each with its fix', async () => {
  const cluster = new DbCluster();
  const limits = { maxEntries: 10 };
  const nodes = await cluster.spawnJoinedDbs(5, { encryption, limits });
  const [first, second] = nodes;
  assert.ok(first !== undefined && second !== undefined);
  const network = await cluster.settle(first.db.joinNetwork('shop'));
  for (let i = 0; i < 9; i += 1) network.table('services', json()).set(`k${i}`, i);
  const twin = await cluster.spawnDb({ encryption, nodeName: 'd3' });
  await cluster.settle(twin.db.join([first.host]).catch(() => 0));
  const stranger = await cluster.spawnDb({ encryption: { keys: ['09'.repeat(32)] } });
  await assert.rejects(cluster.settle(stranger.db.join([first.host])));
  const slow = await cluster.spawnDb({ encryption, limits, profile: 'wan' });
  await cluster.settle(slow.db.join([first.host]));
  const lost = await cluster.spawnDb({ encryption, limits, advertiseAddress: '10.1.0.200' });
  await cluster.settle(lost.db.join([first.host]));
  const labelled = { encryption, label: 'test', bindPort: 7947 };
  const other = await cluster.spawnDb(labelled, stranger.host);
  await assert.rejects(cluster.settle(other.db.join([`${first.host}:7946`])));
  cluster.runFor(20_000);
  second.runtime.pause(3_000);
  cluster.runFor(10_000);
  const found = await findings(cluster);
  const expected: readonly [problem: RegExp, fix: RegExp][] = [
    [/^the event loop of d2 stalls: up to [23] s/, /worker thread/],
    [/the name d3 is used by both .* and 10\.1\.0\.6/, /unique nodeName/],
    [/WARN_FOREIGN_TRAFFIC.*10\.1\.0\.7.* key/, /to the sender/],
    [/WARN_FOREIGN_TRAFFIC.*10\.1\.0\.7.* label/, /to the sender/],
    [/^a different profile on d8: probe\.intervalMs 5000/, /same profile/],
    // It hears of each suspicion over its own streams, and so stays listed.
    [/^d9 at 10\.1\.0\.200:7946 .*nobody listens there/, /advertiseAddress/],
    [/^d1 has used 9 of 10 of limits\.maxEntries/, /raise limits\.maxEntries/],
  ];
  for (const [problem, fix] of expected) {
    const match = found.find((each) => problem.test(each.problem));
    assert.ok(match !== undefined, `${String(problem)} in ${JSON.stringify(found, null, 1)}`);
    assert.match(match.fix, fix);
  }
  await cluster.close();
});

slow(
  'doctor pings Go members from this machine, and reach explains why it cannot probe them',
  async () => {
    const group = new MemberCluster();
    await group.spawnJoined(3, { wire: 'memberlist' });
    const healthy = await runCommand(group, ['doctor', '-s', '10.0.0.1']);
    assert.match(healthy.output, /^3 members, 0 of them answered queries: nothing is wrong/);
    group.network.dropPacket = (_from, to) => to.host === '10.0.0.2';
    const { output, exitCode } = await runCommand(group, ['doctor', '-s', '10.0.0.1']);
    assert.match(output, /n2 at \S+ does not answer UDP pings from this machine/);
    assert.equal(exitCode, 1);
    assert.match(output, /fix: allow inbound UDP on that port/);
    group.network.dropPacket = null;
    assert.equal((await runCommand(group, ['doctor', '-s', '10.0.0.1'])).exitCode, 0);
    const reach = await runCommand(group, ['reach', '-s', '10.0.0.1']);
    assert.equal(reach.exitCode, 3);
    assert.match(reach.told[0] ?? '', /no member can test its connections/);
    await group.close();
  },
);

test('at most 50 members are probed, from every group, and the command says so', () => {
  const names = Array.from({ length: 60 }, (_, at) => `m${at + 10}`);
  const members = names.map((name) => ({ name, state: 'alive' }) as Surveyed);
  const survey = { members, groups: [names.slice(0, 59), ['m69']], silentSeeds: [] };
  const chosen = chooseForPaths(survey).map(({ name }) => name);
  assert.deepEqual(chosen, [...names.slice(0, 49), 'm69']);
  assert.match(untestedNotes(survey)[0] ?? '', /^tested 50 of 60 members/);
  assert.deepEqual(untestedNotes({ ...survey, members: members.slice(0, 50) }), []);
});

test('the MTU is named for a member that answers pings but lets a query time out, and not for a closed port', () => {
  const fixOf = (queryError: string): string => {
    const address = { host: '10.1.0.1', port: 7946 };
    const member = { name: 'd1', address, state: 'alive', canAnswer: true, roundTripMs: 1 };
    return findUnanswered({ members: [{ ...member, queryError }] } as never)[0]?.fix ?? '';
  };
  assert.match(fixOf('10.1.0.1:7946 did not answer in time'), /TCP needs the right MTU too/);
  assert.match(fixOf('10.1.0.1:7946 refuses connections'), /^allow inbound TCP/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeNodeEvent, GOSSIP_TYPE, wrapGossip } from '../../src/codec/index.ts';
import type { MemberlistDelegates, Warning } from '../../src/memberlist/index.ts';
import { watchStateSize } from '../../src/memberlist/push-pull/state-size.ts';
import { createMemoryRuntime } from '../../src/simulator/index.ts';
import { DbCluster } from '../../testkit/cluster.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import { recordingLogger } from '../support/ports/recording-logger.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { alive, ClaimsBench } from '../support/claims-bench.ts';
import { slow } from '../support/slow.ts';

/** Formats a warning, for example `WARN_LIMIT limits.maxMembers`. */
const shown = ({ code, fields: { option } }: Warning): string =>
  typeof option === 'string' ? `${code} ${option}` : code;

function benchWith(options: object, delegates: MemberlistDelegates = {}): [ClaimsBench, string[]] {
  const bench = new ClaimsBench(options, delegates);
  const told: string[] = [];
  bench.parts.events.listeners.on('warning', (warning) => told.push(shown(warning)));
  return [bench, told];
}

test('a full member table warns once a minute and counts every rejection', () => {
  const [bench, told] = benchWith({ limits: { maxMembers: 3 } });
  for (let i = 0; i < 6; i += 1) bench.claims.alive(alive(`a${i}`, 1));
  assert.deepEqual(told, ['WARN_LIMIT limits.maxMembers']);
  bench.clock.runFor(59_000);
  bench.claims.alive(alive('late', 1));
  assert.equal(told.length, 1);
  bench.clock.runFor(1_000);
  bench.claims.alive(alive('later', 1));
  assert.equal(told.length, 2);
  const counters = bench.parts.counters.snapshot();
  assert.equal(counters['claims.refused.limit'], 6);
  assert.equal(counters['warnings.WARN_LIMIT'], 2);
});

test('a full queue warns and counts the claims it drops', () => {
  const [bench, told] = benchWith({ limits: { maxQueuedBroadcasts: 64 } });
  for (let i = 0; i < 70; i += 1) bench.claims.alive(alive(`a${i}`, 1));
  assert.deepEqual(told, ['WARN_LIMIT limits.maxQueuedBroadcasts']);
  assert.equal(bench.parts.counters.snapshot()['claims.dropped'], 6);
});

test('a record too large for a packet causes a warning that names the member', () => {
  const [bench] = benchWith({});
  const warnings: Warning[] = [];
  bench.parts.events.listeners.on('warning', (warning) => warnings.push(warning));
  for (const incarnation of [1, 2])
    bench.claims.alive(alive('big', incarnation, { metadata: new Uint8Array(5_000) }));
  assert.equal(warnings.length, 1);
  assert.equal(warnings[0]?.code, 'WARN_OVERSIZE');
  assert.equal(warnings[0].fields['node'], 'big');
  assert.ok(Number(warnings[0].fields['sizeBytes']) > Number(warnings[0].fields['limitBytes']));
});

test('a delegate that keeps to its byte limit, as WARN_OVERSIZE advises, is sent', () => {
  const getBroadcasts = (overhead: number, limit: number) => [new Uint8Array(limit - overhead)];
  const [bench, told] = benchWith({}, { user: { getBroadcasts } });
  assert.deepEqual([bench.parts.sender.takeBroadcasts(1_000, false).length, told], [1, []]);
});

test('a delegate that exceeds its byte limit causes a warning', () => {
  const getBroadcasts = (): Uint8Array[] => [new Uint8Array(3_000)];
  const [bench, told] = benchWith({}, { user: { getBroadcasts } });
  assert.deepEqual(bench.parts.sender.takeBroadcasts(1_000, false), []);
  bench.parts.sender.takeBroadcasts(1_000, false);
  assert.deepEqual(told, ['WARN_OVERSIZE']);
  assert.equal(bench.parts.counters.snapshot()['hooks.oversizedBroadcasts'], 2);
});

slow('user state above 60 % of the push/pull limit warns on both sides', async () => {
  for (const [sizeBytes, expected] of [
    [12_582_912, []],
    [12_582_913, ['sent', 'received']],
  ] as const) {
    const group = new MemberCluster();
    const big = { user: { localState: () => new Uint8Array(sizeBytes) } };
    const a = await group.spawn({}, { delegates: big });
    const b = await group.spawn();
    const told: string[] = [];
    for (const { member } of [a, b]) {
      member.on('warning', ({ code, fields }) => {
        assert.equal(code, 'WARN_LIMIT');
        assert.equal(fields['limit'], 20_971_520);
        told.push(String(fields['way']));
      });
    }
    await group.settle(b.member.join([a.host]));
    await group.close();
    assert.deepEqual(told, expected);
  }
});

slow('a member table warns before it reaches its cap', async () => {
  const group = new MemberCluster();
  const nodes = [];
  for (let i = 0; i < 5; i += 1) nodes.push(await group.spawn({ limits: { maxMembers: 8 } }));
  const told: string[] = [];
  nodes[0]!.member.on('warning', (warning) => told.push(shown(warning)));
  for (const { member } of nodes.slice(1, 4)) await group.settle(member.join(['10.0.0.1']));
  group.runFor(31_000);
  assert.deepEqual(told, [], '4 of 8');
  await group.settle(nodes[4]!.member.join(['10.0.0.1']));
  group.runFor(59_000);
  assert.deepEqual(told, ['WARN_LIMIT limits.maxMembers'], '5 of 8, told once');
  await group.close();
});

slow('on the memberlist wire, member records count towards the push/pull limit', () => {
  const nodes = Array.from({ length: 30_000 }, (_, i) => ({
    ...alive(`member-${i}`, 1, { metadata: new Uint8Array(400) }),
    name: `member-${i}`,
    state: 'alive' as const,
  }));
  for (const [wire, expected] of [
    ['memberlist', ['WARN_LIMIT']],
    ['protobuf', []],
  ] as const) {
    const [bench, told] = benchWith({ wire });
    const message = { type: 'pushPull', join: false, nodes, userState: new Uint8Array(0) } as const;
    watchStateSize(bench.parts, 'received', message);
    assert.deepEqual(told, expected);
  }
});

test('exceeding the push/pull or relayed probe cap causes a warning', async () => {
  const group = new MemberCluster();
  const limits = { maxConcurrentPushPulls: 1, maxRelayedProbes: 1 };
  const node = await group.spawn({ limits });
  const told: string[] = [];
  node.member.on('warning', (warning) => told.push(shown(warning)));
  const raw = await RawPeer.start(group, { host: '10.0.9.9' });
  const requests = [1, 2, 3].map(() => raw.request(node, raw.pushPull()));
  await group.settle(Promise.all(requests));
  const source = { sourceAddress: Uint8Array.of(10, 0, 9, 9), sourcePort: 7946, sourceNode: 'raw' };
  const target = { target: Uint8Array.of(10, 0, 9, 8), port: 7946, wantsNack: false };
  for (const seq of [1, 2, 3])
    raw.send(node, { type: 'indirectPing', seq, node: 'x', ...source, ...target });
  group.runFor(10);
  assert.deepEqual(told, [
    'WARN_LIMIT limits.maxConcurrentPushPulls',
    'WARN_LIMIT limits.maxRelayedProbes',
  ]);
  await group.close();
  await group.settle(raw.close());
});

test('a hostile Lamport time causes a warning that is emitted, counted and logged', async () => {
  const cluster = new DbCluster();
  const logger = recordingLogger();
  const host = '10.1.0.50';
  const memory = createMemoryRuntime({ network: cluster.network, host, seed: 5 });
  const node = await cluster.spawnDb({ runtime: { ...memory, logger } }, host);
  const other = await cluster.spawnDb();
  const warnings: Warning[] = [];
  node.db.on('warning', (warning) => warnings.push(warning));
  await cluster.settle(node.db.join([other.host]));
  cluster.runFor(5_000);
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  const event = encodeNodeEvent({ kind: 'join', time: 2 ** 50, node: 'x' });
  const gossip = wrapGossip(GOSSIP_TYPE.nodeEvent, event);
  raw.sendMessage(node, Uint8Array.of(8, ...gossip));
  cluster.runFor(1_000);
  assert.deepEqual(
    warnings.map(({ code }) => code),
    ['WARN_HOSTILE_TIME'],
  );
  assert.equal(node.db.stats().membership.counters['warnings.WARN_HOSTILE_TIME'], 1);
  const lines = logger.lines.filter(({ fields }) => fields['code'] === 'WARN_HOSTILE_TIME');
  assert.deepEqual(
    lines.map(({ level }) => level),
    ['warn'],
  );
  await cluster.close();
  await cluster.settle(raw.close());
});

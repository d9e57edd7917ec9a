import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseJoinTarget } from '../../../src/cluster/join/join-targets.ts';
import type { JoinAttempt } from '../../../src/cluster/index.ts';
import { GossipError } from '../../../src/runtime/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const KEY = new Uint8Array(32).fill(1);
const OTHER_KEY = new Uint8Array(32).fill(2);

/** Asserts that the join fails and returns its attempts. */
async function attempts(
  cluster: MemberCluster,
  joining: Promise<number>,
): Promise<readonly JoinAttempt[]> {
  const error = await cluster.settle(
    joining.then(
      () => null,
      (e: unknown) => e,
    ),
  );
  assert.ok(error instanceof GossipError, 'it must fail');
  assert.equal(error.code, 'ERR_JOIN_FAILED');
  assert.ok(error.cause instanceof AggregateError);
  return error.fields['attempts'] as JoinAttempt[];
}

test('every form of join target is parsed', () => {
  const table: [string, string, number][] = [
    ['10.0.0.5', '10.0.0.5', 7000],
    ['10.0.0.5:9', '10.0.0.5', 9],
    ['seed.internal', 'seed.internal', 7000],
    ['seed.internal:9', 'seed.internal', 9],
    ['[::1]', '::1', 7000],
    ['[::1]:9', '::1', 9],
    ['::1', '::1', 7000],
    ['2001:db8::7', '2001:db8::7', 7000],
    ['api-1/10.0.0.5:9', '10.0.0.5', 9],
    ['api-1/[::1]:9', '::1', 9],
    ['api-1/seed', 'seed', 7000],
  ];
  for (const [target, host, port] of table) {
    assert.deepEqual(parseJoinTarget(target, 7000), { host, port }, target);
  }
  assert.deepEqual(parseJoinTarget({ host: '::1' }, 7000), { host: '::1', port: 7000 });
  assert.deepEqual(parseJoinTarget({ host: 'seed', port: 9 }, 7000), { host: 'seed', port: 9 });
});

test('an invalid join target is rejected before any seed is contacted', async () => {
  const bad = [
    '',
    ':80',
    'a:b',
    'a:0',
    'a:65536',
    'a:80000',
    '/10.0.0.1',
    'x/',
    '[::1]:',
    '[]:5',
    'a:b:c',
    'a b',
  ];
  for (const target of [...bad, { host: '' }, { host: 'a', port: 0 }]) {
    assert.throws(() => parseJoinTarget(target, 7000), { code: 'ERR_ARGUMENT_INVALID' });
  }
  const cluster = new MemberCluster();
  const node = await cluster.spawn();
  const seed = await cluster.spawn();
  const joining = node.member.join([seed.host, 'a:b']);
  await assert.rejects(cluster.settle(joining), { code: 'ERR_ARGUMENT_INVALID' });
  cluster.runFor(1000);
  assert.equal(node.member.memberCount, 1);
  await cluster.close();
});

slow('a join contacts every target and counts those that answered', async () => {
  const cluster = new MemberCluster();
  const seeds = [await cluster.spawn(), await cluster.spawn(), await cluster.spawn()];
  const node = await cluster.spawn();
  const warnings: string[] = [];
  node.member.on('warning', ({ code, message }) => warnings.push(`${code}: ${message}`));
  const targets = [...seeds.map(({ host }) => host), '10.0.0.99'];
  assert.equal(await cluster.settle(node.member.join(targets)), 3);
  assert.equal(node.member.memberCount, 4);
  assert.match(
    warnings.join('\n'),
    /^WARN_JOIN_PARTIAL: joined the cluster, but not through 10\.0\.0\.99\S* \(.+\): if those are gone/,
  );
  await cluster.close();
});

test('listing the local node as a seed causes no warning, even if it is unreachable', async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn();
  const { member, runtime } = await cluster.spawn({ nodeName: 'web-2' });
  const warnings: string[] = [];
  member.on('warning', ({ fields }) => warnings.push(JSON.stringify(fields)));
  runtime.resolver.set('own-name', ['127.0.1.1']);
  const ourselves = [
    'web-2',
    'web-2.cluster.internal:7946',
    'web-2/10.0.0.77',
    '10.0.0.2',
    'own-name',
  ];
  for (const each of ourselves) await cluster.settle(member.join([each, seed.host]));
  assert.deepEqual(warnings, []);
  for (const other of ['web-22', '127.0.1.1:7947'])
    await cluster.settle(member.join([other, seed.host]));
  assert.equal(warnings.length, 2);
  await assert.rejects(cluster.settle(member.join(['web-2'])), { code: 'ERR_JOIN_FAILED' });
  await cluster.close();
});

slow('a join retries a seed that is busy or at its stream limit', async () => {
  for (const limits of [{ maxConcurrentPushPulls: 2 }, { maxInboundStreams: 8 }]) {
    const cluster = new MemberCluster();
    const seed = await cluster.spawn({ limits });
    const nodes: MemberNode[] = [];
    for (let i = 0; i < 40; i += 1) nodes.push(await cluster.spawn());
    const joins = nodes.map(({ member }) => member.join([seed.host]));
    assert.deepEqual(new Set(await cluster.settle(Promise.all(joins))), new Set([1]));
    assert.equal(seed.member.memberCount, 41);
    const retried = nodes.map(({ member }) => member.stats().counters['joins.retried'] ?? 0);
    assert.ok(retried.some((times) => times > 0));
    await cluster.close();
  }
});

test('a join fails if the seed stays busy, and abort or close stops the retries', async () => {
  const cluster = new MemberCluster();
  const limits = { maxConcurrentPushPulls: 1, streamTimeoutMs: 60_000 };
  const seed = await cluster.spawn({ limits });
  const holder = await RawPeer.start(cluster, { host: '10.0.9.9' });
  // After the handshake the seed's uplink is so slow that its reply takes minutes.
  holder.dial(seed, (sealer, connection) => {
    cluster.network.setBandwidth(seed.host, 1);
    const pieces = [...holder.wire.encodeStreamMessage(holder.pushPull([]))];
    for (const chunk of [...pieces.flatMap((it) => sealer.push(it)), ...sealer.finish()])
      connection.write(chunk);
  });
  cluster.runFor(10);
  cluster.network.setBandwidth(seed.host, null);
  const [node, other] = [await cluster.spawn(), await cluster.spawn()];
  const [attempt] = await attempts(cluster, node.member.join([seed.host]));
  assert.match(attempt?.message ?? '', /refused: busy/);
  assert.equal(node.member.stats().counters['joins.retried'], 7);
  const abort = new AbortController();
  const aborted = other.member.join([seed.host], { signal: abort.signal });
  aborted.catch(() => undefined);
  cluster.runFor(300);
  abort.abort(new Error('enough'));
  await assert.rejects(cluster.settle(aborted), /enough/);
  const left = node.member.join([seed.host]);
  left.catch(() => undefined);
  cluster.runFor(300);
  await cluster.settle(node.member.close());
  await assert.rejects(left, { code: 'ERR_CLOSED' });
  await cluster.close();
  await cluster.settle(holder.close());
});

test('a join contacts every address of a host name', async () => {
  const cluster = new MemberCluster();
  const [a, b] = [await cluster.spawn(), await cluster.spawn()];
  const node = await cluster.spawn();
  node.runtime.resolver.set('seeds', [a.host, b.host]);
  assert.equal(await cluster.settle(node.member.join(['seeds'])), 2);
  const [attempt] = await attempts(cluster, node.member.join(['nowhere']));
  assert.equal(attempt?.code, 'ERR_NAME_LOOKUP');
  assert.equal(attempt.target, 'nowhere');
  await cluster.close();
});

/** Returns addresses that drop every dial, like machines that are switched off. */
function silentHosts(cluster: MemberCluster, count: number): string[] {
  const hosts = Array.from({ length: count }, (_, at) => `10.7.0.${at + 1}`);
  cluster.network.dropDial = (_from, to) => to.host.startsWith('10.7.0.');
  return hosts;
}

test('a join waits one second for silent addresses once a member has answered', async () => {
  const cluster = new MemberCluster();
  const [live, other] = [await cluster.spawn(), await cluster.spawn()];
  const node = await cluster.spawn();
  const warnings: string[][] = [];
  node.member.on('warning', ({ fields }) => {
    warnings.push((fields['attempts'] as JoinAttempt[]).map(({ code }) => code));
  });
  const silent = silentHosts(cluster, 3);
  node.runtime.resolver.set('seeds', [...silent, live.host]);
  const before = cluster.clock.now();
  assert.equal(await cluster.settle(node.member.join(['seeds', other.host])), 2);
  const tookMs = cluster.clock.now() - before;
  assert.ok(tookMs >= 1_000 && tookMs < 1_100, `${tookMs} ms`);
  assert.deepEqual(warnings, [['ERR_TIMEOUT', 'ERR_TIMEOUT', 'ERR_TIMEOUT']]);
  await cluster.close();
});

test('a live address listed after many silent ones is reached in seconds', async () => {
  const cluster = new MemberCluster();
  const live = await cluster.spawn();
  const node = await cluster.spawn();
  const before = cluster.clock.now();
  assert.equal(await cluster.settle(node.member.join([...silentHosts(cluster, 40), live.host])), 1);
  assert.ok(cluster.clock.now() - before < 7_000, `${cluster.clock.now() - before} ms`);
  await cluster.close();
});

test('a node that is one of its own seeds still waits for a slow remote seed', async () => {
  const cluster = new MemberCluster();
  const far = await cluster.spawn();
  const node = await cluster.spawn();
  node.runtime.resolver.set('me-too', ['127.0.0.1', node.host]);
  for (const own of [node.host, 'me-too']) {
    cluster.network.setLink(node.host, far.host, { latencyMs: 900 });
    cluster.network.setLink(far.host, node.host, { latencyMs: 900 });
    assert.ok((await cluster.settle(node.member.join([own, far.host]))) >= 2, own);
    assert.equal(node.member.memberCount, 2);
  }
  await cluster.close();
});

test('joining an empty list, the local node or the same cluster twice is harmless', async () => {
  const cluster = new MemberCluster();
  const [a, b] = await cluster.spawnJoined(2);
  assert.equal(await cluster.settle(a!.member.join([])), 0);
  assert.equal(await cluster.settle(a!.member.join([a!.host])), 1);
  assert.equal(await cluster.settle(b!.member.join([a!.host])), 1);
  assert.equal(a!.member.memberCount, 2);
  assert.equal(a!.member.localMember.incarnation, 1);
  await cluster.close();
});

test('a failed join reports the reason for each target', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn();
  const failed = await attempts(cluster, node.member.join(['10.0.0.98', '10.0.0.99:5']));
  assert.deepEqual(failed.map(({ target, code }) => [target, code]).sort(), [
    ['10.0.0.98', 'ERR_DIAL_FAILED'],
    ['10.0.0.99:5', 'ERR_DIAL_FAILED'],
  ]);
  await cluster.close();
});

test('a join fails at the stream timeout if the peer accepts but never answers', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn();
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.onRequest = () => 'hang';
  const start = cluster.clock.now();
  const [attempt] = await attempts(cluster, node.member.join([raw.address.host]));
  assert.ok(cluster.clock.now() - start <= 11_000);
  assert.ok(attempt && ['ERR_TIMEOUT', 'ERR_STREAM_CLOSED'].includes(attempt.code));
  await cluster.close();
  await cluster.settle(raw.close());
});

slow(
  'clusters that differ in label, key or encryption do not mix, and both sides report the mismatch',
  async () => {
    const cases = [
      [{ label: 'a' }, { label: 'b' }, 'ERR_LABEL_MISMATCH'],
      [{ label: 'a' }, {}, 'ERR_LABEL_MISMATCH'],
      [{}, { label: 'b' }, 'ERR_LABEL_MISMATCH'],
      [{ encryption: { keys: [KEY] } }, { encryption: { keys: [OTHER_KEY] } }, 'ERR_KEY_MISMATCH'],
      [{ encryption: { keys: [KEY] } }, {}, 'ERR_KEY_MISMATCH'],
      [{}, { encryption: { keys: [KEY] } }, 'ERR_KEY_MISMATCH'],
    ] as const;
    for (const [ours, theirs, code] of cases) {
      const cluster = new MemberCluster();
      const [a, b] = [await cluster.spawn(ours), await cluster.spawn(theirs)];
      const warned: string[] = [];
      b.member.on('warning', (warning) => warned.push(warning.code));
      const [attempt] = await attempts(cluster, a.member.join([b.host]));
      const what = JSON.stringify([Object.keys(ours), Object.keys(theirs)]);
      assert.equal(attempt?.code, code, what);
      assert.deepEqual([a.member.nodes().length, b.member.nodes().length], [1, 1], what);
      assert.deepEqual(warned, ['WARN_FOREIGN_TRAFFIC'], what);
      await attempts(cluster, a.member.join([b.host]));
      assert.equal(warned.length, 1, 'once a minute');
      cluster.runFor(60_000);
      await attempts(cluster, a.member.join([b.host]));
      assert.equal(warned.length, 2);
      await cluster.close();
    }
  },
);

test('members with the same keys can join even if their primary keys differ', async () => {
  const cluster = new MemberCluster();
  const a = await cluster.spawn({ label: 'x', encryption: { keys: [KEY, OTHER_KEY] } });
  const b = await cluster.spawn({ label: 'x', encryption: { keys: [OTHER_KEY, KEY] } });
  assert.equal(await cluster.settle(b.member.join([a.host])), 1);
  cluster.runFor(5000);
  assert.equal(a.member.memberCount, 2);
  await cluster.close();
});

test('a plaintext cluster migrates to encryption step by step without losing a member', async () => {
  const cluster = new MemberCluster();
  const steps = [
    {},
    { encryption: { keys: [KEY], verifyIncoming: false, verifyOutgoing: false } },
    { encryption: { keys: [KEY], verifyIncoming: false } },
    { encryption: { keys: [KEY] } },
  ];
  for (let at = 0; at + 1 < steps.length; at += 1) {
    const older = await cluster.spawn(steps[at]);
    const newer = await cluster.spawn(steps[at + 1]);
    assert.equal(await cluster.settle(newer.member.join([older.host])), 1, `step ${at}`);
    cluster.runFor(10_000);
    assert.deepEqual([older.member.memberCount, newer.member.memberCount], [2, 2], `step ${at}`);
    const back = await cluster.spawn(steps[at]);
    assert.equal(await cluster.settle(back.member.join([newer.host])), 1, `step ${at}, back`);
    await cluster.close();
    cluster.nodes.length = 0;
  }
});

test('an aborted join rejects with the abort reason and leaves no timer', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn({
    probe: { intervalMs: false },
    gossip: { intervalMs: false },
    pushPull: { intervalMs: false },
  });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.onRequest = () => 'hang';
  cluster.runFor(20_000);
  const before = cluster.clock.pendingCount;
  const abort = new AbortController();
  const reason = new Error('changed my mind');
  const joining = node.member.join([raw.address.host, '10.0.0.77'], { signal: abort.signal });
  cluster.runFor(5);
  abort.abort(reason);
  await assert.rejects(cluster.settle(joining), reason);
  cluster.runFor(2000);
  assert.equal(cluster.clock.pendingCount, before);
  await assert.rejects(node.member.join([raw.address.host], { signal: abort.signal }), reason);
  assert.equal(cluster.clock.pendingCount, before, 'an aborted one does not even begin');
  await cluster.close();
  await cluster.settle(raw.close());
});

test('a join times out after timeoutMs', async () => {
  const cluster = new MemberCluster();
  const node = await cluster.spawn();
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  raw.onRequest = () => 'hang';
  const start = cluster.clock.now();
  const joining = node.member.join([raw.address.host], { timeoutMs: 700 });
  await assert.rejects(cluster.settle(joining), { code: 'ERR_TIMEOUT' });
  assert.equal(cluster.clock.now() - start, 700);
  await cluster.close();
  await cluster.settle(raw.close());
});

test('waitForMembers resolves at the count and rejects on timeout, abort or close', async () => {
  const cluster = new MemberCluster();
  const [a, b] = [await cluster.spawn(), await cluster.spawn()];
  assert.equal((await a.member.waitForMembers(1)).length, 1);
  const two = a.member.waitForMembers(2);
  await cluster.settle(b.member.join([a.host]));
  assert.deepEqual(
    (await cluster.settle(two)).map(({ name }) => name),
    ['n1', 'n2'],
  );
  const limited = a.member.waitForMembers(3, { timeoutMs: 50 });
  await assert.rejects(cluster.settle(limited), {
    code: 'ERR_TIMEOUT',
    message: 'only 2 of 3 members after 50 ms',
  });
  const abort = new AbortController();
  const aborted = a.member.waitForMembers(3, { signal: abort.signal });
  abort.abort(new Error('enough'));
  await assert.rejects(aborted, { message: 'enough' });
  const closed = assert.rejects(a.member.waitForMembers(3), { code: 'ERR_CLOSED' });
  await cluster.settle(a.member.close());
  await closed;
  await cluster.close();
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

/*
 * Whole clusters in virtual time, with the published LAN timings unless a test says otherwise. Bounds
 * come from those timings, not from what a run happened to show.
 */

function counts(nodes: readonly MemberNode[]): number[] {
  return nodes.map(({ member }) => member.memberCount);
}

function isWhole(nodes: readonly MemberNode[], count: number = nodes.length): boolean {
  return nodes.every(({ member }) => member.memberCount === count);
}

slow('fifty members form a cluster within seconds, then send only probes', async () => {
  const cluster = new MemberCluster();
  const nodes: MemberNode[] = [];
  for (let i = 0; i < 50; i += 1) nodes.push(await cluster.spawn());
  let falseAlarms = 0;
  for (const { member } of nodes) member.on('suspect', () => (falseAlarms += 1));
  await cluster.settle(
    Promise.all(nodes.slice(1).map(async ({ member }) => member.join(['10.0.0.1']))),
  );
  assert.ok(
    cluster.runUntil(() => isWhole(nodes), 3000),
    counts(nodes).join(),
  );
  cluster.runFor(30_000);
  const before = cluster.network.counters()['packets.sent'] ?? 0;
  const bytesBefore = cluster.network.counters()['packets.bytes'] ?? 0;
  cluster.runFor(30_000);
  const after = cluster.network.counters();
  const perSecond = ((after['packets.sent'] ?? 0) - before) / 50 / 30;
  assert.ok(perSecond > 1.9 && perSecond < 2.1, `a ping and an answer: ${perSecond} a second`);
  assert.ok(((after['packets.bytes'] ?? 0) - bytesBefore) / 50 / 30 < 200);
  assert.equal(falseAlarms, 0);
  await cluster.close();
});

slow(
  'a crash is suspected within two rounds and declared dead within the bound, at any size',
  async () => {
    for (const [size, seed, isMachineUp] of [
      [2, 1, true],
      [3, 1, true],
      [3, 1, false],
      [5, 2, true],
      [5, 3, false],
      [10, 4, true],
      [20, 6, true],
      [20, 5, false],
    ] as const) {
      const cluster = new MemberCluster({ seed });
      const nodes = await cluster.spawnJoined(size);
      cluster.runFor(10_000);
      const start = cluster.clock.now();
      const crashed = nodes.at(-1)!;
      crashed.runtime.crash();
      if (!isMachineUp) cluster.network.dropDial = (_from, to) => to.host === crashed.host;
      const others = nodes.slice(0, -1);
      const state = ({ member }: MemberNode): string | undefined =>
        member.member(crashed.member.name)?.state;
      assert.ok(cluster.runUntil(() => others.some((node) => state(node) === 'suspect'), 60_000));
      const suspectedMs = cluster.clock.now() - start;
      // Two shuffled rounds at most between two probes by one node, and one interval for the verdict.
      assert.ok(suspectedMs <= 2 * size * 1000 + 1000, `${size}: suspected after ${suspectedMs}`);
      assert.ok(cluster.runUntil(() => others.every((node) => state(node) === 'dead'), 60_000));
      const took = cluster.clock.now() - start;
      const maxSuspicionMs = size < 4 ? 4000 : 24_000 * Math.max(1, Math.log10(size));
      assert.ok(took <= suspectedMs + maxSuspicionMs + 1000, `${size}: ${took} ms`);
      // A running host refuses connections to the dead process, which shortens the suspicion.
      if (isMachineUp) assert.ok(took - suspectedMs < 500, `${size}: ${took - suspectedMs} ms`);
      else assert.ok(took - suspectedMs >= 3990);
      await cluster.close();
    }
  },
);

slow('the survivors agree on membership after half the cluster crashes at once', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(12);
  cluster.runFor(5000);
  for (const { runtime } of nodes.slice(6)) runtime.crash();
  const rest = nodes.slice(0, 6);
  assert.ok(
    cluster.runUntil(() => isWhole(rest), 120_000),
    counts(rest).join(),
  );
  cluster.runFor(60_000);
  assert.ok(isWhole(rest));
  await cluster.close();
});

slow('a link cut in one direction for thirty seconds causes no false failure', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(6);
  cluster.runFor(5000);
  let failures = 0;
  for (const { member } of nodes) member.on('fail', () => (failures += 1));
  cluster.network.cut('10.0.0.1', '10.0.0.2', 'oneWay');
  cluster.runFor(30_000);
  cluster.network.heal();
  cluster.runFor(30_000);
  assert.equal(failures, 0);
  assert.ok(isWhole(nodes));
  await cluster.close();
});

slow('a member that briefly cannot send refutes the suspicion and stays', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(6);
  cluster.runFor(5000);
  const deaf = nodes[5]!;
  const events: string[] = [];
  for (const { member } of nodes) member.on('fail', ({ name }) => events.push(name));
  cluster.network.dropPacket = (from) => from.host === deaf.host;
  const others = nodes.slice(0, 5);
  const isSuspected = (): boolean =>
    others.some(({ member }) => member.member('n6')?.state === 'suspect');
  // Cut its streams too, or the stream fallback would keep it alive.
  for (const { host } of others) cluster.network.cut(deaf.host, host, 'oneWay');
  assert.ok(cluster.runUntil(isSuspected, 30_000));
  cluster.network.dropPacket = null;
  cluster.network.heal();
  cluster.runFor(30_000);
  assert.deepEqual(events, []);
  assert.ok(others.every(({ member }) => member.member('n6')?.state === 'alive'));
  assert.ok(deaf.member.localMember.incarnation > 1);
  await cluster.close();
});

slow('a partition of twenty seconds heals by itself', async () => {
  for (const seed of seedsUpTo(3)) {
    const cluster = new MemberCluster({ seed });
    const nodes = await cluster.spawnJoined(8);
    cluster.runFor(5000);
    cluster.network.partition([nodes.slice(0, 4).map(({ host }) => host)]);
    cluster.runFor(20_000);
    cluster.network.heal();
    // Each half considers the other dead, but push/pull still tries recently dead members.
    assert.ok(
      cluster.runUntil(() => isWhole(nodes), 60_000),
      `seed ${seed}: ${counts(nodes).join()}`,
    );
    cluster.runFor(60_000);
    assert.ok(isWhole(nodes));
    await cluster.close();
  }
});

slow('one join heals a partition after both halves have reaped each other', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(6);
  const [left, right] = [nodes.slice(0, 3), nodes.slice(3)];
  cluster.network.partition([left.map(({ host }) => host)]);
  assert.ok(cluster.runUntil(() => isWhole(nodes, 3), 120_000));
  cluster.runFor(90_000);
  assert.ok(
    nodes.every(({ member }) => member.nodes().length === 3),
    'forgotten altogether',
  );
  cluster.network.heal();
  await cluster.settle(right[0]!.member.join([left[0]!.host]));
  assert.ok(
    cluster.runUntil(() => isWhole(nodes, 6), 10_000),
    counts(nodes).join(),
  );
  await cluster.close();
});

/** Restarts a member under the same name at `host` and joins it through a seed. */
async function restart(
  cluster: MemberCluster,
  o: { nodeName: string; host: string; seed: string; options?: MemberlistOptions },
): Promise<MemberNode> {
  const node = await cluster.spawn({ nodeName: o.nodeName, ...o.options }, { host: o.host });
  await cluster.settle(node.member.join([o.seed]));
  return node;
}

slow('members that crash and restart in place rejoin quickly and stay alive', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(6);
  cluster.runFor(5000);
  for (let at = 1; at < 6; at += 1) {
    const { host, member } = nodes[at]!;
    nodes[at]!.runtime.crash();
    cluster.runFor(500);
    nodes[at] = await restart(cluster, { nodeName: member.name, host, seed: '10.0.0.1' });
    cluster.runFor(2000);
  }
  assert.ok(
    cluster.runUntil(() => isWhole(nodes), 30_000),
    counts(nodes).join(),
  );
  cluster.runFor(120_000);
  assert.ok(isWhole(nodes));
  assert.ok(nodes.every(({ member }) => member.members().every(({ state }) => state === 'alive')));
  await cluster.close();
});

slow(
  'a rolling restart under the same names at new addresses replaces each process in seconds',
  async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(6);
    cluster.runFor(5000);
    const conflicts: string[] = [];
    for (let at = 1; at < 6; at += 1) {
      const { name } = nodes[at]!.member;
      nodes[at]!.runtime.crash();
      const host = `10.0.7.${at}`;
      const start = cluster.clock.now();
      nodes[at] = await restart(cluster, { nodeName: name, host, seed: '10.0.0.1' });
      nodes[at]!.member.on('nameConflict', () => conflicts.push(name));
      const isMoved = (): boolean =>
        nodes.every(({ member }) => member.member(name)?.host === host && member.memberCount === 6);
      assert.ok(cluster.runUntil(isMoved, 30_000), `${name} at its new address`);
      assert.ok(
        cluster.clock.now() - start < 5000,
        `${name} took ${cluster.clock.now() - start} ms`,
      );
      cluster.runFor(3000);
    }
    cluster.runFor(120_000);
    assert.ok(isWhole(nodes), counts(nodes).join());
    assert.deepEqual(conflicts, []);
    await cluster.close();
  },
);

slow('a cluster re-forms after a mass restart despite high old incarnations', async () => {
  const cluster = new MemberCluster();
  let nodes = await cluster.spawnJoined(8);
  // Raise every incarnation so that restarted members begin far below the recorded value.
  for (const { member } of nodes) {
    for (let i = 0; i < 5; i += 1) await cluster.settle(member.updateNode());
  }
  const keeper = nodes[0]!;
  for (const { runtime } of nodes.slice(1)) runtime.crash();
  cluster.runFor(8000);
  const restarted: MemberNode[] = [];
  for (const { host, member } of nodes.slice(1)) {
    restarted.push(await restart(cluster, { nodeName: member.name, host, seed: keeper.host }));
  }
  nodes = [keeper, ...restarted];
  assert.ok(
    cluster.runUntil(() => isWhole(nodes), 30_000),
    counts(nodes).join(),
  );
  cluster.runFor(120_000);
  assert.ok(isWhole(nodes));
  assert.ok(restarted.every(({ member }) => member.localMember.incarnation > 6));
  await cluster.close();
});

test('two live processes with the same name stay separate, and both report the conflict', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4);
  const told = new Set<string>();
  const listen = ({ member }: MemberNode, as: string): void => {
    member.on('nameConflict', ({ existing }) => told.add(`${as}: ${existing.name}`));
  };
  nodes.forEach((node) => listen(node, node.member.name));
  let gone = 0;
  for (const { member } of nodes) member.on('fail', () => (gone += 1));
  const twin = await cluster.spawn({ nodeName: 'n3' }, { host: '10.0.7.3' });
  listen(twin, 'twin');
  await cluster.settle(twin.member.join([nodes[0]!.host]));
  cluster.runFor(30_000);
  assert.ok(told.has('n3: n3'), [...told].join());
  assert.ok(told.has('twin: n3'), [...told].join());
  assert.ok(told.has('n1: n3'), [...told].join());
  for (const { member } of nodes) assert.equal(member.member('n3')?.host, nodes[2]!.host);
  assert.equal(gone, 0);
  await cluster.close();
});

slow('a cluster on lossy, slow and jittery links stays intact and learns of a leave', async () => {
  const cluster = new MemberCluster({
    lossRate: 0.2,
    latencyMs: 20,
    jitterMs: 60,
    duplicateRate: 0.1,
  });
  const nodes = await cluster.spawnJoined(10);
  cluster.runFor(120_000);
  assert.ok(isWhole(nodes), counts(nodes).join());
  await cluster.settle(nodes[9]!.member.leave());
  assert.ok(cluster.runUntil(() => isWhole(nodes.slice(0, 9)), 60_000));
  await cluster.close();
});

test('members on IPv6 addresses form a cluster and detect a crash', async () => {
  const cluster = new MemberCluster();
  const nodes: MemberNode[] = [];
  for (let i = 1; i <= 4; i += 1) nodes.push(await cluster.spawn({}, { host: `2001:db8::${i}` }));
  for (const { member } of nodes) await cluster.settle(member.join(['[2001:db8::1]:7946']));
  assert.ok(cluster.runUntil(() => isWhole(nodes), 10_000));
  nodes[3]!.runtime.crash();
  const rest = nodes.slice(0, 3);
  assert.ok(cluster.runUntil(() => isWhole(rest), 60_000));
  await cluster.close();
});

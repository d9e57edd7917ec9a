// A host refuses connections once the listening process has died, which shortens the suspicion.
// This must not harm live members that are slow, paused, unreachable or behind a rejecting firewall.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { quickOr, seedsUpTo, slow, smallOr } from '../../support/slow.ts';

/** Records the names that any of the nodes declares dead. */
function failures(nodes: readonly MemberNode[]): string[] {
  const failed: string[] = [];
  for (const { member } of nodes) member.on('fail', ({ name }) => failed.push(name));
  return failed;
}

function isWhole(nodes: readonly MemberNode[]): boolean {
  return nodes.every(({ member }) =>
    member.internals.hasMembers(nodes.map((node) => node.member.name)),
  );
}

slow('all members detect a killed process in under two seconds on average', async () => {
  for (const count of [5, 20]) {
    let totalMs = 0;
    const seeds = smallOr(4, 10);
    for (let seed = 1; seed <= seeds; seed += 1) {
      const cluster = new MemberCluster({ seed });
      const nodes = await cluster.spawnJoined(count);
      cluster.runFor(3_000 + 370 * seed);
      nodes.pop()?.runtime.crash();
      const start = cluster.clock.now();
      assert.ok(cluster.runUntil(() => isWhole(nodes), 30_000));
      totalMs += cluster.clock.now() - start;
      await cluster.close();
    }
    assert.ok(totalMs / seeds < 1_800, `${count}: ${totalMs / seeds} ms`);
  }
});

slow('a firewall that rejects streams causes no false failure, even with packet loss', async () => {
  const cluster = new MemberCluster({ seed: 5 });
  const nodes = await cluster.spawnJoined(6);
  const [a, b] = nodes as [MemberNode, MemberNode];
  const failed = failures(nodes);
  cluster.network.dropDial = () => 'refuse';
  cluster.runFor(120_000);
  assert.equal(a.member.stats().counters['probes.refused'], undefined, 'pings are answered');
  cluster.network.cut(a.host, b.host, 'both', 'packets');
  cluster.runFor(120_000);
  assert.ok((a.member.stats().counters['probes.refused'] ?? 0) > 0);
  assert.deepEqual(failed, []);
  await cluster.close();
});

slow('a paused member refuses no connections and gets the full suspicion timeout', async () => {
  const suspicionMs = async (seed: number, stop: (node: MemberNode) => void): Promise<number> => {
    const cluster = new MemberCluster({ seed });
    const [victim, ...others] = (await cluster.spawnJoined(5)) as [MemberNode, ...MemberNode[]];
    const failed = failures(others);
    stop(victim);
    const isAlive = ({ member }: MemberNode): boolean =>
      member.member(victim.member.name)?.state === 'alive';
    while (others.every(isAlive) && cluster.clock.now() < 60_000) cluster.clock.runNext();
    const suspectedAt = cluster.clock.now();
    while (failed.length === 0 && cluster.clock.now() < 60_000) cluster.clock.runNext();
    const elapsedMs = cluster.clock.now() - suspectedAt;
    assert.equal(failed[0], victim.member.name);
    cluster.runFor(60_000);
    await cluster.close();
    return Math.round(elapsedMs);
  };
  for (const seed of seedsUpTo(3)) {
    // With five members and enough confirmations, the timeout is four probe intervals.
    const pausedMs = await suspicionMs(seed, ({ runtime }) => runtime.pause(60_000));
    const killedMs = await suspicionMs(seed, ({ runtime }) => runtime.crash());
    assert.ok(pausedMs >= 4_000 && killedMs < 2_000, `paused: ${pausedMs}, killed: ${killedMs} ms`);
  }
});

test('a member survives a pause that is shorter than the suspicion timeout', async () => {
  const cluster = new MemberCluster({ seed: 2 });
  const nodes = await cluster.spawnJoined(5);
  const failed = failures(nodes.slice(1));
  nodes[0]?.runtime.pause(3_000);
  cluster.runFor(30_000);
  assert.deepEqual(failed, []);
  assert.ok(isWhole(nodes));
  await cluster.close();
});

test('a process that restarts quickly on the same port rejoins immediately', async () => {
  for (const pauseMs of quickOr([0], [0, 300, 1_500])) {
    const cluster = new MemberCluster({ seed: 3 });
    const nodes = await cluster.spawnJoined(5);
    cluster.runFor(5_000);
    const old = nodes.pop();
    old?.runtime.crash();
    cluster.runFor(pauseMs);
    const host = old?.host ?? '';
    const again = await cluster.spawn({ nodeName: old?.member.name ?? '' }, { host });
    await cluster.settle(again.member.join([nodes[0]?.host ?? '']));
    nodes.push(again);
    cluster.runFor(2_000);
    assert.ok(isWhole(nodes), `after ${pauseMs} ms`);
    const failed = failures(nodes);
    cluster.runFor(30_000);
    assert.deepEqual(failed, [], `after ${pauseMs} ms`);
    await cluster.close();
  }
});

slow('member lists converge soon after many rapid replacements', async () => {
  for (const seed of [1, 8, 10]) {
    const cluster = new MemberCluster({ seed });
    const nodes = await cluster.spawnJoined(6);
    cluster.runFor(5_000);
    for (let at = 0; at < 25; at += 1) {
      const old = nodes.shift() as MemberNode;
      if (at % 2 === 0) void old.member[Symbol.asyncDispose]();
      else old.runtime.crash();
      const next = await cluster.spawn();
      next.member.join(nodes.map(({ host }) => host)).catch(() => undefined);
      nodes.push(next);
      cluster.runFor(200);
    }
    assert.ok(
      cluster.runUntil(() => isWhole(nodes), 15_000),
      `seed ${seed}`,
    );
    await cluster.close();
  }
});

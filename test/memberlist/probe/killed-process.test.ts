// A host refuses connections once the listening process has died, which shortens the suspicion.
// This must not harm live members that are slow, paused, unreachable or behind a rejecting firewall.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RingNode } from '../../../testkit/memberlists.ts';
import { Ring } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/** Records the names that any of the nodes declares dead. */
function failures(nodes: readonly RingNode[]): string[] {
  const failed: string[] = [];
  for (const { member } of nodes) member.on('fail', ({ name }) => failed.push(name));
  return failed;
}

function isWhole(nodes: readonly RingNode[]): boolean {
  return nodes.every(({ member }) => member.hasMembers(nodes.map((node) => node.member.name)));
}

test('all members detect a killed process in under two seconds on average', async () => {
  for (const count of [5, 20]) {
    let totalMs = 0;
    const seeds = 10;
    for (let seed = 1; seed <= seeds; seed += 1) {
      const ring = new Ring({ seed });
      const nodes = await ring.spawnJoined(count);
      ring.runFor(3_000 + 370 * seed);
      nodes.pop()?.runtime.crash();
      const start = ring.clock.now();
      assert.ok(ring.runUntil(() => isWhole(nodes), 30_000));
      totalMs += ring.clock.now() - start;
      await ring.close();
    }
    assert.ok(totalMs / seeds < 1_800, `${count}: ${totalMs / seeds} ms`);
  }
});

test('a firewall that rejects streams causes no false failure, even with packet loss', async () => {
  const ring = new Ring({ seed: 5 });
  const nodes = await ring.spawnJoined(6);
  const [a, b] = nodes as [RingNode, RingNode];
  const failed = failures(nodes);
  ring.network.dropDial = () => 'refuse';
  ring.runFor(120_000);
  assert.equal(a.member.stats().counters['probes.refused'], undefined, 'pings are answered');
  ring.network.cut(a.host, b.host, 'both', 'packets');
  ring.runFor(120_000);
  assert.ok((a.member.stats().counters['probes.refused'] ?? 0) > 0);
  assert.deepEqual(failed, []);
  await ring.close();
});

test('a paused member refuses no connections and gets the full suspicion timeout', async () => {
  const suspicionMs = async (seed: number, stop: (node: RingNode) => void): Promise<number> => {
    const ring = new Ring({ seed });
    const [victim, ...others] = (await ring.spawnJoined(5)) as [RingNode, ...RingNode[]];
    const failed = failures(others);
    stop(victim);
    const isAlive = ({ member }: RingNode): boolean =>
      member.member(victim.member.name)?.state === 'alive';
    while (others.every(isAlive) && ring.clock.now() < 60_000) ring.clock.runNext();
    const suspectedAt = ring.clock.now();
    while (failed.length === 0 && ring.clock.now() < 60_000) ring.clock.runNext();
    const elapsedMs = ring.clock.now() - suspectedAt;
    assert.equal(failed[0], victim.member.name);
    ring.runFor(60_000);
    await ring.close();
    return Math.round(elapsedMs);
  };
  for (const seed of [1, 2, 3]) {
    // With five members and enough confirmations, the timeout is four probe intervals.
    const pausedMs = await suspicionMs(seed, ({ runtime }) => runtime.pause(60_000));
    const killedMs = await suspicionMs(seed, ({ runtime }) => runtime.crash());
    assert.ok(pausedMs >= 4_000 && killedMs < 2_000, `paused: ${pausedMs}, killed: ${killedMs} ms`);
  }
});

test('a member survives a pause that is shorter than the suspicion timeout', async () => {
  const ring = new Ring({ seed: 2 });
  const nodes = await ring.spawnJoined(5);
  const failed = failures(nodes.slice(1));
  nodes[0]?.runtime.pause(3_000);
  ring.runFor(30_000);
  assert.deepEqual(failed, []);
  assert.ok(isWhole(nodes));
  await ring.close();
});

test('a process that restarts quickly on the same port rejoins immediately', async () => {
  for (const pauseMs of [0, 300, 1_500]) {
    const ring = new Ring({ seed: 3 });
    const nodes = await ring.spawnJoined(5);
    ring.runFor(5_000);
    const old = nodes.pop();
    old?.runtime.crash();
    ring.runFor(pauseMs);
    const host = old?.host ?? '';
    const again = await ring.spawn({ nodeName: old?.member.name ?? '' }, { host });
    await ring.settle(again.member.join([nodes[0]?.host ?? '']));
    nodes.push(again);
    ring.runFor(2_000);
    assert.ok(isWhole(nodes), `after ${pauseMs} ms`);
    const failed = failures(nodes);
    ring.runFor(30_000);
    assert.deepEqual(failed, [], `after ${pauseMs} ms`);
    await ring.close();
  }
});

slow('member lists converge soon after many rapid replacements', async () => {
  for (const seed of [1, 8, 10]) {
    const ring = new Ring({ seed });
    const nodes = await ring.spawnJoined(6);
    ring.runFor(5_000);
    for (let at = 0; at < 25; at += 1) {
      const old = nodes.shift() as RingNode;
      if (at % 2 === 0) void old.member[Symbol.asyncDispose]();
      else old.runtime.crash();
      const next = await ring.spawn();
      next.member.join(nodes.map(({ host }) => host)).catch(() => undefined);
      nodes.push(next);
      ring.runFor(200);
    }
    assert.ok(
      ring.runUntil(() => isWhole(nodes), 15_000),
      `seed ${seed}`,
    );
    await ring.close();
  }
});

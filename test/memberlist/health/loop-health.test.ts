import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import { LoopHealth, observedClock } from '../../../src/memberlist/health/loop-health.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * A process whose event loop stalls must not blame other members. In virtual time, a paused process
 * runs its overdue timers before it reads queued input. Node wakes up in the same order, which makes
 * a naive detector suspect every peer.
 */

describe('late timers', () => {
  test('a timer less than 100 ms late is not a stall', () => {
    const health = new LoopHealth(() => assert.fail('no stall'));
    health.observe(1000, 1000);
    health.observe(1000, 1099);
    assert.equal(health.stalledMs, 0);
  });

  test('one stall that makes several timers late counts once', () => {
    const stalls: number[] = [];
    const health = new LoopHealth((ms) => stalls.push(ms));
    health.observe(1000, 6000);
    health.observe(1200, 6001);
    health.observe(5990, 6002);
    assert.deepEqual(stalls, [5000]);
    assert.equal(health.stalledMs, 5000);
    health.observe(6500, 6700);
    assert.deepEqual(stalls, [5000, 200]);
    assert.deepEqual(health.stalls, { count: 2, longestMs: 5000 });
  });

  test('the observed clock reports a delayed timer', () => {
    const clock = new VirtualClock();
    const view = clock.view();
    const health = new LoopHealth(() => undefined);
    observedClock(view, health).schedule(100, () => undefined);
    view.pause(3000);
    clock.runFor(5000);
    assert.equal(health.stalledMs, 2900);
  });
});

describe('a stalled member', () => {
  for (const pauseMs of [600, 2000, 5000, 20_000]) {
    slow(
      `suspects no healthy member after ${pauseMs} ms, and is back within 2 s of waking`,
      async () => {
        const cluster = new MemberCluster();
        const nodes = await cluster.spawnJoined(10);
        const blocked = nodes.slice(0, 3);
        const healthy = new Set(nodes.slice(3).map(({ member }) => member.name));
        const blamed: string[] = [];
        for (const { member } of nodes) {
          member.on('suspect', ({ name }) => blamed.push(`${member.name} suspects ${name}`));
          member.on('fail', ({ name }) => blamed.push(`${member.name} lost ${name}`));
        }
        cluster.runFor(3210);
        for (const { runtime } of blocked) runtime.pause(pauseMs);
        cluster.runFor(pauseMs);
        const back = cluster.runUntil(
          () =>
            nodes.every(({ member }) => {
              return member.members().filter(({ state }) => state === 'alive').length === 10;
            }),
          2000,
        );
        cluster.runFor(30_000);
        const wrong = blamed.filter((line) => healthy.has(line.split(' ')[2] ?? ''));
        assert.deepEqual(wrong, []);
        assert.ok(back, 'all ten are alive everywhere within 2 s');
        await cluster.close();
      },
    );
  }

  slow('raises its health score during repeated stalls, then recovers', async () => {
    const cluster = new MemberCluster();
    const [slow] = await cluster.spawnJoined(5);
    const { member, runtime } = slow ?? assert.fail();
    let highest = 0;
    for (let round = 0; round < 6; round += 1) {
      runtime.pause(1500);
      cluster.runUntil(() => {
        highest = Math.max(highest, member.healthScore);
        return false;
      }, 1520);
    }
    assert.ok(highest >= 2, `score rose to ${highest} only`);
    const { counters, stalledMs, longestStallMs } = member.stats();
    assert.ok((counters['loop.stalls'] ?? 0) >= 6);
    assert.ok(longestStallMs > 1_000 && longestStallMs <= 1_500, String(longestStallMs));
    assert.ok(stalledMs > 6 * 1_000 && stalledMs <= 6 * 1_500, String(stalledMs));
    cluster.runFor(20_000);
    assert.equal(member.healthScore, 0);
    await cluster.close();
  });

  test('counts no stalls when loopHealth is off', async () => {
    const cluster = new MemberCluster();
    const [slow] = await cluster.spawnJoined(5, { awareness: { loopHealth: false } });
    const { member, runtime } = slow ?? assert.fail();
    runtime.pause(3000);
    cluster.runFor(3100);
    assert.equal(member.stats().counters['loop.stalls'], undefined);
    await cluster.close();
  });
});

describe('a clock that reports stalls', () => {
  /** Records the packets sent during a crash and a broadcast, and the timers pending afterwards. */
  async function record(tellsStalls: boolean): Promise<{ packets: string[]; timers: number }> {
    const cluster = new MemberCluster({ seed: 5, tellsStalls, jitterMs: 3 });
    const packets: string[] = [];
    cluster.network.onPacket = (from, to, bytes) => {
      packets.push(`${cluster.clock.now()} ${from.host} ${to.host} ${bytes.join()}`);
    };
    const [first, , , last] = await cluster.spawnJoined(6);
    cluster.runFor(20_000);
    first?.member.broadcast(new Uint8Array(20));
    last?.runtime.crash();
    cluster.runFor(60_000);
    const { pendingCount: timers } = cluster.clock;
    return { packets, timers };
  }

  slow('needs fewer timers and produces identical packets', async () => {
    const [with_, without] = [await record(true), await record(false)];
    assert.ok(with_.packets.length > 500);
    assert.deepEqual(with_.packets, without.packets);
    assert.ok(with_.timers <= without.timers - 5, `${with_.timers} ${without.timers}`);
  });

  test('reports clock jumps, and counts overlapping pauses once', async () => {
    const cluster = new MemberCluster({ tellsStalls: true });
    const [slow] = await cluster.spawnJoined(5);
    const { member, runtime } = slow ?? assert.fail();
    cluster.runFor(10_000);
    runtime.pause(1_500);
    cluster.runFor(500);
    runtime.pause(1_200);
    cluster.runFor(3_000);
    assert.equal(member.stats().stalledMs, 1_700);
    runtime.jumpClock(2_000);
    cluster.runFor(100);
    assert.equal(member.stats().stalledMs, 3_700);
    assert.equal(member.stats().counters['loop.stalls'], 2);
    await cluster.close();
  });
});

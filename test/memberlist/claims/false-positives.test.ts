import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { hostToBytes } from '../../../src/runtime/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { alive, dead, ClaimsBench, startId, suspect } from '../../support/claims-bench.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

const OFF = { suspicion: { secondChance: false } } as const;

/** Creates a bench with four other members, a to d. At this size a suspicion lasts 4 to 24 s. */
function benchOfFive(options: MemberlistOptions = {}): ClaimsBench {
  const bench = new ClaimsBench(options);
  for (const name of ['a', 'b', 'c', 'd']) bench.claims.alive(alive(name, 1));
  bench.forget();
  return bench;
}

/** 10.0.1.N as four bytes. */
function ipOf(n: number): Uint8Array {
  return hostToBytes(`10.0.1.${n}`);
}

/** Returns the milliseconds until the suspect is declared dead. */
function suspicionMs(bench: ClaimsBench, name: string): number {
  const startedAt = bench.clock.now();
  assert.ok(bench.clock.runUntil(() => bench.record(name).state === 'dead', 1_000_000));
  return bench.clock.now() - startedAt;
}

test('a stale accusation makes a member repeat its refutation, at most once per probe interval', () => {
  const bench = benchOfFive();
  bench.claims.suspect(suspect('me', 1));
  assert.deepEqual(bench.queued(), ['alive me 2']);
  bench.forget();
  bench.claims.suspect(suspect('me', 1));
  assert.deepEqual(bench.queued(), [], 'the first refutation is still in flight');
  bench.clock.runFor(1_000);
  bench.claims.suspect(suspect('me', 1));
  assert.deepEqual(bench.queued(), ['alive me 2'], 'the incarnation is unchanged');
  assert.equal(bench.parts.awareness.score, 1, 'the health score is unchanged');
  bench.forget();
  bench.claims.dead(dead('me', 1));
  assert.deepEqual(bench.queued(), []);
  bench.clock.runFor(1_000);
  bench.claims.dead(dead('me', 1));
  assert.deepEqual(bench.queued(), ['alive me 2']);
  assert.equal(bench.parts.counters.snapshot()['refutations.repeated'], 2);
});

test('with secondChance off, a stale accusation is ignored, as in Go', () => {
  const bench = benchOfFive(OFF);
  bench.claims.suspect(suspect('me', 1));
  bench.forget();
  bench.clock.runFor(5_000);
  bench.claims.suspect(suspect('me', 1));
  assert.deepEqual(bench.queued(), []);
});

test('an accuser repeats an unconfirmed suspicion so that the suspect learns of it', () => {
  const bench = benchOfFive();
  bench.claims.suspect(suspect('a', 1, 'me'));
  for (const round of [1, 2]) {
    bench.forget();
    bench.clock.runFor(3_900);
    assert.deepEqual(bench.queued(), [], `round ${round}`);
    bench.clock.runFor(100);
    assert.deepEqual(bench.queued(), ['suspect a 1'], `round ${round}`);
  }
  bench.claims.suspect(suspect('a', 1, 'b'));
  bench.forget();
  bench.clock.runFor(3_300);
  assert.deepEqual(bench.queued(), [], 'somebody agrees: it was heard');
  bench.claims.alive(alive('a', 2));
  bench.forget();
  bench.clock.runFor(60_000);
  assert.deepEqual(bench.queued(), [], 'and the suspicion is over');
});

test('a suspicion is not repeated if another member raised it or it expires soon', () => {
  const bench = benchOfFive();
  bench.claims.suspect(suspect('a', 1, 'b'));
  bench.forget();
  bench.clock.runFor(20_000);
  assert.deepEqual(bench.queued(), []);
  for (const options of [OFF, { suspicion: { maxTimeoutMult: 1 } }]) {
    const plain = benchOfFive(options);
    plain.claims.suspect(suspect('a', 1, 'me'));
    plain.forget();
    plain.clock.runFor(3_999);
    assert.deepEqual(plain.queued(), []);
  }
});

test('each false failure extends the suspicion timeout: three, six, then at most nine times', () => {
  const bench = benchOfFive();
  for (const [round, expectedMs] of [24_000, 72_000, 144_000, 216_000, 216_000].entries()) {
    bench.claims.suspect(suspect('a', round + 1));
    assert.equal(suspicionMs(bench, 'a'), expectedMs);
    bench.claims.alive(alive('a', round + 2));
    assert.equal(bench.stateOf('a'), `alive ${round + 2}`);
  }
  bench.clock.runFor(1_800_000);
  bench.claims.suspect(suspect('a', 6));
  assert.equal(suspicionMs(bench, 'a'), 24_000, 'half an hour later it is like the others');
});

test('the extended timeout does not apply to a new process or one without a start ID', () => {
  const newcomer = benchOfFive();
  newcomer.claims.suspect(suspect('a', 1));
  assert.equal(suspicionMs(newcomer, 'a'), 24_000);
  newcomer.claims.alive(alive('a', 2, { startId: startId(9) }));
  newcomer.claims.suspect(suspect('a', 2));
  assert.equal(suspicionMs(newcomer, 'a'), 24_000, 'another process has the name');

  const unnamed = benchOfFive();
  unnamed.claims.alive(alive('e', 1, { startId: new Uint8Array(0) }));
  for (const incarnation of [1, 2]) {
    unnamed.claims.suspect(suspect('e', incarnation));
    assert.equal(suspicionMs(unnamed, 'e'), 24_000, 'a restart would look alike');
    unnamed.claims.alive(alive('e', incarnation + 1, { startId: new Uint8Array(0) }));
  }

  const off = benchOfFive(OFF);
  for (const incarnation of [1, 2]) {
    off.claims.suspect(suspect('a', incarnation));
    assert.equal(suspicionMs(off, 'a'), 24_000);
    off.claims.alive(alive('a', incarnation + 1));
  }
});

test('a suspect is pinged shortly before its earliest timeout, and an ack restarts the minimum timeout', () => {
  const bench = benchOfFive();
  for (const accuser of ['b', 'c', 'd']) bench.claims.suspect(suspect('a', 1, accuser));
  bench.clock.runFor(2_499);
  assert.equal(bench.finalProbes.length, 0);
  bench.clock.runFor(501);
  assert.equal(bench.finalProbes.map(({ name }) => name).join(), 'a');
  bench.finalProbes[0]!.answer();
  assert.equal(suspicionMs(bench, 'a'), 4_000, 'no longer than that: it did not refute');

  const silent = benchOfFive();
  for (const accuser of ['b', 'c', 'd']) silent.claims.suspect(suspect('a', 1, accuser));
  assert.equal(suspicionMs(silent, 'a'), 4_000, 'a silent suspect gets no extra time');

  for (const options of [OFF, { probe: { intervalMs: false } }] as const) {
    const off = benchOfFive(options);
    off.claims.suspect(suspect('a', 1));
    off.clock.runFor(3_999);
    assert.deepEqual(off.finalProbes, []);
  }
});

test('the final ping is cancelled when the suspect refutes, leaves or is declared dead', () => {
  for (const end of [alive('a', 2), dead('a', 1, 'a'), dead('a', 1, 'b')]) {
    const bench = benchOfFive();
    for (const accuser of ['b', 'c', 'd']) bench.claims.suspect(suspect('a', 1, accuser));
    bench.clock.runFor(3_001);
    assert.equal(bench.finalProbes[0]?.isOver, false);
    if (end.type === 'alive') bench.claims.alive(end);
    else bench.claims.dead(end);
    assert.equal(bench.finalProbes[0].isOver, true);
  }
});

test('a stale accuser is sent the refutation directly, up to a limit per probe interval', () => {
  const bench = benchOfFive();
  for (let i = 0; i < 20; i += 1) bench.claims.alive(alive(`m${i}`, 1, { address: ipOf(i) }));
  bench.claims.suspect(suspect('me', 1, 'm1'));
  assert.deepEqual(bench.shown, [], 'it hears the refutation by gossip');
  bench.claims.suspect(suspect('me', 1, 'm1'));
  bench.claims.dead(dead('me', 1, 'm2'));
  assert.deepEqual(bench.shown, ['alive me 2 to 10.0.1.1', 'alive me 2 to 10.0.1.2']);
  for (let i = 0; i < 20; i += 1) bench.claims.suspect(suspect('me', 1, `m${i}`));
  assert.equal(bench.shown.length, 16);
  bench.clock.runFor(1_000);
  for (const accuser of ['m3', 'me', 'nobody']) bench.claims.suspect(suspect('me', 1, accuser));
  assert.equal(bench.shown.length, 17, 'members only');

  const off = benchOfFive(OFF);
  off.claims.suspect(suspect('me', 1, 'a'));
  off.claims.suspect(suspect('me', 1, 'a'));
  assert.deepEqual(off.shown, []);
});

for (const spokeAgoMs of [300, 700, 1_200]) {
  slow(
    `a member that refuted ${spokeAgoMs} ms ago answers an accuser that missed the refutation`,
    async () => {
      const cluster = new MemberCluster();
      const nodes = await cluster.spawnJoined(30);
      cluster.runFor(10_000);
      const asker = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'asker' });
      const [node] = nodes as [MemberNode];
      asker.answerPings();
      asker.send(node, asker.alive());
      cluster.runFor(5_000);
      const { incarnation } = node.member.localMember;
      asker.send(node, { type: 'suspect', node: 'n1', incarnation, from: 'other' });
      cluster.runFor(spokeAgoMs);
      asker.heard.length = 0;
      asker.send(node, { type: 'suspect', node: 'n1', incarnation, from: 'asker' });
      cluster.runFor(10);
      assert.ok(asker.heard.some((heard) => heard.type === 'alive' && heard.node === 'n1'));
      await cluster.close();
      await cluster.settle(asker.close());
    },
  );
}

for (const wire of ['protobuf', 'memberlist'] as const) {
  slow(
    `a member that missed a refutation receives it in reply to its final ping (${wire})`,
    async () => {
      /** n2 pauses and is suspected. n1 misses the refutation, and later receives packets only from n2. */
      const play = async (seed: number, secondChance: boolean): Promise<string> => {
        const cluster = new MemberCluster({ seed });
        const nodes = await cluster.spawnJoined(12, { wire, suspicion: { secondChance } });
        const [deaf, sleeper] = nodes as [MemberNode, MemberNode];
        cluster.runFor(10_000);
        const startedAt = cluster.clock.now();
        let hasAsked = false;
        let deaths = 0;
        deaf.member.on('fail', ({ name }) => (deaths += name === 'n2' ? 1 : 0));
        sleeper.runtime.pause(3_500);
        cluster.network.dropPacket = (from, to): boolean => {
          const elapsedMs = cluster.clock.now() - startedAt;
          if (elapsedMs < 3_400) return false;
          if (from.host === deaf.host && to.host === sleeper.host) hasAsked = true;
          return to.host === deaf.host && !(hasAsked && from.host === sleeper.host);
        };
        cluster.runFor(6_000);
        const answered = deaf.member.stats().counters['suspicions.answered'] ?? 0;
        await cluster.close();
        return `${deaths} dead, ${answered} answered`;
      };
      const saved: number[] = [];
      for (const seed of [...seedsUpTo(10), 11]) {
        const withLook = await play(seed, true);
        assert.doesNotMatch(withLook, /1 dead/, `seed ${seed}`);
        const without = await play(seed, false);
        if (withLook === '0 dead, 1 answered' && without === '1 dead, 0 answered') saved.push(seed);
      }
      assert.ok(saved.length > 0, 'at least one seed needs the final ping');
    },
  );
}

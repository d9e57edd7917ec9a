import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { alive, ClaimsBench, dead, suspect } from '../../support/claims-bench.ts';
import { seedsUpTo, slow, smallOr } from '../../support/slow.ts';

const SENDER = { host: '10.0.0.9', port: 7946 };

function benchOfFive(options: MemberlistOptions = {}): ClaimsBench {
  const bench = new ClaimsBench(options);
  for (const name of ['a', 'b', 'c', 'd']) bench.claims.alive(alive(name, 1));
  bench.forget();
  return bench;
}

test('a dead claim about a live member waits half a probe timeout, however often it arrives', () => {
  const bench = benchOfFive();
  bench.claims.deadFromPeer(dead('a', 1, 'b'), SENDER);
  bench.clock.runFor(249);
  bench.claims.deadFromPeer(dead('a', 1, 'c'), SENDER);
  assert.deepEqual(bench.queued(), ['suspect a 1']);
  assert.equal(bench.finalProbes.length, 1);
  bench.clock.runFor(2);
  assert.deepEqual(bench.events, ['suspect a', 'fail a']);
  assert.deepEqual(bench.queued(), ['dead a 1']);
});

test('a refutation or an answer voids a dead claim and its later copies', () => {
  const bench = benchOfFive();
  const hearVerdicts = (): void => {
    for (const name of ['a', 'b']) bench.claims.deadFromPeer(dead(name, 1, 'c'), SENDER);
  };
  hearVerdicts();
  bench.claims.alive(alive('a', 2));
  bench.finalProbes[1]!.answer();
  bench.clock.runFor(1_000);
  hearVerdicts();
  bench.clock.runFor(1_000);
  assert.deepEqual([bench.stateOf('a'), bench.stateOf('b')], ['alive 2', 'suspect 1']);
});

test('a leave, a dead claim about a silent suspect, and any dead claim without secondChance hold at once', () => {
  const bench = benchOfFive();
  bench.claims.deadFromPeer(dead('a', 1, 'a'), SENDER);
  assert.equal(bench.stateOf('a'), 'left 1');
  bench.claims.suspect(suspect('b', 1, 'c'));
  bench.clock.runFor(250);
  bench.claims.deadFromPeer(dead('b', 1, 'c'), SENDER);
  assert.equal(bench.stateOf('b'), 'dead 1');

  const off = benchOfFive({ suspicion: { secondChance: false } });
  off.claims.deadFromPeer(dead('a', 1, 'b'), SENDER);
  assert.equal(off.stateOf('a'), 'dead 1');
});

for (const [size, cutOff] of [
  [5, 1],
  [5, 2],
  [9, 3],
] as const) {
  slow(
    `when ${cutOff} of ${size} members return, nobody fails a member of its own side`,
    async () => {
      const failures: string[] = [];
      for (const cutMs of smallOr([6_000, 25_000], [6_000, 16_000, 25_000, 40_000])) {
        for (const seed of seedsUpTo(4)) {
          const cluster = new MemberCluster({ seed });
          const nodes = await cluster.spawnJoined(size);
          const sides = [nodes.slice(0, cutOff), nodes.slice(cutOff)];
          for (const side of sides) {
            for (const { member } of side) {
              member.on('fail', ({ name, host }) => {
                if (side.every((node) => node.host !== host)) return;
                failures.push(`${name}, seed ${seed}, cut for ${cutMs} ms`);
              });
            }
          }
          cluster.runFor(3_000);
          cluster.network.partition(sides.map((side) => side.map(({ host }) => host)));
          cluster.runFor(cutMs);
          cluster.network.heal();
          cluster.runFor(15_000);
          assert.ok(nodes.every(({ member }) => member.memberCount === size));
          await cluster.close();
        }
      }
      assert.deepEqual(failures, []);
    },
  );
}

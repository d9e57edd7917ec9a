// A member warns if it can reach others but they cannot reach it. Healthy members never warn.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistOptions, Warning } from '../../../src/memberlist/index.ts';
import { Reachability } from '../../../src/memberlist/health/reachability.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { ClaimsBench } from '../../support/claims-bench.ts';
import { LIMITS } from '../../support/ports/transport-harness.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow, smallOr } from '../../support/slow.ts';

const MINUTE = 60_000;
const CODES = ['WARN_UNREACHED', 'WARN_ADVERTISE_MISMATCH'];

/** Records reachability warnings, formatted as `n1 WARN_UNREACHED packets`. */
function listen(nodes: readonly MemberNode[]): { told: string[]; warnings: Warning[] } {
  const told: string[] = [];
  const warnings: Warning[] = [];
  for (const { member } of nodes) {
    member.on('warning', (warning) => {
      if (!CODES.includes(warning.code)) return;
      told.push(`${member.name} ${warning.code} ${String(warning.fields['way'])}`);
      warnings.push(warning);
    });
  }
  return { told, warnings };
}

/** Forwards packets and streams from an address to a host, like NAT. */
async function forward(
  cluster: MemberCluster,
  from: string,
  to: string,
): Promise<() => Promise<void>> {
  const transport = cluster.network.transport({ host: from });
  const target = { host: to, port: 7946 };
  await cluster.settle(
    new Promise((resolve) => {
      transport.listen(
        { bindAddress: from, bindPort: 7946, limits: LIMITS },
        {
          onPacket: (bytes) => {
            transport.sendPacket(target, bytes);
          },
          onStream: (outer) => {
            const inner = transport.dial(target, {
              onData: (bytes) => outer.write(bytes),
              onEnd: () => {
                outer.end();
              },
              onClose: () => {
                outer.destroy();
              },
            });
            return {
              onData: (bytes) => inner.write(bytes),
              onEnd: () => {
                inner.end();
              },
              onClose: () => {
                inner.destroy();
              },
            };
          },
        },
        resolve,
      );
    }),
  );
  return async () => cluster.settle(new Promise((resolve) => transport.close(() => resolve())));
}

for (const [size, minutes, options] of [
  [1, 60, {}],
  [2, smallOr(30, 240), {}],
  [2, smallOr(30, 60), { wire: 'memberlist' }],
  [5, smallOr(6, 60), {}],
  [smallOr(12, 30), 10, {}],
] satisfies [number, number, MemberlistOptions][]) {
  const wire = (options as MemberlistOptions).wire ?? 'protobuf';
  slow(
    `a healthy, idle cluster of ${size} on the ${wire} wire does not warn in ${minutes} minutes`,
    async () => {
      const cluster = new MemberCluster({ seed: size, lossRate: size === 5 ? 0.2 : 0 });
      const nodes = await cluster.spawnJoined(size, options);
      const { told } = listen(nodes);
      cluster.runFor(minutes * MINUTE);
      assert.deepEqual(told, []);
      await cluster.close();
    },
  );
}

slow(
  'a member with an unreachable advertised address warns within minutes, then every minute',
  async () => {
    for (const wire of ['protobuf', 'memberlist'] as const) {
      const cluster = new MemberCluster();
      await cluster.spawnJoined(3, { wire });
      const lost = await cluster.spawn({ wire, advertiseAddress: '10.9.9.9' });
      const { told, warnings } = listen(cluster.nodes);
      await cluster.settle(lost.member.join(['10.0.0.1']));
      cluster.runFor(50_000);
      assert.deepEqual(told, [], 'it has just joined');
      assert.ok(cluster.runUntil(() => told.length > 0, 3 * MINUTE));
      assert.equal(told[0], 'n4 WARN_ADVERTISE_MISMATCH packets');
      assert.match(
        warnings[0]?.message ?? '',
        /10\.9\.9\.9:7946, .* \(10\.0\.0\.4\): set NETWORKDB_ADVERTISE/,
      );
      cluster.runFor(2.5 * MINUTE);
      assert.ok(told.length >= 2 && told.length <= 4, told.join());
      assert.deepEqual(new Set(told), new Set(['n4 WARN_ADVERTISE_MISMATCH packets']));
      assert.equal(lost.member.stats().counters['warnings.WARN_ADVERTISE_MISMATCH'], told.length);
      await cluster.close();
    }
  },
);

slow('a forwarded address causes a warning only after the forwarding stops', async () => {
  const cluster = new MemberCluster();
  await cluster.spawnJoined(3);
  const end = await forward(cluster, '10.9.9.9', '10.0.0.4');
  const hidden = await cluster.spawn({ advertiseAddress: '10.9.9.9' });
  const { told } = listen(cluster.nodes);
  await cluster.settle(hidden.member.join(['10.0.0.1']));
  cluster.runFor(smallOr(20, 60) * MINUTE);
  assert.deepEqual(told, []);
  assert.equal(cluster.nodes[0]?.member.memberCount, 4);
  await end();
  assert.ok(cluster.runUntil(() => told.length > 0, 5 * MINUTE));
  assert.equal(told[0], 'n4 WARN_ADVERTISE_MISMATCH packets');
  await cluster.close();
});

// @follows WARN_UNREACHED
slow('a firewall that blocks inbound UDP causes warnings until it is opened', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4);
  const { told, warnings } = listen(nodes);
  cluster.network.dropPacket = (_from, to) => to.host === '10.0.0.2';
  assert.ok(cluster.runUntil(() => told.length > 0, 5 * MINUTE));
  assert.equal(told[0], 'n2 WARN_UNREACHED packets');
  assert.match(
    warnings[0]?.message ?? '',
    /probed it over UDP at 10\.0\.0\.2:7946: allow inbound UDP/,
  );
  cluster.network.dropPacket = null;
  cluster.runFor(10_000);
  told.length = 0;
  cluster.runFor(10 * MINUTE);
  assert.deepEqual(told, []);
  await cluster.close();
});

slow('a firewall that blocks inbound streams causes a warning within half an hour', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4);
  const { told } = listen(nodes);
  cluster.network.dropDial = (_from, to) => to.host === '10.0.0.2';
  cluster.runFor(14 * MINUTE);
  assert.deepEqual(told, []);
  assert.ok(cluster.runUntil(() => told.length > 0, 16 * MINUTE));
  assert.equal(told[0], 'n2 WARN_UNREACHED streams');
  await cluster.close();
});

slow('partitions, crashes, leaves and pauses cause no reachability warning', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(4);
  const { told } = listen(nodes);
  const [first, second, third] = nodes as [MemberNode, MemberNode, MemberNode];
  for (const minutes of [0.9, 1, 5]) {
    cluster.network.partition([['10.0.0.1'], ['10.0.0.2', '10.0.0.3']]);
    cluster.runFor(minutes * MINUTE);
    cluster.network.heal();
    cluster.runFor(2 * MINUTE);
  }
  second.runtime.pause(10 * MINUTE);
  cluster.runFor(12 * MINUTE);
  await cluster.settle(third.member.leave());
  cluster.runFor(20 * MINUTE);
  second.runtime.crash();
  nodes[3]?.runtime.crash();
  cluster.runFor(20 * MINUTE);
  assert.equal(first.member.memberCount, 1);
  assert.deepEqual(told, []);
  await cluster.close();
});

test('silence accumulates only between answers, by a capped amount per answer', () => {
  const clock = new VirtualClock();
  const told: string[] = [];
  const { config, local, ports, warn } = new ClaimsBench().parts;
  const table = { size: 2 };
  warn.unreached = (way, silentMs) => told.push(`${way} ${silentMs}`);
  // An answer counts for at most 3 s, and the warning comes at 60 s.
  const reach = new Reachability({ config, local, ports: { ...ports, clock }, table, warn });
  const answer = (afterMs: number): void => {
    clock.runFor(afterMs);
    reach.answered();
  };
  answer(5000);
  for (let i = 0; i < 19; i += 1) answer(5000);
  assert.deepEqual(told, []);
  answer(5000);
  answer(50);
  assert.deepEqual(told, ['packets 60000', 'packets 60050']);
  reach.reached('streams');
  answer(50);
  assert.equal(told.length, 3);
  reach.reached('packets');
  for (let i = 0; i < 19; i += 1) answer(3000);
  assert.equal(told.length, 3);
  table.size = 1;
  answer(3000);
  table.size = 2;
  for (let i = 0; i < 19; i += 1) answer(3000);
  assert.equal(told.length, 3, 'silence resets while no inbound traffic is expected');
});

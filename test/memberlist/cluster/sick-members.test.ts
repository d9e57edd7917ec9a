import assert from 'node:assert/strict';

import { randomFraction, SeededRandom } from '../../../src/runtime/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * The faults with which the Rapid paper makes Go's memberlist remove healthy members, or one member again and again.
 */

/** Twelve members, and the names in the `fail` events of each but the last. */
async function besideSickMember() {
  const cluster = new MemberCluster();
  const healthy = await cluster.spawnJoined(12);
  const sick = healthy.pop() as MemberNode;
  const failures = healthy.map(({ member }) => {
    const names: string[] = [];
    member.on('fail', ({ name }) => names.push(name));
    return names;
  });
  cluster.runFor(3_000);
  return { cluster, healthy, sick, failures };
}

slow(
  'a member that is deaf for 20 s of every 40 s is removed a few times, and then tolerated',
  async () => {
    const { cluster, healthy, sick, failures } = await besideSickMember();
    for (let round = 0; round < 5; round += 1) {
      for (const change of ['cut', 'mend'] as const) {
        for (const { host } of healthy) cluster.network[change](host, sick.host, 'oneWay');
        cluster.runFor(20_000);
      }
    }
    assert.deepEqual(new Set(failures.flat()), new Set([sick.member.name]));
    assert.ok(
      failures.every(({ length }) => length <= 3),
      failures.join(' | '),
    );
    await cluster.close();
  },
);

slow('a member that loses 80 % of what it sends gets no healthy member removed', async () => {
  const { cluster, sick, failures } = await besideSickMember();
  const random = new SeededRandom(1);
  cluster.network.dropPacket = ({ host }) => host === sick.host && randomFraction(random) < 0.8;
  // A connection opens only if two packets in a row get through.
  cluster.network.dropDial = (from, to) =>
    [from, to.host].includes(sick.host) && randomFraction(random) >= 0.2 ** 2;
  cluster.runFor(200_000);
  assert.deepEqual(
    failures.flat().filter((name) => name !== sick.member.name),
    [],
  );
  await cluster.close();
});

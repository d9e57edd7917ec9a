// An encrypted cluster forms and stays intact despite wrong clocks and members that send no timestamp.
import assert from 'node:assert/strict';

import type { MemberlistOptions } from '../../src/memberlist/index.ts';
import type { Table } from '../../src/networkdb/index.ts';
import { utf8 } from '../../src/networkdb/index.ts';
import type { MemoryRuntime } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import type { ClusterNode } from '../../testkit/cluster.ts';
import { DbCluster } from '../../testkit/cluster.ts';
import { runtimeAhead, runtimeWithoutDate } from '../support/ports/dates.ts';
import type { MemberNode } from '../../testkit/memberlists.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { slow } from '../support/slow.ts';

const SEALED: MemberlistOptions = { encryption: { keys: [new Uint8Array(32).fill(9)] } };
const MINUTE = 60_000;

/** Starts members whose clocks are `aheadMs` ahead. Each joins through the previous one. */
async function memberlistsOf(aheadMs: readonly number[]) {
  const group = new MemberCluster();
  const nodes: MemberNode[] = [];
  const runtimes: MemoryRuntime[] = [];
  const warnings: string[] = [];
  const lost: string[] = [];
  for (const [i, ms] of aheadMs.entries()) {
    const host = `10.0.5.${i + 1}`;
    const runtime = runtimeAhead(group, host, ms);
    const node = await group.spawn({ ...SEALED, runtime }, { host });
    node.member.on('warning', ({ code }) => warnings.push(`${code} ${i}`));
    node.member.on('fail', ({ name }) => lost.push(name));
    const before = nodes.at(-1);
    if (before !== undefined) {
      assert.equal(await group.settle(node.member.join([before.host])), 1);
    }
    nodes.push(node);
    runtimes.push(runtime);
  }
  group.runFor(10_000);
  return { group, nodes, runtimes, warnings, lost };
}

function counterOf({ member }: MemberNode, name: string): number {
  return member.stats().counters[name] ?? 0;
}

for (const [what, aheadMs, warned] of [
  ['three minutes ahead', [0, 3 * MINUTE, 0], ['WARN_CLOCK_BEHIND 0', 'WARN_CLOCK_BEHIND 2']],
  ['three minutes behind', [3 * MINUTE, 0, 3 * MINUTE], ['WARN_CLOCK_BEHIND 1']],
  ['a year behind, at the first member', [0, 365 * 24 * 60 * MINUTE], ['WARN_CLOCK_BEHIND 0']],
  ['31 seconds ahead', [0, 31_000], ['WARN_CLOCK_BEHIND 0']],
  ['twenty seconds ahead', [0, 20_000, 0], []],
] as const) {
  slow(
    `an encrypted cluster forms with a clock that is ${what}, and warns only of large skew`,
    async () => {
      const { group, nodes, warnings, lost } = await memberlistsOf(aheadMs);
      group.runFor(5 * MINUTE);
      assert.ok(nodes.every(({ member }) => member.memberCount === aheadMs.length));
      assert.deepEqual(warnings.sort(), warned);
      assert.deepEqual(lost, []);
      for (const { member } of nodes) {
        assert.equal(member.stats().counters['packets.dropped.ERR_REPLAYED'], undefined);
      }
      await group.close();
    },
  );
}

slow(
  'a machine that slept for ten minutes corrects its time from the first packet it receives',
  async () => {
    const { group, nodes, runtimes, warnings } = await memberlistsOf([0, 0, 0]);
    for (const runtime of runtimes.slice(0, 2)) runtime.jumpClock(10 * MINUTE);
    const isWhole = (): boolean => nodes.every(({ member }) => member.memberCount === 3);
    group.runFor(2 * MINUTE);
    assert.ok(isWhole());
    const heard = counterOf(nodes[0]!, 'packets.received');
    const refused = counterOf(nodes[0]!, 'packets.dropped.ERR_REPLAYED');
    group.runFor(5 * MINUTE);
    assert.ok(isWhole());
    assert.ok(counterOf(nodes[0]!, 'packets.received') > heard + 100);
    assert.equal(counterOf(nodes[0]!, 'packets.dropped.ERR_REPLAYED'), refused);
    assert.deepEqual(warnings, ['WARN_CLOCK_BEHIND 2']);
    await group.close();
  },
);

slow('members whose machine has slept do not blame its clock when a new one starts', async () => {
  await simulate({ nodes: 2, config: SEALED }, async (world) => {
    const warnings: string[] = [];
    // During a sleep, the date goes on and the monotonic clock stands still.
    for (const name of ['n1', 'n2']) {
      world.node(name).setDateOffset(45 * MINUTE);
      world.node(name).db.on('warning', ({ code }) => warnings.push(code));
    }
    const { db } = await world.spawn({ dateOffsetMs: 45 * MINUTE });
    await world.sleep(10_000);
    assert.equal(db.members().length, 3);
    assert.deepEqual(warnings, []);
  });
});

slow('members with and without timestamps agree on membership and tables', async () => {
  const cluster = new DbCluster();
  const nodes: ClusterNode[] = [];
  for (let i = 0; i < 6; i += 1) {
    const host = `10.1.5.${i + 1}`;
    const runtime =
      i % 2 === 0 ? runtimeWithoutDate(cluster, host) : runtimeAhead(cluster, host, 0);
    const node = await cluster.spawnDb({ ...SEALED, runtime }, host);
    const before = nodes.at(-1);
    if (before !== undefined) await cluster.settle(node.db.join([before.host]));
    nodes.push(node);
  }
  const tables: Table<string>[] = [];
  for (const { db } of nodes) {
    tables.push((await cluster.settle(db.joinNetwork('n'))).table('t', utf8()));
  }
  for (const [i, table] of tables.entries()) table.set(`k${i}`, `v${i}`);
  cluster.runFor(5000);
  tables[0]?.set('k0', 'again');
  tables[1]?.delete('k1');
  cluster.runFor(5000);
  const view = (at: number): string => JSON.stringify([...tables[at]!.entries()].sort());
  for (let at = 0; at < 6; at += 1) {
    assert.equal(nodes[at]!.db.members().length, 6);
    assert.equal(tables[at]!.size, 5);
    assert.equal(view(at), view(0));
  }
  await cluster.close();
});

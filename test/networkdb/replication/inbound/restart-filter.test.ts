// When a new process takes over the name of a dead one, the old entries must never reappear.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { ClusterNode } from '../../../../testkit/cluster.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import { slow } from '../../../support/slow.ts';

/** A reading member and the stale values it has seen. */
interface Reader {
  readonly node: ClusterNode;
  readonly table: Table<string>;
  readonly faults: Set<string>;
  latest: number;
}

const hostOf = (life: number): string => `10.3.0.${life}`;

/** Checks every millisecond that no reader sees a run older than one it already knows or has read. */
function follow(cluster: DbCluster, readers: readonly Reader[]): void {
  const look = (): void => {
    for (const reader of readers) {
      const life = Number(reader.table.get('api') ?? Infinity);
      const host = reader.node.db.member('api')?.host ?? '';
      if (life < reader.latest) reader.faults.add(`${life} after ${reader.latest}`);
      if (life < Number(host.split('.').at(-1))) reader.faults.add(`${life} of ${host}`);
      if (life < Infinity) reader.latest = life;
    }
    cluster.clock.schedule(1, look);
  };
  look();
}

/** Starts `api` on a new host and publishes its run number, before joining if `isEarly` is set. */
async function live(
  cluster: DbCluster,
  o: { life: number; seed: string; isEarly: boolean; wire: 'protobuf' | 'memberlist' },
): Promise<ClusterNode> {
  const { life, seed, isEarly, wire } = o;
  const node = await cluster.spawnDb({ nodeName: 'api', wire }, hostOf(life));
  if (!isEarly) await cluster.settle(node.db.join([seed]));
  const network = await cluster.settle(node.db.joinNetwork('prod'));
  network.table('t', utf8()).set('api', `${life}`);
  network.table('t', utf8()).set(`of ${life}`, 'v');
  if (isEarly) await cluster.settle(node.db.join([seed]));
  return node;
}

/** After `aliveMs` the process dies, and the next one starts. */
const plays = {
  // @shows lifetimes-7
  'old entries do not reappear after a restart': {
    count: 4,
    aliveMs: 3_000,
    isEarly: false,
    wire: 'protobuf',
  },
  // Its last write is still in flight when the next process becomes known.
  'entries written just before a crash do not reappear after a restart': {
    count: 12,
    aliveMs: 10,
    isEarly: false,
    wire: 'protobuf',
  },
  'old entries do not reappear when the new process writes before it joins': {
    count: 4,
    aliveMs: 3_000,
    isEarly: true,
    wire: 'protobuf',
  },
  'old entries do not reappear on the memberlist wire, which has no start IDs': {
    count: 4,
    aliveMs: 3_000,
    isEarly: false,
    wire: 'memberlist',
  },
} as const;

for (const [title, { count, aliveMs, isEarly, wire }] of Object.entries(plays)) {
  const declare = wire === 'memberlist' || count > 4 || isEarly ? slow : test;
  void declare(title, async () => {
    const cluster = new DbCluster({ lossRate: 0.1 });
    const readers: Reader[] = [];
    for (const node of await cluster.spawnJoinedDbs(count, { wire })) {
      const table = (await cluster.settle(node.db.joinNetwork('prod'))).table('t', utf8());
      readers.push({ node, table, faults: new Set(), latest: 0 });
    }
    follow(cluster, readers);
    for (let life = 1; life <= 4; life += 1) {
      const seed = readers[0]?.node.host ?? '';
      const node = await live(cluster, { life, seed, isEarly, wire });
      cluster.runFor(aliveMs);
      const isSeen = ({ table }: Reader): boolean =>
        table.get('api') === `${life}` && table.has(`of ${life}`);
      if (aliveMs > 1_000) assert.ok(readers.every(isSeen), `life ${life}`);
      node.runtime.crash();
      cluster.dbs.splice(cluster.dbs.indexOf(node), 1);
      // Without start IDs, a name can move only after the old process is declared dead.
      if (wire === 'memberlist') cluster.runFor(60_000);
    }
    for (const { faults } of readers) assert.deepEqual([...faults], []);
    await cluster.close();
  });
}

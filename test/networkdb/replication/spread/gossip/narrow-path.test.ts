import assert from 'node:assert/strict';

import type { Table } from '../../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../../src/networkdb/index.ts';
import { DbCluster } from '../../../../../testkit/cluster.ts';
import { slow } from '../../../../support/slow.ts';

slow(
  'small and nearly packet-sized writes replicate promptly on paths that drop full packets',
  async () => {
    const cluster = new DbCluster({ maxPacketBytes: 1_252 });
    const nodes = await cluster.spawnJoinedDbs(8);
    const tables: Table<string>[] = [];
    for (const { db } of nodes) {
      tables.push((await cluster.settle(db.joinNetwork('prod'))).table('t', utf8()));
    }
    cluster.runFor(30_000);
    for (let i = 0; i < 20; i += 1) tables[0]!.create(`small ${i}`, 'x'.repeat(280));
    for (let i = 0; i < 3; i += 1) tables[0]!.create(`large ${i}`, 'x'.repeat(1_250));
    assert.ok(cluster.runUntil(() => tables.every(({ size }) => size === 23), 1_000));
    await cluster.close();
  },
);

import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';

import { NetworkDB } from '../../src/networkdb/index.ts';
import {
  burstName,
  burstTables,
  burstTotals,
  createBurst,
  entryCounts,
} from '../../testkit/burst.ts';
import { slow } from '../support/slow.ts';

/*
 * Encrypted bursts over real sockets between five members in this process. Speed depends on the
 * machine, so it is printed but not asserted. Every entry must arrive, by gossip or bulk sync, even
 * if the kernel drops packets. The runner ends a test that is stuck.
 */

const MEMBERS = 5;
const KEY = new Uint8Array(32).fill(7);

async function startCluster(): Promise<NetworkDB[]> {
  const dbs: NetworkDB[] = [];
  for (let i = 1; i <= MEMBERS; i += 1) {
    const db = await NetworkDB.create({
      nodeName: burstName(i),
      bindAddress: '127.0.0.1',
      bindPort: 0,
      encryption: { keys: [KEY] },
    });
    const seed = dbs[0]?.localMember;
    if (seed !== undefined) await db.join([`127.0.0.1:${seed.port}`]);
    dbs.push(db);
  }
  await Promise.all(dbs.map(async (db) => db.waitForMembers(MEMBERS)));
  return dbs;
}

for (const creates of [200, 2_000]) {
  slow(`a burst of ${creates} creates reaches all five members over real sockets`, async (t) => {
    const dbs = await startCluster();
    t.after(() => Promise.all(dbs.map(async (db) => db.close())));
    const [first, ...others] = await burstTables(dbs, async (promise) => promise);
    assert.ok(first);
    const startedAt = performance.now();
    createBurst(first, creates);
    const isThere = (): boolean => entryCounts(dbs).every((count) => count === creates);
    while (!isThere()) await pause(5);
    const tookMs = Math.round(performance.now() - startedAt);
    const { events, packets, streams } = burstTotals(dbs);
    const copies = (events / (creates * (MEMBERS - 1))).toFixed(1);
    t.diagnostic(`${creates} creates, ${MEMBERS} members: ${tookMs} ms until all had all`);
    t.diagnostic(`${copies} copies each, ${packets} packets, ${streams} streams`);
    for (const table of others) assert.deepEqual(new Map(table), new Map(first));
  });
}

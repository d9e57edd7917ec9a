// What idle tenants cost a cluster. They arrive while it is small, because the gossip of 4,000 visits among 300 members
// would take about 20 minutes to simulate.
import assert from 'node:assert/strict';

import { utf8 } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow, smallOr } from '../../../support/slow.ts';

const [MEMBERS, TENANTS] = smallOr([15, 200], [300, 4_000]);
const FIRST_MEMBERS = 8;
/** Each member has a periodic push/pull within this time. */
const WINDOW_MS = 150_000;
/** The first members have gossiped the last of the visits after this time. */
const SETTLE_MS = smallOr(60_000, 180_000);

slow('an idle tenant has two copies, and adds next to nothing to the traffic', async (t) => {
  await simulate({ seed: 1, nodes: FIRST_MEMBERS, trace: { maxLines: 10 } }, async (world) => {
    const sent = (): number =>
      Object.entries(world.network.counters()).reduce(
        (sum, [name, count]) => sum + (name.endsWith('bytes') ? count : 0),
        0,
      );
    const bytesPerSecond = async (): Promise<number> => {
      await world.sleep(SETTLE_MS);
      const [before, startedAt] = [sent(), performance.now()];
      await world.sleep(WINDOW_MS);
      const memberSeconds = (world.nodes.length * WINDOW_MS) / 1_000;
      const bytes = (sent() - before) / memberSeconds;
      const ms = (performance.now() - startedAt) / memberSeconds;
      const heapMb = process.memoryUsage().heapUsed / 1e6;
      t.diagnostic(
        `each of ${world.nodes.length} members takes ${bytes.toFixed(0)} bytes and ${ms.toFixed(2)} ms a second; the heap has ${heapMb.toFixed(0)} MB`,
      );
      return bytes;
    };
    const without = await bytesPerSecond();
    const visits = Array.from({ length: TENANTS }, async (_, at) => {
      await world.sleep(at * 10);
      const network = await world.nodes[at % FIRST_MEMBERS]!.db.joinNetwork(`tenant-${at}`);
      network.table('policies', utf8(), { lifetime: 'network' }).set('ingress', 'deny');
      await network.flush();
      network.leave();
    });
    await Promise.all(visits);
    await world.sleep(10_000);
    await world.spawnMany(MEMBERS - FIRST_MEMBERS);
    const extra = (await bytesPerSecond()) - without;
    const kept = world.nodes.map(({ db }) => db.stats().tables.kept.networks);
    assert.equal(
      kept.reduce((sum, it) => sum + it),
      2 * TENANTS,
    );
    assert.ok(
      Math.max(...kept) <= (3 * TENANTS) / FIRST_MEMBERS,
      `a member keeps ${Math.max(...kept)}`,
    );
    assert.ok(extra < 50 + TENANTS / 40, `${extra} bytes a second`);
    const last = await world.nodes.at(-1)!.db.joinNetwork('tenant-0', { timeoutMs: 5_000 });
    assert.equal(last.table('policies', utf8(), { lifetime: 'network' }).get('ingress'), 'deny');
  });
});

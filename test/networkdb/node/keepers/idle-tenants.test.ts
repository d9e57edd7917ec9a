// What idle tenants cost a cluster.
import assert from 'node:assert/strict';

import { utf8 } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow, smallOr } from '../../../support/slow.ts';

const [MEMBERS, TENANTS] = smallOr([15, 200], [300, 4_000]);
const WINDOW_MS = 60_000;

slow('an idle tenant has two copies, and adds next to nothing to the traffic', async (t) => {
  await simulate({ seed: 1, nodes: MEMBERS, trace: { maxLines: 10 } }, async (world) => {
    const sent = (): number =>
      Object.entries(world.network.counters()).reduce(
        (sum, [name, count]) => sum + (name.endsWith('bytes') ? count : 0),
        0,
      );
    const bytesPerSecond = async (): Promise<number> => {
      await world.sleep(WINDOW_MS);
      const before = sent();
      await world.sleep(WINDOW_MS);
      return (sent() - before) / (WINDOW_MS / 1_000) / MEMBERS;
    };
    const without = await bytesPerSecond();
    const visits = Array.from({ length: TENANTS }, async (_, at) => {
      await world.sleep(at * 10);
      const network = await world.nodes[at % MEMBERS]!.db.joinNetwork(`tenant-${at}`);
      network.table('policies', utf8(), { lifetime: 'network' }).set('ingress', 'deny');
      await network.flush();
      network.leave();
    });
    await Promise.all(visits);
    const extra = (await bytesPerSecond()) - without;
    const kept = world.nodes.map(({ db }) => db.stats().tables.kept.networks);
    t.diagnostic(`a member sends ${without} bytes a second, and ${extra} more with the tenants`);
    assert.equal(
      kept.reduce((sum, it) => sum + it),
      2 * TENANTS,
    );
    assert.ok(Math.max(...kept) <= (4 * TENANTS) / MEMBERS, `a member keeps ${Math.max(...kept)}`);
    assert.ok(extra < TENANTS / 4, `${extra} bytes a second`);
  });
});

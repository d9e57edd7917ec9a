// The price of quick probes, which the tuning page quotes: backends that are only slow leave the list.
import assert from 'node:assert/strict';

import { SeededRandom } from '../../../src/runtime/index.ts';
import type { SimulateOptions } from '../../../src/simulator/index.ts';
import { slow, smallOr } from '../../support/slow.ts';
import { listed, withFleet } from './fleet.ts';

const MINUTES = smallOr(1, 5);
const MAX_TURN_MS = 600;

/** How often a gateway drops one of four throttled backends. Its calls must succeed meanwhile. */
async function dropsPerHour(config: NonNullable<SimulateOptions['config']>): Promise<number> {
  let drops = 0;
  await withFleet({ gateways: 2, backends: 4, config }, async ({ world, gateway, backends }) => {
    const random = new SeededRandom(1);
    for (const { node } of backends) node.every(1, () => node.pause(random.uint32() % MAX_TURN_MS));
    let before = listed(gateway);
    gateway.orders.subscribe(() => {
      const now = listed(gateway);
      drops += before.filter((name) => !now.includes(name)).length;
      before = now;
    });
    for (let second = 0; second < 60 * MINUTES; second += 1) {
      await gateway.orders.run(() => undefined);
      await world.sleep(1_000);
    }
  });
  return (drops * 60) / MINUTES;
}

slow('throttled backends stay listed at the default probes', async () => {
  assert.equal(await dropsPerHour({}), 0);
});

slow('probes every 250 ms drop throttled backends over 2,000 times an hour', async () => {
  const drops = await dropsPerHour({ probe: { intervalMs: 250 } });
  assert.ok(drops > 2_000, `${drops} drops`);
});

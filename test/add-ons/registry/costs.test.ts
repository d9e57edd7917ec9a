// What the end of an instance costs a service in which every member follows all instances.
import { atMost, costOf } from '../../support/costs.ts';
import { slow } from '../../support/slow.ts';
import type { Fleet } from './fleet.ts';
import { listsOf, withFleet } from './fleet.ts';

const SIZE = 24;

function withFollowers(scenario: (fleet: Fleet) => Promise<void>): Promise<void> {
  return withFleet({ gateways: 1, backends: SIZE - 1 }, async (fleet) => {
    const { backend, backends, world } = fleet;
    backends.forEach(listsOf);
    backend.orders.register({ name: backend.name, url: `http://${'x'.repeat(100)}` });
    await world.sleep(6_000);
    await scenario(fleet);
  });
}

// @shows saving-3
slow('a stop sends each member its withdrawal once, and without the value', () =>
  withFollowers(async ({ backend, world }) => {
    const idle = await costOf(world, () => world.sleep(2_000));
    const all = await costOf(world, () => Promise.all([backend.db.stop(), world.sleep(2_000)]));
    // The value would add 130 bytes, and a second copy 70.
    atMost((all.packetBytes - idle.packetBytes) / SIZE, 400, 'bytes');
  }),
);

slow('after a kill, each follower pings one witness', () =>
  withFollowers(async ({ backend, backends, world }) => {
    const others = backends.slice(1);
    const count = (name: string): number =>
      others.reduce((sum, { db }) => sum + (db.stats().membership.counters[name] ?? 0), 0);
    const before = count('pings.answered');
    backend.node.crash();
    await world.sleep(1_000);
    // Each answers one probe. A member that had a link to the victim needs no witness.
    const unlinked = others.length - count('suspicions.early');
    atMost((count('pings.answered') - before - others.length) / unlinked, 3, 'witnesses');
  }),
);

slow('a stop wakes each member by four timers at most', () =>
  withFollowers(async ({ backend, world }) => {
    const idle = await costOf(world, () => world.sleep(5_000));
    const all = await costOf(world, () => Promise.all([backend.db.stop(), world.sleep(5_000)]));
    atMost((all.timers - idle.timers) / SIZE, 4, 'timers');
  }),
);

slow('the followers of a member that has failed sleep as before', () =>
  withFollowers(async ({ backend, world }) => {
    const idle = await costOf(world, () => world.sleep(10_000));
    backend.node.crash();
    await world.sleep(5_000);
    const later = await costOf(world, () => world.sleep(10_000));
    atMost((later.timers - idle.timers) / SIZE / 10, 0.5, 'timers in a second');
  }),
);

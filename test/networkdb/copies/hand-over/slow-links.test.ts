// A hand-over goes on for as long as entries are moving, and no longer.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../../replication/spread/outboxes/members.ts';
import { fill, memberOf, withMembers } from '../../replication/spread/outboxes/members.ts';

const PLAIN = { compression: false } as const;
const COUNT = 100;
const VALUE = 'x'.repeat(10_000);

/** Writes a megabyte that takes 50 s to leave. */
function burden(world: World, { lasting, node }: Member): void {
  world.network.setBandwidth(node.host, 20_000);
  fill(lasting, COUNT, VALUE);
}

async function msFor(world: World, call: Promise<unknown>): Promise<number> {
  const startedAt = world.now;
  await call;
  return world.now - startedAt;
}

// @shows joins-16
test('a stop hands a large table over a slow link, and says why it takes long', () =>
  withMembers(
    2,
    async (world, [leaver, heir]) => {
      burden(world, leaver);
      assert.ok((await msFor(world, leaver.node.db.stop())) > 45_000);
      assert.equal(heir.lasting.size, COUNT);
      assert.ok(leaver.warnings.includes('WARN_LIMIT'));
      assert.equal(heir.node.db.member('n1')?.state ?? 'left', 'left');
    },
    PLAIN,
  ));

const ENDS: Record<string, (world: World, leaver: Member, heir: Member) => Promise<unknown>> = {
  'leave()': (_, { node }) => node.db.leave(),
  'a stop after a leave of the network': (_, { network, node }) => (
    network.leave(),
    node.db.stop()
  ),
  'a leave with forget': (world, { network }, heir) => {
    network.leave({ forget: true });
    return world.until(() => heir.lasting.size === COUNT, { withinMs: 120_000 });
  },
};

for (const [name, end] of Object.entries(ENDS)) {
  slow(`${name} hands a large table over a slow link`, () =>
    withMembers(
      2,
      async (world, [leaver, heir]) => {
        burden(world, leaver);
        await end(world, leaver, heir);
        assert.equal(heir.lasting.size, COUNT);
        assert.ok(!leaver.warnings.includes('WARN_LASTING_LOST'));
      },
      PLAIN,
    ),
  );
}

slow('a stop waits for a joiner that fetches a large table over a slow link', async () => {
  await simulate({ nodes: 1, config: PLAIN }, async (world) => {
    const leaver = await memberOf(world.node('n1'));
    fill(leaver.lasting, 5 * COUNT, VALUE);
    const node = await world.spawn();
    world.network.setBandwidth(leaver.node.host, 125_000);
    const joining = memberOf(node);
    await world.sleep(1_000);
    assert.ok((await msFor(world, leaver.node.db.stop())) > 35_000);
    assert.equal((await joining).lasting.size, 5 * COUNT);
  });
});

slow("a leave's own timeout ends a hand-over that is still moving", () =>
  withMembers(
    2,
    async (world, [leaver]) => {
      burden(world, leaver);
      const left = leaver.node.db.leave({ timeoutMs: 5_000 });
      assert.ok((await msFor(world, assert.rejects(left, { code: 'ERR_TIMEOUT' }))) < 6_500);
    },
    PLAIN,
  ),
);

slow('a stop gives up soon after the entries have ceased to move', () =>
  withMembers(
    2,
    async (world, [leaver, heir]) => {
      burden(world, leaver);
      const stopped = leaver.node.db.stop();
      await world.sleep(30_000);
      world.cut(leaver.node, heir.node, 'both', 'streams');
      assert.ok((await msFor(world, assert.rejects(stopped, { code: 'ERR_TIMEOUT' }))) < 22_000);
    },
    PLAIN,
  ),
);

slow('sending entries that the member keeps refusing is no progress', async () => {
  await simulate({ nodes: 1, config: PLAIN }, async (world) => {
    const leaver = await memberOf(world.node('n1'));
    await memberOf(await world.spawn({ config: { limits: { maxEntries: 10 } } }));
    world.network.setBandwidth(leaver.node.host, 1_000_000);
    fill(leaver.lasting, COUNT, VALUE);
    const stopped = assert.rejects(leaver.node.db.stop(), { code: 'ERR_TIMEOUT' });
    assert.ok((await msFor(world, stopped)) < 25_000);
  });
});

// How late the small writes of five members are, while paths between them stay cut.
import assert from 'node:assert/strict';

import type { World } from '../../../../../src/simulator/index.ts';
import { atMost } from '../../../../support/costs.ts';
import { slow } from '../../../../support/slow.ts';
import type { Member } from '../outboxes/members.ts';
import { counted, withMembers } from '../outboxes/members.ts';

/** @returns how long a write takes to reach all */
async function delayOf(world: World, members: readonly Member[], writer: Member): Promise<number> {
  const [key, writtenAt] = [`key-${world.now}`, world.now];
  writer.lasting.set(key, 'x');
  await world.until(() => members.every(({ lasting }) => lasting.has(key)), { withinMs: 40_000 });
  const tookMs = world.now - writtenAt;
  await world.sleep(500);
  return tookMs;
}

/** Cuts the packets between the members at each two places. */
function cut(world: World, members: readonly Member[], pairs: string): void {
  for (const pair of pairs.split(' ')) {
    const [a, b] = [0, 1].map((at) => members[Number(pair[at])]) as [Member, Member];
    world.cut(a.node, b.node, 'both', 'packets');
  }
}

for (const { what, pairs, firstMs } of [
  { what: 'reaches only one of four members', pairs: '01 02 03', firstMs: 450 },
  { what: 'is at the end of a chain', pairs: '02 03 04 13 14 24', firstMs: 1_000 },
]) {
  // @shows convergence-3
  slow(`only the first write is late, if its writer ${what}`, () =>
    withMembers(5, async (world, members) => {
      cut(world, members, pairs);
      atMost(await delayOf(world, members, members[0]), firstMs, 'ms at first');
      for (let at = 0; at < 4; at += 1)
        atMost(await delayOf(world, members, members[0]), 10, 'ms later on');
    }),
  );
}

slow('no write is late once probes have found the cuts, however rare writes are', () =>
  withMembers(5, async (world, members) => {
    cut(world, members, '01 12 23');
    for (const writer of members.slice(0, 3)) {
      await world.sleep(45_000);
      atMost(await delayOf(world, members, writer), 10, 'ms');
    }
  }),
);

slow('packets are no longer passed on once the path is whole', () =>
  withMembers(3, async (world, members) => {
    const detoursOf = async (count: number): Promise<number> => {
      const before = counted(members, 'tables.sent.detours');
      for (let at = 0; at < count; at += 1) await delayOf(world, members, members[0]);
      return counted(members, 'tables.sent.detours') - before;
    };
    cut(world, members, '01');
    assert.ok((await detoursOf(2)) > 0);
    world.heal();
    await detoursOf(16);
    assert.equal(await detoursOf(2), 0);
  }),
);

// @shows convergence-4
slow('without UDP, writes get past a cut pair within seconds', () =>
  withMembers(5, async (world, members) => {
    const [writer, other] = members;
    world.partition(
      members.map(({ node }) => [node]),
      'packets',
    );
    world.cut(writer.node, other.node);
    for (let at = 0; at < 12; at += 1) {
      atMost(await delayOf(world, members, writer), 5_000, 'ms');
      await world.sleep(2_000);
    }
  }),
);

slow('the others fetch an entry that only a member without UDP holds', () =>
  withMembers(
    3,
    async (world, members) => {
      const [writer] = members;
      world.partition([[writer.node]], 'packets');
      // No transport takes it, so only a comparison can.
      writer.lasting.set('large', 'x'.repeat(5_000));
      await world.until(() => members.every(({ lasting }) => lasting.has('large')), {
        withinMs: 5_000,
      });
    },
    { tables: { oversize: 'bulk-only' } },
  ),
);

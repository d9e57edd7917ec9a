import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { fill, memberOf, withMembers } from '../spread/outboxes/members.ts';

slow(
  'only the last member that leaves a network warns of its lasting entries, and none with a file',
  async () => {
    for (const hasFile of [false, true]) {
      const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
        a.lasting.set('checkout', 'off');
        await a.network.flush();
        a.network.leave();
        await world.until(() => b.network.peers().length === 1);
        b.network.leave();
        await world.sleep(10);
        assert.deepEqual([a.warnings, b.warnings], [[], hasFile ? [] : ['WARN_LASTING_LOST']]);
      };
      await withMembers(2, run, hasFile ? { tables: { file: '/tables' } } : {});
    }
  },
);

test('the last member warns if it forgets the entries that its file had kept', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
    a.lasting.set('checkout', 'off');
    await a.network.flush();
    a.network.leave({ forget: true });
    await world.until(() => b.network.peers().length === 1);
    b.network.leave({ forget: true });
    await world.sleep(10);
    assert.deepEqual([a.warnings, b.warnings], [[], ['WARN_LASTING_LOST']]);
  };
  await withMembers(2, run, { tables: { file: '/tables' } });
});

/**
 * Lets a worker with a file leave beside a service without one, which is the only other member and has just begun to drain.
 *
 * @returns the warnings of both
 */
async function leaveBesideDraining(
  run: (world: World, worker: Member, service: Member) => Promise<void>,
): Promise<string[]> {
  const { value } = await simulate({ seed: 1, network: { latencyMs: 25 } }, async (world) => {
    const service = await memberOf(await world.spawn());
    const worker = await memberOf(await world.spawn({ config: { tables: { file: '/tables' } } }));
    service.lasting.set('checkout', 'off');
    await world.sleep(3_000);
    service.node.db.drain();
    await world.until(() => worker.node.db.member(service.node.name)?.isDraining === true);
    await run(world, worker, service);
    await world.sleep(3_000);
    return [...worker.warnings, ...service.warnings];
  });
  return value;
}

slow(
  'a loss is reported whenever a node forgets a network during the stop of the only other member',
  async () => {
    for (let delayMs = 0; delayMs <= 300; delayMs += 30) {
      const warnings = await leaveBesideDraining(async (world, worker, service) => {
        const stopped = service.node.db.stop();
        await world.sleep(delayMs);
        worker.network.leave({ forget: true });
        await stopped;
      });
      assert.ok(warnings.includes('WARN_LASTING_LOST'), `after ${delayMs} ms`);
    }
  },
);

slow(
  'forgetting beside a draining member is quiet if that stays, or hands the entries over',
  async () => {
    const sequels: Parameters<typeof leaveBesideDraining>[0][] = [
      (world) => world.sleep(1_000),
      async (world, _, service) => {
        await memberOf(await world.spawn());
        await service.node.db.stop();
      },
      async (_, worker, service) => {
        await worker.node.db.joinNetwork('prod');
        await service.node.db.stop();
      },
    ];
    for (const sequel of sequels) {
      const warnings = await leaveBesideDraining((world, worker, service) => {
        worker.network.leave({ forget: true });
        return sequel(world, worker, service);
      });
      assert.deepEqual(warnings, []);
    }
  },
);

const ENTRIES = 1_500;

/**
 * Lets the only ready member leave beside one that is still joining.
 *
 * @returns the entries that the warnings count, and those that the joiner ends up without
 */
async function leaveBesideJoiner(
  before: (world: World, leaver: Member) => Promise<unknown>,
): Promise<{ reported: unknown[]; missing: number }> {
  const { value } = await simulate({ seed: 1, network: { latencyMs: 5 } }, async (world) => {
    const leaver = await memberOf(await world.spawn());
    const [next, busy] = [await world.spawn(), await world.spawn()];
    const reported: unknown[] = [];
    leaver.node.db.on('warning', ({ code, fields }) => {
      if (code === 'WARN_LASTING_LOST') reported.push(fields['entries']);
    });
    fill(leaver.lasting, ENTRIES);
    await world.sleep(3_000);
    // The join waits for this member, so the joiner does not become ready as soon as it has the tables.
    busy.pause(1_500);
    const joining = next.db.joinNetwork('prod');
    await world.until(() => leaver.network.peers().length === 2);
    await before(world, leaver);
    assert.ok(leaver.network.isJoining(next.name));
    leaver.network.leave();
    const settings = (await joining).table('settings', utf8(), { lifetime: 'network' });
    await world.sleep(5_000);
    return { reported, missing: ENTRIES - settings.size };
  });
  return value;
}

slow(
  'a member that leaves before a joiner has its lasting entries warns, although it has flushed',
  async () => {
    const { reported, missing } = await leaveBesideJoiner((_, { network }) => network.flush());
    assert.ok(missing > 0);
    assert.deepEqual(reported, [ENTRIES]);
  },
);

slow(
  'a member that leaves beside a joiner is quiet if that has fetched or confirmed the entries',
  async () => {
    const ways: Parameters<typeof leaveBesideJoiner>[0][] = [
      (world) => world.sleep(400),
      (_, { network }) => network.flush({ members: 1 }),
      (_, { network }) => network.flush({ members: 1, tables: ['settings'] }),
    ];
    for (const way of ways)
      assert.deepEqual(await leaveBesideJoiner(way), { reported: [], missing: 0 });
  },
);

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import { json } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { PERIOD_MS, Schedule } from './schedule.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

/*
 * All members schedule a task every second. Each run must start exactly once despite churn and faults.
 */

async function scheduled(world: World, options = {}): Promise<Schedule> {
  const schedule = new Schedule(world, options);
  await Promise.all(world.nodes.map((node) => schedule.start(node)));
  await world.sleep(3 * PERIOD_MS);
  return schedule;
}

slow('while one member is killed, one leaves and one joins, each run begins once', async () => {
  for (const seed of seedsUpTo(4)) {
    await simulate({ seed, nodes: 5, network: { lossRate: 0.02, jitterMs: 2 } }, async (world) => {
      const below = (limit: number): number => world.random.uint32() % limit;
      for (const node of world.nodes) node.jumpClock(below(100));
      const schedule = await scheduled(world);
      const [killed, leaves] = [schedule.holder, 'n1', 'n2'].filter(
        (name, at, all) => all.indexOf(name) === at,
      );
      const kill = async (): Promise<void> => {
        // A crash right after a run starts can lose its reservation, and the interrupted run is then repeated.
        await world.sleep(50 + below(900));
        world.node(killed!).crash();
      };
      const leave = async (): Promise<void> => {
        await world.sleep(below(1_000));
        await world.node(leaves!).stop();
      };
      const join = async (): Promise<void> => {
        await world.sleep(below(1_000));
        await schedule.start(await world.spawn({ join: world.nodes }));
      };
      const begun = schedule.fires.length;
      await Promise.all([kill(), leave(), join()]);
      await world.sleep(10 * PERIOD_MS);
      assert.deepEqual(schedule.faults(), [], `seed ${seed}`);
      assert.ok(schedule.fires.length >= begun + 9);
      assert.notEqual(schedule.holder, killed);
    });
  }
});

slow('a stalled member does not repeat a run that another has taken over', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const schedule = await scheduled(world);
    for (const blockedMs of [300, 700, 900, 2_500]) {
      const { holder } = schedule;
      world.node(holder).pause(blockedMs);
      await world.sleep(5 * PERIOD_MS);
    }
    assert.deepEqual(schedule.faults(), []);
    assert.ok(
      new Set(schedule.fires.map(({ member }) => member)).size > 1,
      'another member should have taken over',
    );
  });
});

slow('a run stays reserved for slower clocks after its member leaves', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const schedule = await scheduled(world);
    const holder = world.node(schedule.holder);
    holder.jumpClock(300);
    const count = schedule.fires.length;
    await world.until(() => schedule.fires.length > count + 1);
    await world.sleep(20);
    await holder.stop();
    await world.sleep(5 * PERIOD_MS);
    assert.deepEqual(schedule.faults(), []);
  });
});

slow('both sides of a partition run the task, or only the larger one with majorityOf', async () => {
  for (const [options, sides] of [
    [{}, 2],
    [{ majorityOf: 5 }, 1],
  ] as const) {
    await simulate({ nodes: 5 }, async (world) => {
      const schedule = await scheduled(world, options);
      world.partition([
        ['n1', 'n2'],
        ['n3', 'n4', 'n5'],
      ]);
      // The smaller side takes about twenty seconds to detect that it is a minority.
      await world.sleep(60_000);
      const counts = [...schedule.counts().values()];
      assert.deepEqual(new Set(counts.slice(-10)), new Set([sides]));
      assert.ok(!counts.includes(0));
      world.heal();
      await world.sleep(90_000);
      assert.deepEqual(new Set([...schedule.counts().values()].slice(-10)), new Set([1]));
    });
  }
});

slow('a job runs on one member, and the others skip it', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const coordinators = await Promise.all(
      world.nodes.map(async ({ db }) => cronCoordinator(await db.joinNetwork('prod'))),
    );
    const all = (job: () => unknown): Promise<unknown[]> =>
      Promise.all(coordinators.map((each) => each.run('backup', job, { everyMs: 60_000 })));
    const results = await all(() => Promise.resolve('done'));
    assert.deepEqual(
      results.filter((each) => each !== undefined),
      ['done'],
    );
    await world.sleep(20_000);
    assert.deepEqual(
      await all(() => 'again'),
      [undefined, undefined, undefined],
      'the job should not run twice in one minute',
    );
    await world.sleep(40_000);
    const failing = all(() => {
      throw new Error('disk full');
    });
    await assert.rejects(failing, /disk full/);
    await world.sleep(1_000);
  });
});

slow('a node that has left or closed runs nothing, even if it closes while waiting', async () => {
  const cluster = new DbCluster({ seed: 1 });
  const [first, second] = await cluster.spawnJoinedDbs(2);
  const coordinators = [];
  for (const { db } of [first!, second!]) {
    coordinators.push(cronCoordinator(await cluster.settle(db.joinNetwork('prod'))));
  }
  await cluster.settle(first!.db.leave());
  assert.equal(await cluster.settle(coordinators[0]!.run('a', () => 'ran')), undefined);
  const waits = coordinators[1]!.run('b', () => 'ran');
  await cluster.settle(second!.db.close());
  assert.equal(await cluster.settle(waits), undefined);
  assert.equal(await cluster.settle(coordinators[1]!.run('b', () => 'ran')), undefined);
  await cluster.close();
});

slow('junk in the cron table does no harm', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const schedule = await scheduled(world);
    const junk = world.node('n1').db.network('prod')!.table('cron', json());
    const far = world.node('n1').runtime.clock.wallTime!() + 3_600_000;
    for (const value of [null, 7, {}, { task: 'report', runs: ['x'] }, { task: 1, runs: [] }]) {
      junk.set(`junk ${JSON.stringify(value)}`, value);
    }
    // A clock that is an hour ahead.
    junk.set('far', { task: 'report', runs: [far] });
    await world.sleep(5 * PERIOD_MS);
    assert.deepEqual(schedule.faults(), []);
  });
});

test('invalid options, keys and task names are rejected', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('prod');
    const misuse = { code: 'ERR_ARGUMENT_INVALID' };
    const config = { code: 'ERR_CONFIG_INVALID' };
    assert.throws(() => cronCoordinator(network, { stepMs: 0 }), config);
    assert.throws(() => cronCoordinator(network, { majorityOf: 0.5 }), config);
    assert.throws(() => cronCoordinator(network, { step: 1 } as object), misuse);
    const coordinator = cronCoordinator(network);
    for (const key of ['report', 'report:tomorrow', 'report:2026-99-99T00:00:00.000Z']) {
      await assert.rejects(coordinator.shouldRun(key), misuse, key);
    }
    await assert.rejects(
      coordinator.run('a', () => 1, { everyMs: 10 }),
      misuse,
    );
    await assert.rejects(coordinator.run('a', 'b' as never), misuse);
    for (const task of ['', 'a'.repeat(201), 7 as never]) {
      await assert.rejects(
        coordinator.run(task, () => 1),
        misuse,
      );
    }
  });
});

slow('two coordinators on one node run a task once between them', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('app')));
    const coordinators = [...networks, ...networks].map((network) => cronCoordinator(network));
    await world.sleep(2_000);
    let runs = 0;
    for (let period = 1; period <= 4; period += 1) {
      const calls = coordinators.map((one) => one.run('job', () => runs++, { everyMs: 10_000 }));
      await Promise.all([...calls, world.sleep(10_000)]);
      assert.equal(runs, period);
    }
  });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { programOf } from '../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { seedsUpTo, slow, smallOr } from '../../support/slow.ts';

/* Members call `run()` from interval timers and from cron expressions, in virtual time. */

const PERIOD_MS = 20_000;

/** One task on many members, and the runs that started. */
class Job {
  readonly starts: { readonly at: number; readonly member: string }[] = [];
  /** The job blocks its process for this long. */
  blockMs = 0;
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  get runner(): SimNode {
    return this.#world.node(this.starts.at(-1)!.member);
  }

  /** The time from each run to the next, in periods. */
  gaps(): number[] {
    return this.starts.slice(1).map(({ at }, before) => (at - this.starts[before]!.at) / PERIOD_MS);
  }

  assertGaps(least: number, most: number, note = ''): void {
    const gaps = [...this.gaps()];
    const sinceLast = (this.#world.now - this.starts.at(-1)!.at) / PERIOD_MS;
    const isRight = gaps.every((gap) => gap >= least && gap <= most) && sinceLast <= most;
    assert.ok(isRight, `${note} ${gaps.map((gap) => gap.toFixed(2)).join(' ')}, ${sinceLast}`);
  }

  /** @returns what the member's scheduler calls */
  async callerOn(node: SimNode, create = cronCoordinator): Promise<() => void> {
    const coordinator = create(node.db.network('jobs') ?? (await node.db.joinNetwork('jobs')));
    const job = (): void => {
      this.starts.push({ at: this.#world.now, member: node.name });
      if (this.blockMs > 0) node.pause(this.blockMs);
    };
    return () => void coordinator.run('digest', job, { everyMs: PERIOD_MS });
  }

  /** As `setInterval`: each call comes a period after the one before. */
  async interval(node: SimNode, phaseMs: number, periodMs = PERIOD_MS): Promise<void> {
    const call = await this.callerOn(node);
    const tick = (): void => {
      node.runtime.clock.schedule(periodMs, tick);
      call();
    };
    node.runtime.clock.schedule(phaseMs, tick);
  }

  /** As a cron expression: a call at every multiple of the period, by the member's clock. */
  async cron(node: SimNode, create = cronCoordinator): Promise<void> {
    const call = await this.callerOn(node, create);
    const { clock } = node.runtime;
    const arm = (): void => {
      clock.schedule(untilMultiple(node) + 1, () => {
        arm();
        call();
      });
    };
    arm();
  }
}

function untilMultiple(node: SimNode): number {
  return PERIOD_MS - (node.runtime.clock.wallTime!() % PERIOD_MS);
}

slow('interval timers give one run per period, whatever their phases and drift', async () => {
  await simulate({ seed: 1, nodes: 4 }, async (world) => {
    const job = new Job(world);
    const phases = [1_300, 8_100, 12_700, 20_900];
    const periods = [20_060, 20_000, 19_950, 20_020];
    await Promise.all(world.nodes.map((node, at) => job.interval(node, phases[at]!, periods[at])));
    await world.sleep(12 * PERIOD_MS);
    job.assertGaps(0.94, 1.03);
  });
});

slow('runs stay about a period apart while members with skewed clocks are replaced', async () => {
  for (const seed of smallOr([1, 3], seedsUpTo(12))) {
    await simulate({ seed, nodes: 3, network: { jitterMs: 2 } }, async (world) => {
      const below = (limit: number): number => world.random.uint32() % limit;
      const job = new Job(world);
      const start = async (node: SimNode): Promise<void> => {
        node.jumpClock(below(2_000));
        if (seed % 3 === 0) await job.cron(node);
        else await job.interval(node, below(PERIOD_MS), PERIOD_MS + below(100));
      };
      await Promise.all(world.nodes.map(start));
      for (let round = 0; round < 6; round += 1) {
        await world.sleep(2 * PERIOD_MS + below(PERIOD_MS));
        const { runner } = job;
        await start(await world.spawn({ join: [runner] }));
        if (round % 2 === 0) await runner.stop();
        else runner.crash();
      }
      await world.sleep(2 * PERIOD_MS);
      job.assertGaps(0.5, 1.65, `seed ${seed}`);
      const mean = job.gaps().reduce((sum, gap) => sum + gap) / job.gaps().length;
      assert.ok(mean > 0.95 && mean < 1.1, `seed ${seed}: ${mean}`);
    });
  }
});

slow('a backup keeps the rhythm of a runner that is gone', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const job = new Job(world);
    await job.interval(world.node('n1'), 3_300);
    await job.interval(world.node('n2'), 17_300);
    await world.sleep(2.5 * PERIOD_MS);
    await world.node('n1').stop();
    await world.sleep(4 * PERIOD_MS);
    job.assertGaps(0.95, 1.05);
    assert.equal(job.runner.name, 'n2');
  });
});

slow('a late run does not suppress the next punctual one, even if it is the first', async () => {
  for (const punctualRuns of [0, 2]) {
    await simulate({ seed: 1, nodes: 1 }, async (world) => {
      const [job, node] = [new Job(world), world.node('n1')];
      await job.cron(node);
      await world.sleep(untilMultiple(node) + punctualRuns * PERIOD_MS - 100);
      node.pause(0.8 * PERIOD_MS);
      await world.sleep(2.5 * PERIOD_MS);
      assert.equal(job.starts.length, punctualRuns + 3);
      assert.deepEqual(job.gaps().slice(-1).map(Math.round), [1]);
      assert.ok(Math.abs(untilMultiple(node) + world.now - job.starts.at(-1)!.at - PERIOD_MS) < 50);
    });
  }
});

slow('a member that is most of a period late does not repeat the run', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const job = new Job(world);
    await Promise.all(world.nodes.map((node) => job.cron(node)));
    await world.sleep(untilMultiple(world.node('n1')) + 2 * PERIOD_MS - 100);
    job.runner.pause(0.7 * PERIOD_MS);
    await world.sleep(3 * PERIOD_MS);
    job.assertGaps(0.9, 1.1);
  });
});

slow('a job that blocks its process runs once', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const job = new Job(world);
    job.blockMs = 2_000;
    await Promise.all(world.nodes.map((node) => job.cron(node)));
    await world.sleep(4 * PERIOD_MS);
    job.assertGaps(0.9, 1.1);
  });
});

slow('a draining member hands its task over, and misses no run', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const job = new Job(world);
    await Promise.all(world.nodes.map((node) => job.cron(node)));
    await world.sleep(2 * PERIOD_MS);
    const { runner } = job;
    runner.db.drain();
    await world.sleep(2.5 * PERIOD_MS);
    job.assertGaps(0.9, 1.1);
    assert.notEqual(job.runner, runner);
    assert.equal(runner.db.node.reports()[0]!['missed'], 0);
  });
});

for (const timer of ['cron', 'interval'] as const) {
  slow(
    `draining members run a task that nobody else schedules, until one does: ${timer}`,
    async () => {
      await simulate({ seed: 1, nodes: 3 }, async (world) => {
        const job = new Job(world);
        const start = (name: string, phaseMs: number): Promise<void> =>
          timer === 'cron' ? job.cron(world.node(name)) : job.interval(world.node(name), phaseMs);
        await world.node('n3').db.joinNetwork('jobs');
        await Promise.all([start('n1', 1_300), start('n2', 15_100)]);
        await world.sleep(2 * PERIOD_MS);
        for (const name of ['n1', 'n2']) world.node(name).db.drain();
        await world.sleep(4 * PERIOD_MS);
        job.assertGaps(0.85, 1.15);
        assert.equal(world.node('n1').db.node.reports()[0]!['missed'], 0);

        await start('n3', (job.starts.at(-1)!.at + 1.3 * PERIOD_MS - world.now) % PERIOD_MS);
        await world.sleep(3 * PERIOD_MS);
        assert.equal(job.runner.name, 'n3');
        job.assertGaps(0.5, 1.5);

        // It dies just before a run, so the others still count on it.
        await world.sleep(job.starts.at(-1)!.at + PERIOD_MS - 200 - world.now);
        world.node('n3').crash();
        await world.sleep(2 * PERIOD_MS);
        job.assertGaps(0.5, 1.65);
      });
    },
  );
}

slow('a reservation passes a backlog of writes to other tables', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const job = new Job(world);
    job.blockMs = 2_000;
    await Promise.all(world.nodes.map((node) => job.cron(node)));
    await world.sleep(untilMultiple(world.node('n1')) + PERIOD_MS - 200);
    world.network.setBandwidth(job.runner.host, 2_000_000);
    const bulk = job.runner.db.network('jobs')!.table('bulk');
    for (let key = 0; key < 200; key += 1) bulk.set(`${key}`, new Uint8Array(20_000));
    await world.sleep(PERIOD_MS / 2);
    assert.equal(job.starts.length, 2);
    job.assertGaps(0.9, 1.1);
  });
});

slow('a single call does not wait long for the next run of a daily task', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first, second] = await Promise.all(
      world.nodes.map(async ({ db }) => cronCoordinator(await db.joinNetwork('jobs'))),
    );
    const daily = { everyMs: 86_400_000 };
    await world.sleep(5_000);
    assert.equal(await first!.run('backup', () => 'ran', daily), 'ran');
    world.node('n2').jumpClock(0.7 * daily.everyMs);
    const calledAt = world.now;
    assert.equal(await second!.run('backup', () => 'ran', daily), undefined);
    assert.ok(world.now - calledAt < 100);
  });
});

slow('members without the task do not delay a takeover', async () => {
  await simulate({ seed: 1, nodes: 12 }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('jobs')));
    const workers = networks.slice(0, 2).map((network) => cronCoordinator(network));
    await world.sleep(2_000);
    const calledAt = world.now;
    const delays = await Promise.all(
      ['a', 'b', 'c', 'd', 'e', 'f'].flatMap((task) =>
        workers.map((worker) => worker.run(task, () => world.now - calledAt)),
      ),
    );
    const started = delays.filter((delayMs) => delayMs !== undefined);
    assert.equal(started.length, 6);
    assert.ok(Math.max(...started) < 2_000, started.join(' '));
  });
});

test('each task reports its runner, its outcome and the runs that nobody took', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const network = await db.joinNetwork('jobs');
    const failing = cronCoordinator(network).run('mail', async () => {
      await world.sleep(300);
      throw new Error('disk full');
    });
    await assert.rejects(failing, /disk full/);
    await cronCoordinator(network, { majorityOf: 3 }).run('bills', () => undefined);
    await world.sleep(6_000);
    const [mail, bills] = db.node.reports();
    const ran = { runner: 'n1', outcome: 'failed', error: 'disk full', tookMs: 300, failures: 1 };
    assert.deepEqual(mail, { ...mail, task: 'mail', ...ran, runs: 1, isMissing: false });
    const missed = { runner: null, runs: 0, missed: 1, isMissing: true };
    assert.deepEqual(bills, { ...bills, task: 'bills', ...missed });
  });
});

slow(
  'members of the last release and of today take over from each other',
  needs(LAST_RELEASE),
  async () => {
    const released = await programOf(LAST_RELEASE);
    const handOvers = new Set<string>();
    for (let seed = 1; seed <= 4; seed += 1) {
      await simulate({ seed, nodes: 0 }, async (world) => {
        const job = new Job(world);
        const start = async (name: string, join: SimNode[]): Promise<void> => {
          const isOld = name.startsWith('old');
          world.createDb = isOld ? released.create : undefined;
          const node = await world.spawn({ name, join });
          await job.cron(node, isOld ? released.cronCoordinator : cronCoordinator);
        };
        for (const name of ['old-a', 'new-a', 'old-b', 'new-b', 'old-c', 'new-c']) {
          await start(`${name}${seed}`, [...world.nodes]);
        }
        for (let round = 0; round < 5; round += 1) {
          await world.sleep(2 * PERIOD_MS + 3_000);
          if (round % 2 === 0) await job.runner.stop();
          else job.runner.crash();
        }
        await world.sleep(2 * PERIOD_MS);
        job.assertGaps(0.9, 1.1, `seed ${seed}`);
        const kinds = job.starts.map(({ member }) => member.slice(0, 3));
        for (const [at, kind] of kinds.slice(1).entries()) handOvers.add(`${kinds[at]} ${kind}`);
      });
    }
    assert.equal(handOvers.size, 4);
  },
);

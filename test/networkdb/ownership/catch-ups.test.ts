// A member that was away takes keys and tasks only once it has what the others wrote meanwhile.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import { CatchUps } from '../../../src/networkdb/ownership/catch-ups.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo, slow, slowAfterFirst } from '../../support/slow.ts';
import { BareNode } from '../replication/bare-node.ts';
import type { Member } from '../replication/spread/outboxes/members.ts';
import { fill, memberOf } from '../replication/spread/outboxes/members.ts';

const SHARDS = Array.from({ length: 24 }, (_, at) => `shard-${at}`);

/** Cuts a worker off while another member moves a cursor. @returns the cursors that its work began with after its return */
async function cursorsAfterReturn(
  { seed = 1, latencyMs = 1, isWriterReplaced = false, stallMs = 0 },
  work: (worker: Member, begin: () => void, world: World) => unknown,
): Promise<unknown[]> {
  const cursors = new Set<unknown>();
  await simulate({ seed, nodes: 3, network: { latencyMs, jitterMs: 2 } }, async (world) => {
    const members = await Promise.all(world.nodes.map(memberOf));
    const [worker, writer, other] = members as [Member, Member, Member];
    fill(worker.lasting, 1_100, 'old');
    for (const { node, table } of members)
      node.every(1_000, () => table.set(node.name, `${world.now}`));
    work(worker, () => cursors.add(worker.lasting.get('key-0')), world);
    await world.sleep(5_000);
    world.partition([[worker.node]]);
    await world.sleep(20_000);
    writer.lasting.set('key-0', 'new');
    if (isWriterReplaced) {
      await memberOf(await world.spawn({ join: [other.node] }));
      await writer.node.stop();
    }
    await world.sleep(3_000);
    cursors.clear();
    if (stallMs > 0)
      worker.node.db.once(
        'rejoin',
        () => void world.sleep(1).then(() => worker.node.pause(stallMs)),
      );
    world.heal();
    await world.sleep(12_000);
  });
  return [...cursors];
}

const variants = slowAfterFirst();
for (const isWriterReplaced of [false, true]) {
  for (const majorityOf of [3, undefined]) {
    const variant = `majorityOf ${majorityOf}, the writer ${isWriterReplaced ? 'has left' : 'runs'}`;
    variants(
      `after a partition, a worker gains keys with the latest cursor: ${variant}`,
      async () => {
        for (const seed of seedsUpTo(3)) {
          const cursors = await cursorsAfterReturn(
            { seed, isWriterReplaced },
            async ({ network }, begin) => {
              for await (const { gained } of network.watchOwned(SHARDS, { majorityOf }))
                if (gained.length > 0) begin();
            },
          );
          assert.deepEqual(cursors, ['new'], `seed ${seed}`);
        }
      },
    );
  }
}

slow('a worker that stalls while it catches up still waits for the latest cursor', async () => {
  const cursors = await cursorsAfterReturn({ stallMs: 2_500 }, async ({ network }, begin) => {
    for await (const { gained } of network.watchOwned(SHARDS)) if (gained.length > 0) begin();
  });
  assert.deepEqual(cursors, ['new']);
});

slow('after a partition, a task with majorityOf runs with the latest cursor', async () => {
  for (const seed of seedsUpTo(2)) {
    const cursors = await cursorsAfterReturn(
      { seed, isWriterReplaced: true },
      async ({ node, network }, begin, world) => {
        const cron = cronCoordinator(network, { majorityOf: 3, stepMs: 20 });
        for (const task of SHARDS) {
          node.every(1_000, () => cron.run(task, begin));
          await world.sleep(1_000 / SHARDS.length);
        }
      },
    );
    assert.deepEqual(cursors, ['new'], `seed ${seed}`);
  }
});

function scene(isProgressing = false) {
  const node = new BareNode();
  node.add(['a']);
  const fetches: (() => void)[] = [];
  const catchUps = new CatchUps(node.state, {
    fetch: (_network, _sources, done) => fetches.push(done),
    hasProgressed: () => isProgressing,
    hasReturning: () => false,
  });
  const [startedAt, ends] = [node.clock.now(), [] as number[]];
  catchUps.onEnd = () => ends.push(node.clock.now() - startedAt);
  return { node, catchUps, fetches, ends };
}

test('a node that returns resumes as soon as it has caught up, and only once', () => {
  const { node, catchUps, fetches, ends } = scene();
  catchUps.countedAsFailed('prod', ['a']);
  assert.ok(catchUps.holdsBack('prod'));
  node.run(5);
  for (const done of fetches) done();
  node.run(20_000);
  assert.deepEqual([ends, catchUps.holdsBack('prod')], [[5], false]);
});

test('a second absence during the fetch repeats it, but a second sign of one absence does not', () => {
  for (const isAwayAgain of [false, true]) {
    const { node, catchUps, fetches, ends } = scene();
    catchUps.met('prod', 'a', 1);
    catchUps.holdsBack('prod', 3);
    node.run(5);
    catchUps.countedAsFailed('prod', ['a']);
    if (isAwayAgain) catchUps.countedAsFailed('prod', ['a']);
    fetches.pop()?.();
    node.run(5);
    fetches.pop()?.();
    assert.deepEqual(ends, [isAwayAgain ? 10 : 5]);
  }
});

test('the wait ends after 2 s without progress, and after 10 s in any case', () => {
  for (const isProgressing of [false, true]) {
    const { node, catchUps, ends } = scene(isProgressing);
    catchUps.met('prod', 'a', 1);
    assert.ok(catchUps.holdsBack('prod', 3));
    node.run(20_000);
    assert.deepEqual(ends, [isProgressing ? 10_000 : 2_000]);
  }
});

test('the side that kept its majority neither waits nor fetches', () => {
  const { node, catchUps, fetches } = scene();
  catchUps.met('prod', 'a', 2);
  assert.deepEqual([catchUps.holdsBack('prod', 3), catchUps.holdsBack('prod')], [false, false]);
  node.run(1_000);
  assert.deepEqual(fetches, []);
});

test('a node waits until it lists a member that counted it as failed, and then fetches', () => {
  const { node, catchUps, fetches, ends } = scene();
  catchUps.countedAsFailed('prod', ['b']);
  catchUps.holdsBack('prod');
  node.run(0);
  fetches.pop()?.();
  node.run(100);
  node.add(['b']);
  catchUps.met('prod', 'b', null);
  node.run(100);
  fetches.pop()?.();
  assert.deepEqual(ends, [200]);
});

test('while a member catches up, its running task goes on, and another keeps only its latest run', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { node, network } = await memberOf(world.node('n1'));
    const cron = cronCoordinator(network, { stepMs: 100 });
    const runs = { running: 0, other: 0 };
    node.every(1_000, () => cron.run('running', () => (runs.running += 1)));
    await world.sleep(3_200);
    const [endsAt, wait] = [world.now + 3_300, world.sleep(3_300)];
    network.node.caughtUp = async () => world.now < endsAt && wait.then(() => true);
    node.every(1_000, () => cron.run('other', () => (runs.other += 1)));
    await world.sleep(3_600);
    assert.deepEqual(runs, { running: 6, other: 1 });
  });
});

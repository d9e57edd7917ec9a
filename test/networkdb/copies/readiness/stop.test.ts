import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cronCoordinator } from '../../../../src/add-ons/cron/index.ts';
import type { GossipError, Network } from '../../../../src/index.ts';
import { json } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { hostOf, joinAll, SHARDS, startReplica } from './replicas.ts';

// @shows messages-18
test('a leave lets running calls finish and write, refuses later ones, and waits half its timeout at most', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [caller, server] = (await joinAll(world)) as [Network, Network];
    const orders = (network: Network) => network.table('orders', json(), { lifetime: 'network' });
    server.service<number>('charge', json()).serve(async (ms) => {
      await world.sleep(ms);
      orders(server).set(`${ms}`, true);
      return ms;
    });
    const call = (ms: number): Promise<unknown> =>
      caller
        .service<number>('charge', json())
        .call('n2', ms)
        .catch((error: unknown) => {
          const { code, fields } = error as GossipError;
          return `${code} ${String(fields['mayHaveRun'])}`;
        });
    const running = [call(200), call(9_000)];
    await world.sleep(50);
    const startedAt = world.now;
    const stopped = world
      .node('n2')
      .db.stop()
      .then(() => world.now - startedAt);
    const later = [];
    for (let at = 0; at < 140; at += 1) {
      await world.sleep(at < 100 ? 24 : 4);
      later.push(call(1));
    }
    assert.deepEqual(await Promise.all(running), [200, 'ERR_CALL_LOST true']);
    assert.deepEqual(new Set(await Promise.all(later)), new Set(['ERR_CALL_REFUSED false']));
    assert.ok((await stopped) >= 2_500 && (await stopped) < 3_500);
    assert.equal(orders(caller).get('200'), true);
  });
});

slow('members that publish all the time lose no message to an orderly stop', async () => {
  for (const seed of [1, 2, 3]) {
    await simulate({ seed, nodes: 5, network: { latencyMs: seed, jitterMs: 2 } }, async (world) => {
      const [leaver, ...others] = (await joinAll(world)).map((it) => it.channel('news', json()));
      const losses: unknown[] = [];
      for (const { db } of world.nodes) db.on('messagesLost', (loss) => losses.push(loss));
      let read = 0;
      void (async () => {
        for await (const { message } of leaver?.watch() ?? []) read += Number(message);
      })();
      let stopped;
      for (let at = 0; at < 150; at += 1) {
        if (at === 50) stopped = world.node('n1').db.stop();
        for (const channel of others) void channel.publish(1);
        await world.sleep(2);
      }
      await stopped;
      await world.sleep(5_000);
      assert.ok(read >= 200);
      assert.deepEqual(losses, [], `seed ${seed}`);
    });
  }
});

test('stop() drains, awaits every callback, and leaves and closes even if one throws', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [network] = (await joinAll(world)) as [Network];
    const { db } = world.node('n1');
    const seen: string[] = [];
    await assert.rejects(db.stop('soon' as never), { code: 'ERR_ARGUMENT_INVALID' });
    const first = db.stop(() => Promise.reject(new Error('the server is stuck')));
    const second = db.stop(async () => {
      await world.sleep(1_000);
      seen.push(network.standing);
    });
    await Promise.all([assert.rejects(first, /the server is stuck/), second, db.stop()]);
    assert.deepEqual([...seen, network.standing, db.node.isOpen], ['draining', 'left', false]);
    assert.equal(world.node('n2').db.member('n1')?.state, 'left');
  });
});

test('a loop that hears of lost keys during stop() can still write', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [leaver, stayer] = (await joinAll(world)) as [Network, Network];
    const saved = (network: Network) => network.table('saved', json(), { lifetime: 'network' });
    let owned = 0;
    const work = async (): Promise<void> => {
      for await (const { gained, lost } of leaver.watchOwned(SHARDS)) {
        owned += gained.length;
        for (const shard of lost) saved(leaver).set(shard, true);
      }
    };
    await Promise.all([work(), world.sleep(1_000).then(() => world.node('n1').db.stop())]);
    assert.ok(owned > 0);
    assert.equal(saved(stayer).size, owned);
  });
});

test('a callback that awaits stop() does not wait for itself, and others are still awaited', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [network] = (await joinAll(world)) as [Network];
    const { db } = world.node('n1');
    const seen: string[] = [];
    const nested = db.stop(async () => {
      await world.sleep(100);
      await db.stop();
      seen.push(network.standing);
    });
    await Promise.all([
      nested,
      db.stop(() => world.sleep(500).then(() => seen.push(network.standing))),
    ]);
    assert.deepEqual(seen, ['draining', 'left']);
  });
});

test('stop() waits for running jobs, but not for ever', async () => {
  for (const [way, jobMs] of [
    ['run', 1_000],
    ['node-cron', 1_000],
    ['run', 60_000],
  ] as const) {
    await simulate({ seed: 1, nodes: 1 }, async (world) => {
      const [network] = (await joinAll(world)) as [Network];
      const { db } = world.node('n1');
      const coordinator = cronCoordinator(network);
      const seen: string[] = [];
      db.on('warning', ({ code }) => seen.push(code));
      const job = (): Promise<unknown> =>
        world.sleep(jobMs).then(() => seen.push(network.standing));
      if (way === 'run') void coordinator.run('report', job);
      else {
        const key = `report:${new Date(db.node.clock.wallTime?.() ?? 0).toISOString()}`;
        void coordinator.shouldRun(key).then(async () => {
          await job();
          coordinator.onComplete(key);
        });
      }
      await world.sleep(1_000);
      const startedAt = world.now;
      await db.stop();
      assert.deepEqual(seen, [jobMs > 10_000 ? 'WARN_LISTENER' : 'draining']);
      assert.ok(world.now - startedAt <= Math.min(jobMs, 10_100));
    });
  }
});

for (const [bytesPerSecond, isInTime] of [
  [5_000, true],
  [500, false],
] as const) {
  slow(
    `members that stop together beside a joiner at ${bytesPerSecond} B/s hand over everything, or all say so`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const writer = await startReplica(world, 1, []);
        const holders = [writer, await startReplica(world, 2, [hostOf(1)])];
        for (let at = 0; at < 100; at += 1) {
          const noise = Array.from({ length: 200 }, (_, each) => Math.sin(200 * at + each));
          writer.settings.set(`${at}`, noise.join());
        }
        await world.sleep(5_000);
        for (const { process } of holders) world.network.setBandwidth(process.host, bytesPerSecond);
        const joiner = await startReplica(world, 3, [hostOf(1)]);
        await world.sleep(1_000);
        const outcomes = await Promise.allSettled(
          holders.map(({ db }, at) => world.sleep(500 * at).then(() => db.stop())),
        );
        assert.equal(joiner.settings.size === 100, isInTime);
        for (const [at, { status }] of outcomes.entries()) {
          const hasWarned = holders[at]?.warnings.includes('WARN_LASTING_LOST') === true;
          assert.equal(status === 'fulfilled' && !hasWarned, isInTime);
        }
      });
    },
  );
}

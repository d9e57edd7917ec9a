// What a newcomer must not take for evidence that it is the first.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { metrics } from '../../../../src/tools/diagnostics/index.ts';
import type { NetworkDBOptions } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow, slowAfterFirst } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import { hostOf, ownedBy, reasonOf, SHARDS, startReplica } from './replicas.ts';

const RANGE = { bindPorts: { from: 7946, to: 7949 } };
const keyed = (digit: string) => ({ ...RANGE, encryption: { keys: [digit.repeat(64)] } });

for (const [members, doubles] of [
  [1, 1],
  [3, 1],
  [2, 2],
] as const) {
  slow(
    `${doubles} of ${members} names are used again by processes that are among their own seeds`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const firsts = [];
        for (let at = 1; at <= members; at += 1)
          firsts.push(await startReplica(world, at, at === 1 ? [] : [hostOf(1)]));
        firsts[0]?.settings.set('checkout', 'on');
        await world.sleep(2_000);
        const owned = firsts.map(({ network }) => ownedBy(network));
        const places = [11, 12].slice(0, doubles);
        const seeds = [...firsts.map(({ process }) => process.host), ...places.map(hostOf)];
        const seconds = await Promise.all(
          places.map((at) => startReplica(world, at, seeds, { nodeName: `r${at - 10}` })),
        );
        await world.sleep(25_000);
        for (const second of seconds) assert.match(reasonOf(second), /has its name/);
        for (const { changes } of owned) assert.equal(changes.length, 1);
        for (const [at, second] of seconds.entries()) {
          // A process that has left still answers.
          await firsts[at]?.db.leave();
          await second.network.ready({ timeoutMs: 30_000 });
          if (members > 1) assert.equal(second.settings.get('checkout'), 'on');
        }
        await world.sleep(2_000);
        for (const { network } of seconds) assert.equal(network.membersFor('key').length, members);
      });
    },
  );
}

for (const places of [[2], [2, 3]]) {
  slow(`${places.length} newcomers wait for a frozen seed`, async () => {
    for (const seeds of [['members'], [1, ...places].map(hostOf)]) {
      await simulate({ seed: 1 }, async (world) => {
        const old = await startReplica(world, 1, [], RANGE);
        old.settings.set('checkout', 'on');
        await world.sleep(1_000);
        old.process.pause(25_000);
        world.names.set('members', [1, ...places].map(hostOf));
        const start = async (at: number): Promise<unknown> => {
          const { network, settings } = await startReplica(world, at, seeds, RANGE);
          await network.ready();
          return settings.get('checkout');
        };
        for (const found of await Promise.all(places.map(start))) assert.equal(found, 'on');
      });
    }
  });
}

/** Starts workers on one host, two seconds apart. */
async function startWorkers(
  world: World,
  names: readonly string[],
  seeds: readonly string[],
  options: NetworkDBOptions,
): Promise<Replica[]> {
  const workers = [];
  for (const nodeName of names) {
    workers.push(await startReplica(world, 1, seeds, { ...options, nodeName }));
    await world.sleep(2_000);
  }
  return workers;
}

for (const names of [['a'], ['a', 'b']]) {
  slow(
    `${names.length} newcomers wait for a frozen worker on their own host, if that host is a seed`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const old = await startReplica(world, 1, [], RANGE);
        old.settings.set('checkout', 'on');
        old.process.pause(90_000);
        const options = RANGE;
        for (const { network, settings } of await startWorkers(
          world,
          names,
          [hostOf(1)],
          options,
        )) {
          await network.ready();
          assert.equal(settings.get('checkout'), 'on');
        }
      });
    },
  );
}

slow('a newcomer without seeds waits for a worker that is blocked for 90 s', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const old = await startReplica(world, 1, [], RANGE);
    old.settings.set('checkout', 'on');
    old.process.pause(90_000);
    const { network, settings } = await startReplica(world, 1, [], { ...RANGE, nodeName: 'new' });
    await network.ready();
    assert.equal(settings.get('checkout'), 'on');
  });
});

test('a newcomer without seeds gives up on a frozen worker of another network, and warns', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const other = await startReplica(world, 1, [], RANGE);
    other.network.leave();
    other.process.pause(90_000);
    const options = { ...RANGE, nodeName: 'new', dns: { cacheMs: 5_000 } };
    const { network, warnings } = await startReplica(world, 1, [], options);
    await network.ready({ timeoutMs: 6_000 });
    await world.sleep(100);
    assert.ok(warnings.includes('WARN_READY_ALONE'));
  });
});

slow(
  'workers that share a wrong key stay joining beside the worker that refuses them',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      await startReplica(world, 1, [], keyed('a'));
      const options = { ...keyed('b'), dns: { cacheMs: 5_000 } };
      const workers = await startWorkers(world, ['a', 'b'], [hostOf(1)], options);
      workers.push(await startReplica(world, 2, [hostOf(1)], options));
      await world.sleep(10_000);
      for (const each of workers) assert.match(reasonOf(each), /refuses this member.*CLUSTER_KEYS/);
    });
  },
);

for (const seeds of [[], [hostOf(1)]]) {
  slow(
    `two workers with ${seeds.length} seeds in another cluster's range become ready alone with 'ignore', and warn`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        await startReplica(world, 1, [], keyed('a'));
        const options = { ...keyed('b'), dns: { cacheMs: 8_000 }, silentSeeds: 'ignore' } as const;
        const workers = await startWorkers(world, ['a', 'b'], seeds, options);
        for (const each of workers) assert.match(reasonOf(each), /refuses this member/);
        for (const { network } of workers) await network.ready({ timeoutMs: 10_000 });
        await world.sleep(100);
        assert.ok(workers.some(({ warnings }) => warnings.includes('WARN_READY_ALONE')));
      });
    },
  );
}

slow('newcomers that share a wrong key stay joining, also through a failure of DNS', async () => {
  for (const places of [[2], [2, 3]]) {
    await simulate({ seed: 1 }, async (world) => {
      await startReplica(world, 1, [], keyed('a'));
      world.names.set('members', [1, ...places].map(hostOf));
      const options = { ...keyed('b'), dns: { cacheMs: 10_000 } };
      const all = await Promise.all(
        places.map((at) => startReplica(world, at, ['members'], options)),
      );
      await world.sleep(15_000);
      world.names.setFailing(true);
      await world.sleep(4_000);
      world.names.setFailing(false);
      await world.sleep(15_000);
      for (const each of all) assert.match(reasonOf(each), /refuses this member/);
    });
  }
});

const variant = slowAfterFirst();
for (const [members, fault, awayMs] of [
  [1, 'frozen', 20_000],
  [2, 'frozen', 20_000],
  [4, 'frozen', 3_000],
  [3, 'cut off', 3_000],
  [3, 'cut off', 90_000],
] as const) {
  // @shows work-2
  variant(
    `one of ${members} that was ${fault} for ${awayMs} ms and lost its name gives way, and takes over later`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const first = await startReplica(world, 1, []);
        const rest = [];
        for (let at = 2; at <= members; at += 1)
          rest.push(await startReplica(world, at, [hostOf(1)]));
        await world.sleep(2_000);
        const second = await startReplica(world, 11, [hostOf(1)], { nodeName: 'r1' });
        const owned = [first, second, ...rest].map(({ network }) => ownedBy(network));
        const allKeys = (): string[] => owned.flatMap(({ keys }) => [...keys]).sort();
        await world.sleep(2_000);
        if (fault === 'frozen') first.process.pause(awayMs);
        else world.partition([[hostOf(1)]]);
        await world.sleep(awayMs);
        assert.equal(second.network.standing, 'ready');
        world.heal();
        await world.sleep(members === 1 ? 60_000 : 5_000);
        // With nobody to ask, the one that started later gives way.
        const [holder, waiter] = members === 1 ? [first, second] : [second, first];
        assert.match(reasonOf(waiter), /has its name/);
        assert.deepEqual(allKeys(), SHARDS.toSorted());
        holder.settings.set('by', 'the holder');
        await holder.db.stop();
        await waiter.network.ready({ timeoutMs: 5_000 });
        await world.sleep(2_000);
        assert.deepEqual(allKeys(), SHARDS.toSorted());
        if (members > 1) assert.equal(waiter.settings.get('by'), 'the holder');
      });
    },
  );
}

slow(
  'replicas that start together from one list do not warn, and nobody claims to have joined itself',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const list = [1, 2, 3].map(hostOf);
      for (const at of [2, 3])
        world.start(`idle ${at}`, () => world.sleep(1), { host: hostOf(at) });
      await world.sleep(10);
      const all = [];
      for (const at of [1, 2, 3]) all.push(await startReplica(world, at, list));
      for (const { warnings } of all) assert.ok(!warnings.includes('WARN_JOIN_PARTIAL'));
      const { db } = await startReplica(world, 4, []);
      const messages: string[] = [];
      db.on('warning', ({ message }) => messages.push(message));
      world.partition([[hostOf(4)]]);
      await db.join([hostOf(4), hostOf(1)]);
      assert.match(messages.join(), /^met no other member, and could not reach 10.1.0.1/);
    });
  },
);

slow('the metrics say what a joining member waits for', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const ready = await startReplica(world, 1, [], keyed('a'));
    const all = [
      ready,
      await startReplica(world, 2, [hostOf(1)], { ...keyed('a'), nodeName: 'r1' }),
      await startReplica(world, 3, [hostOf(1)], keyed('b')),
      await startReplica(world, 4, ['nowhere'], keyed('a')),
    ];
    await world.sleep(5_000);
    const reasons = all.map(({ db }) =>
      metrics(db)
        .find(({ name }) => name === 'networkdb_joining_by_reason')
        ?.samples.flatMap(({ labels, value }) => (value > 0 ? [labels['reason']] : [])),
    );
    assert.deepEqual(reasons, [[], ['name'], ['refused'], ['seeds']]);
  });
});

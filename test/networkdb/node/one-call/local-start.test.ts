// Whom `joinCluster()` waits for on its own machine, when it has no seeds.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { joinCluster, json, NetworkDB } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../../testkit/released.ts';
import type { Launch } from '../../../../testkit/shared-host.ts';
import { HOST, readyWorker, silentProgram, Worker } from '../../../../testkit/shared-host.ts';
import { needs } from '../../../support/releases.ts';
import { quickOr, slow } from '../../../support/slow.ts';

const PRODUCTION = { env: { NODE_ENV: 'production' } };
const PROMPT_MS = 2_500;
const FULL_WAIT_MS = 40_000;
const LONG_MS = 600_000;

const play = async (scene: (world: World) => Promise<void>) => simulate({ seed: 1 }, scene);

async function assertPrompt(...workers: Worker[]): Promise<void> {
  for (const worker of workers) {
    const afterMs = await worker.ready;
    assert.ok(afterMs < PROMPT_MS, `ready after ${afterMs} ms`);
  }
}

function assertToldEarly({ warnings: [first] }: Worker, text: RegExp): void {
  assert.match(first?.text ?? '', text);
  assert.ok((first?.afterMs ?? Infinity) < 5_000);
}

for (const [what, blog, shop] of [
  ['another key', { key: 'b' }, {}],
  ['another label', { options: { label: 'blog' } }, {}],
  ['another key, in production', { key: 'b', ...PRODUCTION }, PRODUCTION],
  ['no key', { key: null, options: { allowUnencrypted: true } }, {}],
] as const satisfies readonly (readonly [string, Launch, Launch])[]) {
  slow(`two workers start at once beside a project with ${what}, and nobody warns`, async () => {
    await play(async (world) => {
      const other = await readyWorker(world, 'blog', blog);
      const workers = [new Worker(world, 'shop', shop), new Worker(world, 'shop', shop)];
      await assertPrompt(...workers);
      await world.sleep(70_000);
      const all = [other, ...workers];
      assert.deepEqual(
        all.map(({ db, log }) => [db.members().length, db.stats().membership.refusedBy, log]),
        [1, 2, 2].map((count) => [count, [], '']),
      );
    });
  });
}

test('a program that never answers gets two seconds', async () => {
  await play(async (world) => {
    silentProgram(world, 7950);
    const worker = new Worker(world, 'shop');
    await assertPrompt(worker);
    await worker.db.stop();
    assert.deepEqual(worker.process.runtime.held(), { timers: 0, streams: 0, ports: 0 });
  });
});

test('a paused service delays no other in production, and they form one cluster when it goes on', async () => {
  await play(async (world) => {
    (await readyWorker(world, 'blog')).process.pause(5_000);
    const shop = new Worker(world, 'shop', PRODUCTION);
    await assertPrompt(shop);
    await world.until(() => shop.db.members().length === 2, { withinMs: 5_000 });
  });
});

slow(
  'a service waits for a paused one that keeps its entries, unless it has wiped them',
  async () => {
    await play(async (world) => {
      const keeper = await readyWorker(world, 'blog');
      await (await readyWorker(world, 'shop')).db.stop();
      keeper.process.pause(15_000);
      const fresh = new Worker(world, 'shop');
      await fresh.ready;
      assert.equal(fresh.flagWhenReady, 'shop');
      assertToldEarly(fresh, /WARN_JOINING.*7946, which .*keeps its entries/);
      fresh.db.network('shop')?.leave({ forget: true });
      await world.sleep(5_000);
      keeper.process.pause(15_000);
      await fresh.db.close();
      await assertPrompt(new Worker(world, 'shop'));
    });
  },
);

test('without a key, a project gives its entries to no other, and so starts empty again', async () => {
  await play(async (world) => {
    const keyless = { key: null, options: { allowUnencrypted: true } };
    const other = await readyWorker(world, 'blog', keyless);
    const shop = await readyWorker(world, 'shop', keyless);
    await world.until(() => shop.db.peers('blog').length === 1);
    await shop.db.stop();
    assert.match(shop.log, /WARN_LASTING_LOST/);
    const fresh = new Worker(world, 'shop', keyless);
    await assertPrompt(fresh);
    assert.deepEqual([fresh.flagWhenReady, fresh.log, other.log], [undefined, '', '']);
  });
});

test('services that share a key are one cluster as soon as the call resolves', async () => {
  await play(async (world) => {
    await readyWorker(world, 'blog');
    const shop = new Worker(world, 'shop');
    assert.ok((await shop.ready) < 500);
    assert.equal(shop.db.members().length, 2);
  });
});

slow(
  'a restart does not wait for the killed process on its port, which another service still lists',
  async () => {
    await play(async (world) => {
      const old = await readyWorker(world, 'shop');
      await readyWorker(world, 'blog');
      await world.sleep(2_000);
      old.process.crash();
      await assertPrompt(new Worker(world, 'shop'));
    });
  },
);

for (const [when, pausedMs] of [
  ['that it still lists', 0],
  ['that it has long given up', 120_000],
] as const) {
  // @shows joins-7
  slow(`a ready third service does not end the wait for a paused replica ${when}`, async () => {
    await play(async (world) => {
      const old = await readyWorker(world, 'shop');
      await readyWorker(world, 'blog');
      old.process.pause(pausedMs + 30_000);
      await world.sleep(pausedMs);
      const fresh = new Worker(world, 'shop');
      await fresh.ready;
      assert.equal(fresh.flagWhenReady, 'shop');
      assertToldEarly(fresh, /WARN_JOINING.*7946, which also called.*let it run.*NETWORKDB_PORTS/);
    });
  });
}

for (const [what, hadMet, seeds] of [
  ['has never met it', false, [1, 3, 6]],
  ['counts it as failed', true, [3, 9, 10]],
] as const) {
  slow(`a replica that wakes gives its tables, although a third service ${what}`, async () => {
    for (const seed of seeds) {
      await simulate({ seed, network: { jitterMs: 200 } }, async (world) => {
        const old = await readyWorker(world, 'shop');
        if (hadMet) await readyWorker(world, 'blog');
        old.process.pause((hadMet ? 23_000 : 8_000) + seed * 300);
        await (hadMet ? world.sleep(15_000) : readyWorker(world, 'blog'));
        const fresh = new Worker(world, 'shop');
        await fresh.ready;
        assert.equal(fresh.flagWhenReady, 'shop', `seed ${seed}`);
      });
    }
  });
}

slow(
  'the warning names no replica that has answered, although a member fails meanwhile',
  async () => {
    for (const seed of [1, 2, 3, 4]) {
      await simulate({ seed }, async (world) => {
        await readyWorker(world, 'shop');
        const paused = [await readyWorker(world, 'shop'), await readyWorker(world, 'shop')];
        const blog = await readyWorker(world, 'blog');
        for (const { process } of paused) process.pause(LONG_MS);
        const fresh = new Worker(world, 'shop');
        await world.sleep(200);
        blog.process.crash();
        await fresh.ready;
        assert.match(fresh.log, /:794[78], which also called/, `seed ${seed}`);
      });
    }
  },
);

slow(
  'the warning names a paused replica, and not a paused process of another service',
  async () => {
    await play(async (world) => {
      const paused = [
        await readyWorker(world, 'blog', { key: 'b' }),
        await readyWorker(world, 'shop'),
      ];
      await readyWorker(world, 'auth');
      for (const { process } of paused) process.pause(LONG_MS);
      const fresh = new Worker(world, 'shop');
      await world.sleep(5_000);
      assertToldEarly(fresh, /WARN_JOINING.*7947, which also called/);
    });
  },
);

slow('a replica that stays paused is waited for until it ends', async () => {
  await play(async (world) => {
    const old = await readyWorker(world, 'shop');
    old.process.pause(LONG_MS);
    const fresh = new Worker(world, 'shop');
    await world.sleep(200_000);
    assert.equal(fresh.joined, null);
    assert.match(fresh.log, /WARN_JOINING.*7946.*without a limit/);
    old.process.crash();
    await world.until(() => fresh.joined !== null, { withinMs: 12_000 });
  });
});

// @shows joins-7
test('a third service that accepts a wrong key does not end the wait for a replica', async () => {
  await play(async (world) => {
    const old = await readyWorker(world, 'shop');
    await readyWorker(world, 'blog', { key: 'b' });
    const fresh = new Worker(world, 'shop', { key: 'b' });
    await world.sleep(quickOr(60_000, 120_000));
    assert.equal(fresh.joined, null);
    assertToldEarly(fresh, /7946, which also called.*refuses.*CLUSTER_KEYS.*another name.*_PORTS/);
    assert.match(old.log, /streams from .* are refused/);
    await old.db.stop();
    await world.until(() => fresh.joined !== null, { withinMs: 15_000 });
  });
});

slow('two workers with a wrong key stay joining beside their refusing replica', async () => {
  await play(async (world) => {
    await readyWorker(world, 'shop');
    const workers = [1, 2].map(() => new Worker(world, 'shop', { key: 'b' }));
    await world.sleep(150_000);
    for (const worker of workers) assert.equal(worker.joined, null);
  });
});

slow('each name of a process has its own replicas, and other networks wait for none', async () => {
  await play(async (world) => {
    const old = await readyWorker(world, 'blog');
    await old.alsoJoin('chat');
    await readyWorker(world, 'auth');
    old.process.pause(LONG_MS);
    await world.sleep(60_000);
    const shop = new Worker(world, 'shop');
    await assertPrompt(shop);
    const [chat, room] = [await shop.alsoJoin('chat'), await shop.db.joinNetwork('room')];
    await world.sleep(5_000);
    assert.deepEqual([chat.standing, room.standing], ['joining', 'ready']);
  });
});

slow(
  'replicas of the last release and of today get the tables from each other',
  needs(LAST_RELEASE),
  async () => {
    const { joinCluster: released } = await loadRelease(LAST_RELEASE);
    await play(async (world) => {
      let old = await readyWorker(world, 'shop');
      for (const join of [released, joinCluster]) {
        const fresh = new Worker(world, 'shop', { joinCluster: join });
        await assertPrompt(fresh);
        assert.equal(fresh.flagWhenReady, 'shop');
        await old.db.stop();
        old = fresh;
      }
    });
  },
);

for (const [what, launch] of [
  ['with seeds', { options: { seeds: [HOST] } }],
  ['without marker sockets', { hasMarkerSockets: false }],
] as const) {
  slow(`a process ${what} waits for a paused stranger`, async () => {
    await play(async (world) => {
      (await readyWorker(world, 'blog')).process.pause(LONG_MS);
      assert.ok((await new Worker(world, 'shop', launch).ready) > FULL_WAIT_MS);
    });
  });
}

async function enterShop(db: NetworkDB): Promise<void> {
  const network = await db.joinNetwork('shop');
  network.table('flags', json(), { lifetime: 'network' }).set('checkout', 'kept');
}

slow('a start waits for a paused process that entered its network with joinNetwork()', async () => {
  await play(async (world) => {
    const old = await readyWorker(world, 'blog');
    await enterShop(old.db);
    old.process.pause(15_000);
    const fresh = new Worker(world, 'shop');
    await fresh.ready;
    assert.equal(fresh.flagWhenReady, 'kept');
    assertToldEarly(fresh, /WARN_JOINING.*7946, which has also joined.*let it run/);
  });
});

slow(
  'joinNetwork() waits for a paused node from create() only on the networks of that node',
  async () => {
    await play(async (world) => {
      const old = world.start('plain', () => undefined, { host: HOST });
      const encryption = { keys: ['a'.repeat(64)] };
      const db = await NetworkDB.create({ bindAddress: HOST, encryption, runtime: old.runtime });
      await enterShop(db);
      (await db.joinNetwork('room')).leave();
      old.pause(20_000);
      await readyWorker(world, 'auth');
      const fresh = new Worker(world, 'chat');
      await assertPrompt(fresh);
      assert.equal((await fresh.db.joinNetwork('room')).standing, 'ready');
      const shop = await fresh.db.joinNetwork('shop');
      await shop.ready();
      assert.equal(shop.table('flags', json(), { lifetime: 'network' }).get('checkout'), 'kept');
    });
  },
);

slow(
  'a project with another key delays no start by having a network of the same name',
  async () => {
    await play(async (world) => {
      await enterShop((await readyWorker(world, 'blog', { key: 'b' })).db);
      await assertPrompt(new Worker(world, 'shop'));
    });
  },
);

slow('a node from create() waits for a paused stranger', async () => {
  await play(async (world) => {
    (await readyWorker(world, 'blog')).process.pause(LONG_MS);
    const { runtime } = world.start('plain', () => undefined, { host: HOST });
    const [bindPorts, encryption] = [{ from: 7946, to: 7977 }, { keys: ['a'.repeat(64)] }];
    const db = await NetworkDB.create({ bindAddress: HOST, bindPorts, encryption, runtime });
    const network = await db.joinNetwork('shop', { waitForSync: false });
    await world.sleep(30_000);
    assert.equal(network.standing, 'joining');
  });
});

// @shows local-1
slow('a program that takes the marker socket of a name can only delay a start', async () => {
  await play(async (world) => {
    const { markerSockets } = silentProgram(world, 7950).runtime.transport;
    const release = markerSockets?.hold(`${HOST} 7946 shop`, () => assert.fail());
    const old = await readyWorker(world, 'shop');
    assert.ok((await old.ready) > FULL_WAIT_MS);
    // The replica now has no marker sockets at all. With that of its port alone, it would look like another service.
    release?.();
    old.process.pause(20_000);
    const fresh = new Worker(world, 'shop', PRODUCTION);
    await fresh.ready;
    assert.equal(fresh.flagWhenReady, 'shop');
  });
});

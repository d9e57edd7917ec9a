import assert from 'node:assert/strict';

import type { Network } from '../../src/index.ts';
import { bytes } from '../../src/index.ts';
import type { NetworkClient, NetworkServer } from '../../src/nestjs/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';

/* Routing and waits, with Nest 11 in the simulator. `test/apps/drivers/` compares Nest 12 with Redis. */

interface Scene {
  readonly world: World;
  readonly networks: Network[];
  /** On the first node. */
  readonly client: NetworkClient;
  /** The patterns of the requests that have run, in order. */
  readonly ran: string[];
  /** Starts a server on a node, which answers with a label. */
  readonly listen: (at: number, label: string, patterns?: string[]) => Promise<NetworkServer>;
  /** @returns the answer, or the code of the error */
  readonly ask: (pattern?: string) => Promise<unknown>;
}

async function play(nodes: number, scenario: (scene: Scene) => Promise<void>): Promise<void> {
  // Nest takes half a second to load, which the quick tests need not pay.
  const { NetworkClient, NetworkServer } = await import('../../src/nestjs/index.ts');
  await simulate({ nodes }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    await world.sleep(3_000);
    const [client, ran] = [new NetworkClient(networks[0]!), [] as string[]];
    const listen: Scene['listen'] = async (at, label, patterns = ['who']) => {
      const server = Object.assign(new NetworkServer(networks[at]!), {
        logger: { warn() {} },
      } as object);
      for (const pattern of patterns)
        server.addHandler(pattern, async () => ran.push(pattern) && label);
      assert.ifError(await new Promise((resolve) => server.listen(resolve)));
      return server;
    };
    const ask: Scene['ask'] = (pattern = 'who') =>
      new Promise((next) => {
        client
          .send(pattern, 1)
          .subscribe({ next, error: ({ code }: { code: string }) => next(code) });
      });
    await scenario({ world, networks, client, ran, listen, ask });
  });
}

/** Sends 200 requests in 10 s. @returns how many got each answer */
async function load({ world, ask }: Scene, pattern?: string): Promise<Record<string, number>> {
  const asked: Promise<unknown>[] = [];
  for (let count = 0; count < 200; count += 1) {
    asked.push(ask(pattern));
    await world.sleep(50);
  }
  const counts: Record<string, number> = {};
  for (const answer of (await Promise.all(asked)).map(String))
    counts[answer] = (counts[answer] ?? 0) + 1;
  return counts;
}

slow('a frozen Nest server costs a client one request', () =>
  play(3, async (scene) => {
    await Promise.all([scene.listen(1, 'b'), scene.listen(2, 'c')]);
    assert.deepEqual(await load(scene), { b: 100, c: 100 });
    scene.world.node('n3').pause(60_000);
    assert.deepEqual(await load(scene), { b: 199, ERR_CALL_LOST: 1 });
  }),
);

slow('a frozen member that is known to lack the pattern costs a Nest client no request', () =>
  play(4, async (scene) => {
    await Promise.all([
      scene.listen(1, 'b'),
      scene.listen(2, 'b'),
      scene.listen(3, 'd', ['other']),
    ]);
    assert.deepEqual(await load(scene), { b: 200 });
    scene.world.node('n4').pause(60_000);
    assert.deepEqual(await load(scene), { b: 200 });
  }),
);

slow('two Nest servers in one process share a pattern, also a long one, until one closes', () =>
  play(2, async (scene) => {
    const long = 'ü'.repeat(150);
    const [x, y] = [await scene.listen(1, 'x', [long]), await scene.listen(1, 'y', [long])];
    assert.deepEqual(await load(scene, long), { x: 100, y: 100 });
    await Promise.all([x.close(), x.close(), scene.listen(1, 'z', [long])]);
    assert.deepEqual(await load(scene, long), { y: 100, z: 100 });
    await y.close();
  }),
);

slow("a pattern's only Nest server gets the requests of several patterns in order", () =>
  play(2, async ({ ask, listen, ran }) => {
    await listen(1, 'b', ['create', 'read']);
    const patterns = ['read', 'create', 'create', 'read', 'create'];
    await Promise.all(patterns.map((pattern) => ask(pattern)));
    assert.deepEqual(ran, patterns);
  }),
);

slow(
  'a frozen member holds the start of a Nest server for 5 s at most, and the close of a client for 2 s',
  () =>
    play(3, async ({ world, networks, client, listen }) => {
      await listen(2, 'c');
      await networks[2]!.channel('c', bytes, { route: 'watchers' }).publish(Uint8Array.of(1));
      await world.sleep(100);
      world.node('n3').pause(60_000);
      client.emit('who', 1);
      await world.sleep(1);
      const began = world.now;
      const waits = [listen(1, 'b'), client.close()].map((wait) =>
        wait.then(() => world.now - began),
      );
      assert.deepEqual((await Promise.all(waits)).map(Math.round), [5_000, 2_000]);
    }),
);

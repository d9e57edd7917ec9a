import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Observable } from 'rxjs';

import type { Network } from '../../../src/index.ts';
import { bytes } from '../../../src/index.ts';
import type { NetworkClient, NetworkServer } from '../../../src/drivers/nestjs/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { metrics } from '../../../src/tools/diagnostics/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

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
  /** Starts a server with one handler of `who`. */
  readonly serve: (
    at: number,
    handler: () => unknown,
    isEvent?: boolean,
    Server?: typeof NetworkServer,
  ) => Promise<NetworkServer>;
  /** @returns the answer, or the code of the error */
  readonly ask: (pattern?: string) => Promise<unknown>;
}

async function play(nodes: number, scenario: (scene: Scene) => Promise<void>): Promise<void> {
  // Nest takes half a second to load, so only the tests that run pay for it.
  const { NetworkClient, NetworkServer } = await import('../../../src/drivers/nestjs/index.ts');
  await simulate({ nodes }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    await world.sleep(3_000);
    const [client, ran] = [new NetworkClient(networks[0]!), [] as string[]];
    const start = async (server: NetworkServer): Promise<NetworkServer> => {
      Object.assign(server, { logger: { warn() {} } });
      assert.ifError(await new Promise((resolve) => server.listen(resolve)));
      return server;
    };
    const listen: Scene['listen'] = (at, label, patterns = ['who']) => {
      const server = new NetworkServer(networks[at]!);
      for (const pattern of patterns)
        server.addHandler(pattern, async () => ran.push(pattern) && label);
      return start(server);
    };
    const serve: Scene['serve'] = (at, handler, isEvent = false, Server = NetworkServer) => {
      const server = new Server(networks[at]!);
      server.addHandler('who', async () => handler(), isEvent);
      return start(server);
    };
    const ask: Scene['ask'] = (pattern = 'who') =>
      new Promise((next) => {
        client
          .send(pattern, 1)
          .subscribe({ next, error: ({ code }: { code: string }) => next(code) });
      });
    await scenario({ world, networks, client, ran, listen, serve, ask });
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

slow('mere listeners get Nest requests only while their pattern has no other handler', () =>
  play(4, async (scene) => {
    await Promise.all([scene.serve(1, () => 'x', true), scene.serve(2, () => 'y', true)]);
    assert.deepEqual(await load(scene), { x: 100, y: 100 });
    const first = await scene.listen(3, 'd');
    assert.deepEqual(await load(scene), { d: 200 });
    const second = await scene.listen(1, 'b');
    assert.deepEqual(await load(scene), { b: 100, d: 100 });
    await Promise.all([first.close(), second.close()]);
    await scene.world.sleep(1_000);
    assert.deepEqual(await load(scene), { x: 100, y: 100 });
  }),
);

slow(
  "the Nest transport of the last release works with today's listeners and clients",
  needs(LAST_RELEASE),
  async () => {
    const { firstValueFrom } = await import('rxjs');
    const old = await loadRelease<{
      NetworkClient: typeof NetworkClient;
      NetworkServer: typeof NetworkServer;
    }>(LAST_RELEASE, 'drivers/nestjs/index.js');
    await play(3, async (scene) => {
      const { networks, serve, world } = scene;
      const client = new old.NetworkClient(networks[0]!);
      let runs = 0;
      for (const at of [1, 2]) {
        await serve(at, () => (runs += 1), true);
        assert.equal(await firstValueFrom(client.send('who', 1)), at);
      }
      await firstValueFrom(client.emit('who', 1));
      const began = world.now;
      await client.close();
      assert.ok(world.now - began < 1_000, 'a receipt is missing');
      assert.equal(runs, 4);
      await Promise.all([serve(1, () => 'old', false, old.NetworkServer), serve(2, () => 'new')]);
      assert.deepEqual(await load(scene), { old: 100, new: 100 });
    });
  },
);

slow('a Nest client avoids a server that answers with errors, until it recovers', async () => {
  const rxjs = await import('rxjs');
  await play(3, async (scene) => {
    let answer: unknown = rxjs.throwError(() => ({ code: 'broken' }));
    await Promise.all([scene.listen(1, 'b'), scene.serve(2, () => answer)]);
    const { broken = 0 } = await load(scene);
    assert.ok(broken > 0 && broken < 25, `${broken} of 200 have failed`);
    answer = 'c';
    await load(scene);
    assert.deepEqual(await load(scene), { b: 100, c: 100 });
  });
});

slow("a Nest server keeps its share when clients take only its streams' first values", async () => {
  const rxjs = await import('rxjs');
  const { firstValueFrom, NEVER } = rxjs;
  await play(3, async (scene) => {
    await Promise.all([
      scene.listen(1, 'b'),
      scene.serve(2, () => NEVER.pipe(rxjs.startWith('c'))),
    ]);
    const ask = () => firstValueFrom(scene.client.send<string>('who', 1));
    assert.deepEqual(await load({ ...scene, ask }), { b: 100, c: 100 });
  });
});

test('a closing Nest server waits for an Observable, and gives up on an endless one', async () => {
  const rxjs = await import('rxjs');
  const { defer, NEVER } = rxjs;
  await play(2, async ({ ask, client, serve, world }) => {
    const secondsToClose = async (isEvent: boolean, result: Observable<unknown>) => {
      const server = await serve(1, () => result, isEvent);
      void (isEvent ? client.emit('who', 1) : ask());
      await world.sleep(1_000);
      const began = world.now;
      await server.close();
      return Math.round((world.now - began) / 100) / 10;
    };
    const work = defer(() => world.sleep(5_000));
    assert.equal(await secondsToClose(true, work.pipe(rxjs.startWith(1))), 4);
    assert.equal(await secondsToClose(true, NEVER), 10);
    assert.equal(await secondsToClose(false, work), 4);
    assert.equal(await secondsToClose(false, NEVER), 5);
    assert.equal(await secondsToClose(false, NEVER.pipe(rxjs.startWith(1))), 2.5);
  });
});

slow('a closing Nest server handles the events that its node already has', () =>
  play(1, async ({ client, serve }) => {
    let runs = 0;
    const server = await serve(0, () => (runs += 1), true);
    await Promise.all(
      Array.from({ length: 3_000 }, () => client.emit('who', 1).forEach(() => undefined)),
    );
    await server.close();
    assert.equal(runs, 3_000);
  }),
);

slow('the errors of a request name its pattern, also if that has one server', () =>
  play(2, async ({ world, client, serve }) => {
    const { firstValueFrom, NEVER } = await import('rxjs');
    const request = () => firstValueFrom(client.send('who', 1));
    await serve(1, () => NEVER);
    const lost = assert.rejects(
      request(),
      /lost contact with n2 during a call of nestjs:who, which may/,
    );
    await world.sleep(100);
    world.node('n2').crash();
    await world.sleep(5);
    await Promise.all([lost, assert.rejects(request(), /cannot call nestjs:who on n2/)]);
  }),
);

slow("Nest's error replies count as failed on both sides, with one server and with several", () =>
  play(3, async ({ world, serve, ask }) => {
    const rxjs = await import('rxjs');
    const count = (name: string, outcome: string): number =>
      world.nodes
        .flatMap(({ db }) => metrics(db).find((metric) => metric.name === name)!.samples)
        .filter(({ labels }) => labels['outcome'] === outcome)
        .reduce((sum, { value }) => sum + value, 0);
    const answers: unknown[] = [];
    for (const servers of [1, 2]) {
      await serve(servers, () => answers.shift());
      answers.push(
        rxjs.throwError(() => ({ code: 'sold out' })),
        { err: 'only data' },
      );
      assert.deepEqual([await ask(), await ask()], ['sold out', { err: 'only data' }]);
      for (const name of ['networkdb_calls_total', 'networkdb_handled_calls_total'])
        assert.deepEqual([count(name, 'failed'), count(name, 'ok')], [servers, servers], name);
    }
  }),
);

slow('a frozen member of another program gets none of the first requests of a Nest client', () =>
  play(4, async (scene) => {
    await Promise.all([scene.listen(1, 'b'), scene.listen(2, 'c')]);
    // A flush opens the client's link to each member.
    scene.networks[0]!.table('t').set('k', new Uint8Array(1));
    await scene.networks[0]!.flush();
    scene.world.node('n4').pause(60_000);
    assert.deepEqual(await load(scene), { b: 100, c: 100 });
  }),
);

slow('a Nest event or request with NaN or an error arrives as it does through Redis', () =>
  play(2, async ({ world, client, ran, listen }) => {
    await listen(1, 'b');
    await world.sleep(500);
    const data = { mean: NaN, error: new Error('declined') };
    const answers: unknown[] = [];
    client.send('who', data).subscribe((answer) => answers.push(answer));
    client.emit('who', data);
    await world.sleep(500);
    assert.deepEqual([answers, ran], [['b'], ['who', 'who']]);
  }),
);

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';
import { Service } from './simulated-service.ts';

/* What examples/service confirms, what it refuses, and whom it calls. */

const MINUTE_MS = 60_000;

function withService(
  replicas: number,
  play: (service: Service, world: World) => Promise<void>,
  env: Readonly<Record<string, string>> = {},
): Promise<unknown> {
  const { fetch } = globalThis;
  return simulate({}, async (world) => {
    const service = new Service(world, env);
    globalThis.fetch = (url) => service.fetch(url as string);
    await service.scaleTo(replicas);
    await play(service, world);
  }).finally(() => (globalThis.fetch = fetch));
}

/** Writes through one replica. Once that is confirmed, all of them must return the value at once. */
async function assertConfirmed({ replicas }: Service, value: string): Promise<void> {
  assert.equal((await replicas[0]!.put('/mode', value)).status, 200);
  const answers = await Promise.all(replicas.map((replica) => replica.get('/mode')));
  assert.deepEqual(
    answers.map(({ body }) => body),
    replicas.map(() => value),
  );
}

slow(
  'the service refuses a bad name, a value that is too large or not UTF-8, and other methods',
  async () => {
    await withService(1, async ({ replicas: [replica] }) => {
      assert.ok(replica);
      const largest = 'é'.repeat(32 * 1024);
      assert.equal((await replica.put('/note', largest)).status, 200);
      assert.equal((await replica.put('/note', `${largest}x`)).status, 413);
      assert.equal((await replica.put('/note', Buffer.from('café', 'latin1'))).status, 400);
      assert.equal((await replica.request('DELETE', '/note')).status, 405);
      assert.equal((await replica.get('/note?fresh')).body, largest);

      assert.equal((await replica.put(`/${'a'.repeat(200)}`, 'x')).status, 200);
      for (const path of [
        '/',
        '/a/b',
        '/%3Cb%3E',
        `/${'a'.repeat(201)}`,
        `/${'a'.repeat(2_000)}`,
      ]) {
        assert.equal((await replica.put(path, 'x')).status, 400, path);
        assert.equal((await replica.get(path)).status, 400, path);
      }
    });
  },
);

test('the service returns a stored script as plain text, which a browser does not run', async () => {
  await withService(1, async ({ replicas: [replica] }) => {
    const script = '<html><script>alert(1)</script>';
    const headers = {
      'content-type': 'text/plain; charset=utf-8',
      'x-content-type-options': 'nosniff',
    };
    const expected = { status: 200, headers, body: script };
    assert.deepEqual(await replica!.put('/page.html', script), expected);
    assert.deepEqual(await replica!.get('/page.html'), expected);
  });
});

slow('the service confirms a write only when a distant replica has it too', async () => {
  await withService(3, async (service, world) => {
    const distant = service.replicas[2]!;
    for (const { host } of service.replicas.slice(0, 2))
      world.network.setLink(host, distant.host, { latencyMs: 100 });
    await assertConfirmed(service, 'on');
  });
});

slow('the service confirms writes through a rollout, and scaled to 8 and to 1', async () => {
  await withService(3, async (service) => {
    for (let step = 0; step < 3; step += 1) {
      await service.scaleTo(4);
      await assertConfirmed(service, `surge ${step}`);
      await service.scaleTo(3);
      await assertConfirmed(service, `replaced ${step}`);
    }
    for (const count of [8, 1]) {
      await service.scaleTo(count);
      await assertConfirmed(service, `scaled to ${count}`);
    }
  });
});

async function assertAllListAll({ replicas }: Service): Promise<void> {
  const urls = replicas.map(({ url }) => url).join('\n');
  for (const replica of replicas) assert.equal((await replica.get('/-/instances')).body, urls);
}

slow(
  'calls through the registry reach every replica, and none fails while scaling or at a kill',
  async () => {
    await withService(3, async (service, world) => {
      await assertConfirmed(service, 'on');
      const answers = new Set<string>();
      const changes = { areOver: false };
      const call = async (): Promise<void> => {
        while (!changes.areOver) {
          const round = service.serving.map((replica) => replica.get('/mode?remote'));
          for (const { body } of await Promise.all(round)) answers.add(body);
        }
      };
      const calls = call();
      for (const count of [6, 3, 1, 3]) {
        await service.scaleTo(count);
        await world.sleep(1_000);
        await assertAllListAll(service);
      }
      changes.areOver = true;
      await calls;
      assert.deepEqual([...answers], ['on']);
      assert.equal([...service.fetched].filter((url) => url.endsWith('/mode')).length, 8);
      assert.ok(!service.refused.includes('/mode'));

      service.killOldest();
      const round = [1, 2, 3].map(() => service.replicas[0]!.get('/mode?remote'));
      for (const { body } of await Promise.all(round)) assert.equal(body, 'on');
      assert.ok(service.refused.includes('/mode'));
      await world.sleep(5_000);
      await assertAllListAll(service);
    });
  },
);

for (const [counting, env] of [
  ['without REPLICAS', {}],
  ['with REPLICAS', { REPLICAS: '3' }],
] as const) {
  slow(`${counting}, a replica that is cut off does not confirm alone`, async () => {
    const play = async (service: Service, world: World): Promise<void> => {
      const [lone, other] = service.replicas;
      assert.ok(lone && other);
      world.partition([[lone.host]]);
      // Before it has noticed, and after it has.
      for (const waitMs of [0, MINUTE_MS / 2]) {
        await world.sleep(waitMs);
        assert.equal((await lone.put('/mode', 'alone')).status, 503, `after ${waitMs} ms`);
      }
      assert.equal((await other.put('/mode', 'together')).status, 200);
      world.heal();
      await world.sleep(MINUTE_MS);
      await assertConfirmed(service, 'healed');
    };
    await withService(3, play, env);
  });
}

slow(
  "with the Deployment's REPLICAS, only one side of a partition in a rollout confirms",
  async () => {
    const manifest = readFileSync(
      new URL('../../examples/service/kubernetes/deployment.yaml', import.meta.url),
      'utf8',
    );
    const numberAt = (pattern: RegExp): number => Number(pattern.exec(manifest)?.[1]);
    const most = numberAt(/ replicas: (\d+)/) + numberAt(/maxSurge: (\d+)/);
    const play = async ({ replicas }: Service, world: World): Promise<void> => {
      world.partition([replicas.slice(0, 2).map(({ host }) => host)]);
      await world.sleep(MINUTE_MS);
      assert.equal((await replicas[0]!.put('/mode', 'few')).status, 503);
      assert.equal((await replicas[4]!.put('/mode', 'most')).status, 200);
    };
    await withService(most, play, { REPLICAS: `${numberAt(/REPLICAS, value: '(\d+)'/)}` });
  },
);

slow(
  'with REPLICAS, an old replica that is killed after its successor has started blocks no write',
  async () => {
    const play = async (service: Service, world: World): Promise<void> => {
      await service.scaleTo(2);
      service.killOldest();
      await world.sleep(MINUTE_MS / 2);
      await assertConfirmed(service, 'on');
    };
    await withService(1, play, { REPLICAS: '1' });
  },
);

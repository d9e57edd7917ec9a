import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';

import { brokerVersion, startNats, startRedis } from '../../../benchmarks/brokers/server.ts';
import { hasRelease, LAST_RELEASE } from '../../../testkit/released.ts';
import type { App } from '../app.ts';
import { IS_NEWEST } from '../app.ts';
import { COMPARISONS } from './comparisons.ts';
import { installDrivers, installReleased, TSC } from './install.ts';
import { lint } from './lint.ts';
import { runPrograms, savePrograms } from './pages.ts';
import type { Trio } from './replica.ts';
import { startTrio } from './replica.ts';
import { besideCrashLoop, besideFrozen } from './sick.ts';
import {
  breakDownloads,
  breakUpload,
  churnStreams,
  churnSubscriptions,
  deploy,
  exit,
  freeze,
  kill,
} from './troubles.ts';

/**
 * Runs our drivers in their real frameworks, beside the Redis drivers that they replace. The answers must agree, apart from
 * the differences that the manual lists. It needs `redis-server` and `nats-server`.
 */
export async function drivers(t: TestContext, tarball: string): Promise<void> {
  t.diagnostic(await brokerVersion('redis'));
  const redis = await startRedis();
  t.after(redis.stop);
  const app = await installDrivers(t, tarball);
  savePrograms(app);
  await app.run(TSC);

  await t.test(
    "the Nest transport keeps the contracts of Nest's own for Redis and NATS",
    async (t) => {
      t.diagnostic(await brokerVersion('nats'));
      const nats = await startNats();
      t.after(nats.stop);
      const ports = { REDIS_PORT: `${redis.port}`, NATS_PORT: `${nats.port}` };
      await app.run([process.execPath, '--test-reporter=spec', 'dist/contracts/main.js'], ports);
    },
  );

  const onRedis = await startTrio(app, { REDIS_PORT: `${redis.port}` });
  const ours = await startTrio(app);
  for (const [framework, comparisons] of Object.entries(COMPARISONS)) {
    for (const { name, play, answer, difference } of comparisons) {
      await t.test(`${framework}: ${name}`, async (t) => {
        const [own, original] = await Promise.all([play(ours), play(onRedis)]);
        const expected = { own: answer, original: difference ? difference.onRedis : answer };
        assert.deepEqual({ own, original }, expected);
        if (difference) t.diagnostic(`differs from Redis: ${difference.reason}`);
      });
    }
  }
  await Promise.all(Object.values(onRedis).map(({ child }) => child.stop('SIGKILL')));

  await useKeyv(t, app, ours);
  await t.test('a GraphQL trigger may be a number', async () => {
    assert.equal(await ours.a.do('graphql.echo', 7), 'echo');
  });
  await t.test('a Moleculer broker announces its services as soon as it has started', async () => {
    assert.equal(await ours.a.do('moleculer.knowsNewcomer'), true);
  });
  await t.test('a Nest server starts although the tables are full', async () => {
    assert.equal(await ours.a.do('nest.listenWhenFull'), 'a');
  });
  await t.test('10,000 GraphQL subscriptions come and go without a leak', async (t) => {
    t.diagnostic(`the heaps grew by ${(await churnSubscriptions(ours)).join(' and ')} bytes`);
  });
  await t.test('10,000 streams of NestJS come and go without a leak', async (t) => {
    t.diagnostic(`the heaps grew by ${(await churnStreams(ours)).join(' and ')} bytes`);
  });
  await t.test(
    'a rolling deploy fails no request, and loses no message, count or block',
    async (t) => {
      t.diagnostic(`${await deploy(app, ours)} turns`);
    },
  );
  await t.test('a replica that was frozen is told of its loss, and repairs it', () => freeze(ours));
  await t.test('after a kill nothing hangs, and what was lost is reported', () => kill(ours));
  await t.test('the events of a Nest client have arrived when it has closed', () => exit(ours));
  await Promise.all(Object.values(ours).map(({ child }) => child.stop()));

  const skip = !hasRelease(LAST_RELEASE) && 'SKIPPED: the git history lacks the last release';
  const upgraded = await startTrio(app, skip ? {} : { FOLDER: installReleased(app) });
  await t.test('a rolling deploy replaces the last release without a loss', { skip }, async (t) => {
    t.diagnostic(`${await deploy(app, upgraded)} turns`);
  });
  await t.test('every driver works under load beside a frozen replica', async (t) => {
    t.diagnostic(await besideFrozen(upgraded));
  });
  await t.test('every driver works under load beside a crash loop', async (t) => {
    t.diagnostic(await besideCrashLoop(app, upgraded));
  });
  await Promise.all(Object.values(upgraded).map(({ child }) => child.stop()));

  const streaming = await startTrio(app, { SERIALIZER: 'binary' });
  await t.test('a Moleculer upload that is larger than any queue arrives', async () => {
    const bytes = 72 * 2 ** 20;
    assert.equal(await streaming.a.do('moleculer.upload', 'b.size', bytes), bytes);
  });
  await t.test('a loss fails the response streams of Moleculer', () => breakDownloads(streaming));
  await t.test('a loss fails a Moleculer upload, and its receiver lives on', () =>
    breakUpload(streaming),
  );
  await Promise.all(Object.values(streaming).map(({ child }) => child.stop()));

  await runPrograms(t, app);
  // A type assertion that the locked versions need can be a finding with newer ones.
  if (!IS_NEWEST) await t.test("the drivers pass this repository's lint rules", () => lint(app));
}

/**
 * The drivers give the same answers in NestJS 11, Keyv 5, GraphQL 16, Moleculer 0.14 and OpenTelemetry's SDK 2. The Redis
 * drivers do not, so this compares nothing with them.
 */
export async function olderDrivers(t: TestContext, tarball: string): Promise<void> {
  const app = await installDrivers(t, tarball, 'test/apps/drivers/older');
  savePrograms(app);
  await app.run([...TSC, '--noCheck']);
  await app.run([...TSC, '-p', 'tsconfig.manual.json']);
  await t.test('the Nest transport keeps its contracts', async () => {
    await app.run([process.execPath, '--test-reporter=spec', 'dist/contracts/main.js']);
  });
  const ours = await startTrio(app);
  for (const [framework, comparisons] of Object.entries(COMPARISONS)) {
    for (const { name, play, answer } of comparisons.filter(({ needsLatest }) => !needsLatest)) {
      await t.test(`${framework}: ${name}`, async () => assert.deepEqual(await play(ours), answer));
    }
  }
  await useKeyv(t, app, ours);
  await Promise.all(Object.values(ours).map(({ child }) => child.stop()));
  await runPrograms(t, app);
  await t.test("a call keeps its trace with OpenTelemetry's SDK 2", async () => {
    await app.run([process.execPath, 'traced-call.mjs']);
  });
}

async function useKeyv(t: TestContext, app: App, ours: Trio): Promise<void> {
  await t.test(
    '@nestjs/cache-manager shares pages and entries through the Keyv store',
    async () => {
      const { a, b } = ours;
      assert.equal(await a.do('cache.page'), 'rendered by a');
      await b.reaches('rendered by a', 'cache.get', '/page');
      assert.equal(await b.do('cache.page'), 'rendered by a');
      await a.do('cache.set', 'brief', { n: 1 }, 300);
      await b.reaches(undefined, 'cache.get', 'brief');
      await b.do('cache.delete', '/page');
      await a.reaches(undefined, 'cache.get', '/page');
      assert.equal(await b.do('cache.page'), 'rendered by b');
      await a.reaches('rendered by b', 'cache.get', '/page');
      await a.do('cache.clear');
      await b.reaches(undefined, 'cache.get', '/page');
    },
  );
  await t.test(
    "wrap() of Nest's cache loads a value once for all replicas, and iterator() lists it",
    async () => {
      const { a, b } = ours;
      assert.deepEqual(await a.do('cache.wrap', 'user:1'), { loadedBy: 'a' });
      await b.reaches(['user:1'], 'cache.keys');
      for (const each of [a, b])
        assert.deepEqual(await each.do('cache.wrap', 'user:1'), { loadedBy: 'a' });
    },
  );
  await t.test('the Keyv store passes @keyv/test-suite', async (t) => {
    const output = await app.run([
      'node_modules/.bin/vitest',
      'run',
      'keyv.spec.ts',
      '--testTimeout=60000',
    ]);
    t.diagnostic(/\d+ passed .*\n +Start/.exec(output)?.[0].split('\n')[0] ?? assert.fail(output));
  });
}

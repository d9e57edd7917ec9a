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
 *
 * @returns the replicas with our drivers, which still run
 */
async function compare(t: TestContext, app: App, isLatest: boolean): Promise<Trio> {
  t.diagnostic(await brokerVersion('redis'));
  const redis = await startRedis();
  t.after(redis.stop);
  savePrograms(app);
  await app.run(isLatest ? TSC : [...TSC, '--noCheck']);
  if (!isLatest) await app.run([...TSC, '-p', 'tsconfig.manual.json']);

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
    for (const { name, play, answer, difference, needsLatest } of comparisons) {
      if (needsLatest && !isLatest) continue;
      await t.test(`${framework}: ${name}`, async (t) => {
        const [own, original] = await Promise.all([play(ours), play(onRedis)]);
        const expected = { own: answer, original: difference ? difference.onRedis : answer };
        assert.deepEqual({ own, original }, expected);
        if (difference) t.diagnostic(`differs from Redis: ${difference.reason}`);
      });
    }
  }
  await Promise.all(Object.values(onRedis).map(({ child }) => child.stop('SIGKILL')));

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
  return ours;
}

/** The drivers also serve NestJS 11, Keyv 5, GraphQL 16, Moleculer 0.14 and OpenTelemetry's SDK 2. */
export async function olderDrivers(t: TestContext, tarball: string): Promise<void> {
  const app = await installDrivers(t, tarball, 'test/apps/drivers/older');
  const ours = await compare(t, app, false);
  await Promise.all(Object.values(ours).map(({ child }) => child.stop()));
  await runPrograms(t, app);
  await t.test("a call keeps its trace with OpenTelemetry's SDK 2", async () => {
    await app.run([process.execPath, 'traced-call.mjs']);
  });
}

/** Compares the drivers in the latest frameworks, and takes them through deploys and faults. */
export async function drivers(t: TestContext, tarball: string): Promise<void> {
  const app = await installDrivers(t, tarball);
  const ours = await compare(t, app, true);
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

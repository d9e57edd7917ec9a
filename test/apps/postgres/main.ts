import assert from 'node:assert/strict';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { App, LIMIT_MS, until } from '../app.ts';
import { ask } from '../load.ts';
import { Database } from './database.ts';
import { compareUnderOverload } from './overload.ts';

const BACKENDS = 2;
const POOL_SIZE = 2;
/** A fault lasts for this long, so that several checks meet it. */
const FAULT_MS = 3_000;

/** The manual's first health check, without its imports. */
function manualsCheck(): string {
  const blocks = readFileSync('docs/use/service-discovery.md', 'utf8').match(
    /(?<=```[jt]s\n)[^]*?(?=```)/g,
  );
  const code =
    blocks?.find((block) => block.includes('check:')) ?? assert.fail('the page has no check');
  return code.replace(/^import .*/gm, '');
}

/** Runs the manual's health check and its recipe for an overload against a real Postgres. */
export async function postgres(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/postgres', tarball);
  appendFileSync(join(app.folder, 'backend.mjs'), manualsCheck());
  const database = await Database.create(t);
  const network = await app.join(t, 'shop');
  // The list of this handle is strict, so it shows what the checks say. Its calls fail open.
  const orders = registry(network, 'orders', json<{ url: string }>());
  const env = { DATABASE_URL: database.url, NETWORKDB_PORTS: app.gossipPorts };
  const backends = Array.from({ length: BACKENDS }, () =>
    app.start([process.execPath, 'backend.mjs'], env),
  );
  const untilPassing = (count: number): Promise<void> =>
    until(
      () => `${count} passing checks: ${backends.map((it) => it.tail()).join('\n')}`,
      () => {
        for (const backend of backends) assert.ok(!backend.isOver, backend.tail());
        return orders.list().length === count;
      },
    );
  const untilSessions = (count: number, condition: string): Promise<void> =>
    until(
      () => `${count} sessions with ${condition}`,
      async () => (await database.pids(condition)).length === count,
    );
  const assertServes = async (): Promise<void> => {
    const calls = Array.from({ length: BACKENDS * POOL_SIZE }, () =>
      orders.fetch('/', { method: 'POST', signal: AbortSignal.timeout(LIMIT_MS) }),
    );
    for (const response of await Promise.all(calls))
      assert.equal(response.status, 200, await response.text());
  };

  await t.test('the checks pass while a burst fills the pools of the requests', async (t) => {
    const lock = database.session('select pg_advisory_lock(1), pg_sleep(300)');
    t.after(() => lock.stop('SIGINT'));
    await untilSessions(1, "wait_event = 'PgSleep'");
    await untilPassing(BACKENDS);
    const burst = orders
      .list()
      .flatMap(({ url }) => Array.from({ length: 20 }, () => ask(`${url}/locked`)));
    await untilSessions(BACKENDS * POOL_SIZE, "wait_event = 'advisory'");
    await delay(FAULT_MS);
    await untilPassing(BACKENDS);
    await lock.stop('SIGINT');
    for (const { status, body } of await Promise.all(burst)) assert.equal(status, 200, body);
  });

  await t.test('a database that needs 1.2 s fails every check, and no call', async () => {
    database.delayMs = 1_200;
    await untilPassing(0);
    await assertServes();
    database.delayMs = 0;
    await untilPassing(BACKENDS);
  });

  await t.test('the checks give up frozen connections, and leave none behind', async () => {
    await database.whileFrozen(async () => {
      database.swallowsConnections = true;
      await untilPassing(0);
      await delay(FAULT_MS);
      database.swallowsConnections = false;
      await untilPassing(BACKENDS);
    });
    await untilSessions(BACKENDS, "application_name <> 'requests'");
  });

  await t.test('the backends survive a restart of the database, and return', async () => {
    await database.stop();
    await untilPassing(0);
    await database.start();
    await untilPassing(BACKENDS);
    await assertServes();
  });

  await t.test("the check's connection does not hold up a stop", async () => {
    for (const backend of backends) backend.kill('SIGTERM');
    for (const backend of backends) {
      assert.equal(await backend.ended(LIMIT_MS), 0, backend.tail());
      assert.match(backend.output, /timers left: 0/);
    }
  });

  await t.test(
    'an overloaded backend answers in time only if it bounds the wait for its pool',
    () => compareUnderOverload(app, database, registry(network, 'busy', json())),
  );
}

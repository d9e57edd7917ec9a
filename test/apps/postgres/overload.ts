import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import type { Registry } from '../../../src/add-ons/registry/index.ts';
import type { App } from '../app.ts';
import { LIMIT_MS, until } from '../app.ts';
import type { Database } from './database.ts';

/* Runs the manual's recipe for an overload, and the same program without its bound. */

const BOUND = /^ *connectionTimeoutMillis: .*\n/m;
/** With the recipe's ten connections, a backend answers 20 requests a second. */
const QUERY_SECONDS = 0.5;
const CALLS_A_SECOND = 60;
const SECONDS = 6;
const CALL_TIMEOUT_MS = 3_000;

function backend(recipe: string): string {
  return `
    import { joinCluster, json } from 'networkdb';
    import { listen } from 'networkdb/http';
    import { registry } from 'networkdb/registry';
    ${recipe}
    const { db, network } = await joinCluster('shop', { bindAddress: process.env.HOST });
    registry(network, 'busy', json()).register({ url: (await listen(db, server)).url });`;
}

/** Calls at three times the capacity. @returns the statuses of the last second's calls, with 0 for a timeout */
async function overload(service: Registry<unknown>): Promise<number[]> {
  const calls = Array.from({ length: SECONDS * CALLS_A_SECOND }, async (_, at) => {
    await delay((at * 1_000) / CALLS_A_SECOND);
    try {
      const response = await service.fetch('/', { signal: AbortSignal.timeout(CALL_TIMEOUT_MS) });
      await response.text();
      return response.status;
    } catch (error) {
      assert.equal((error as Error).name, 'TimeoutError');
      return 0;
    }
  });
  return (await Promise.all(calls)).slice(-CALLS_A_SECOND);
}

export async function compareUnderOverload(
  app: App,
  database: Database,
  service: Registry<unknown>,
): Promise<void> {
  const page = readFileSync('docs/use/overload.md', 'utf8');
  const recipe = /(?<=```js\n)[^]*?(?=```)/.exec(page)?.[0] ?? '';
  assert.match(recipe, BOUND);
  const psql = database.session(
    `create view orders as select 1 as id from pg_sleep(${QUERY_SECONDS})`,
  );
  assert.equal(await psql.ended(LIMIT_MS), 0, psql.tail());

  const statusesWith = async (code: string): Promise<number[]> => {
    writeFileSync(join(app.folder, 'busy.mjs'), backend(code));
    const env = { DATABASE_URL: database.url, NETWORKDB_PORTS: app.gossipPorts };
    const child = app.start([process.execPath, 'busy.mjs'], env);
    const untilListed = (count: number): Promise<void> =>
      until(
        () => `${count} instances: ${child.tail()}`,
        () => service.list().length === count,
      );
    await untilListed(1);
    const statuses = await overload(service);
    await child.stop('SIGKILL');
    await untilListed(0);
    return statuses;
  };
  assert.deepEqual(new Set(await statusesWith(recipe)), new Set([200, 503]));
  assert.deepEqual(new Set(await statusesWith(recipe.replace(BOUND, ''))), new Set([0]));
}

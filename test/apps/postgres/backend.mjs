import { once } from 'node:events';
import { createServer } from 'node:http';

import { joinCluster, json } from 'networkdb';
import { registry } from 'networkdb/registry';
import { Pool } from 'pg';

/* A backend whose requests query Postgres. The test appends the manual's health check, which uses the exported names. */

const { DATABASE_URL, HOST } = process.env;
const { db, network } = await joinCluster('shop', { bindAddress: HOST });

export const pool = new Pool({
  connectionString: DATABASE_URL,
  max: 2,
  application_name: 'requests',
});
pool.on('error', () => undefined);

const server = createServer((request, response) => {
  pool
    .query(request.url === '/locked' ? 'select pg_advisory_xact_lock_shared(1)' : 'select 1')
    .then(
      () => response.end(),
      (error) => response.writeHead(500).end(error.message),
    );
});
await once(server.listen(0, HOST), 'listening');

async function stop() {
  await db.stop(() => Promise.all([once(server.close(), 'close'), pool.end()]));
  // pg's timer for idle connections would keep the process for 10 s.
  console.log(
    `timers left: ${process.getActiveResourcesInfo().filter((it) => it === 'Timeout').length}`,
  );
}
process.once('SIGTERM', () => void stop());

export const orders = registry(network, 'orders', json());
export const url = `http://${HOST}:${server.address().port}`;

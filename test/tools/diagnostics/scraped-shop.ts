import { createServer } from 'node:http';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json, NetworkDB } from '../../../src/index.ts';
import { diagnostics } from '../../../src/tools/diagnostics/index.ts';

/*
 * The target of `alerts-in-prometheus.ts`, in a network namespace of its own. It calls its own instance, which a message
 * breaks or mends.
 */

const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
const network = await db.joinNetwork('shop');
await network.ready();
let isHealthy = true;
process.on('message', (health) => (isHealthy = health === true));

const orders = registry(network, 'orders', json());
orders.register('here', { check: () => isHealthy });
registry(network, 'canary', json(), { optional: true }).list();
const work = (): void => {
  if (!isHealthy) throw new Error('the database is down');
};
setInterval(() => void orders.run(work).catch(() => undefined), 100);
createServer(diagnostics(db)).listen(9100);

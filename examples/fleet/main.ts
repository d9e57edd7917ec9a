import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';

import { NetworkDB } from 'networkdb';

import type { Machine } from './fleet.ts';
import { openFleet } from './fleet.ts';

/* An edge, an admin and some hosts in one process. A real process is one of them, and calls `joinCluster()`. */

const keys = [randomBytes(32)];

async function start(seeds: string[]) {
  const db = await NetworkDB.create({
    bindAddress: '127.0.0.1',
    bindPort: 0,
    encryption: { keys },
  });
  await db.join(seeds);
  const network = await db.joinNetwork('fleet');
  return { db, network, fleet: openFleet(network) };
}

const edge = await start([]);
const seeds = [`127.0.0.1:${edge.db.localMember.port}`];
const lost = edge.fleet.lostMachines().next();
const served = (): string[] => edge.fleet.machinesFor('shop.example.com', 'fra');

async function startHost(...machines: Machine[]): Promise<NetworkDB> {
  const { db, network, fleet } = await start(seeds);
  for (const machine of machines) fleet.report(machine);
  await network.flush();
  return db;
}

const admin = await start(seeds);
admin.fleet.routes.set('shop.example.com', { app: 'web' });
await admin.db.stop();

const m1: Machine = { id: 'm1', app: 'web', region: 'fra', state: 'running' };
const oldHost = await startHost(m1, { ...m1, id: 'm2', state: 'stopped' });
const otherHost = await startHost({ ...m1, id: 'm3' });
assert.deepEqual(served(), ['m1', 'm3']);
console.log('the admin has gone, and its route leads to', served());

const newHost = await startHost(m1, { ...m1, id: 'm2' });
assert.deepEqual(served(), ['m1', 'm2', 'm3']);
await oldHost.stop();
assert.deepEqual(served(), ['m1', 'm2', 'm3']);
console.log('a deploy has replaced a host, and the route leads to', served());

await otherHost.stop();
assert.equal((await lost).value, 'm3');
assert.deepEqual(served(), ['m1', 'm2']);
console.log('m3 has gone with its host, and the route leads to', served());

for (const db of [newHost, edge.db]) await db.close();

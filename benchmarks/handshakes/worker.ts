import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

import type { NetworkDB } from '../../src/index.ts';
import type { Released } from '../../testkit/released.ts';

/* Runs a cluster in this process, and sends its parent the milliseconds of each repeat of one job. */

const HOST = '127.0.0.1';
const NETWORK = 'shop';
/** Lets the traffic of the step before end. */
const REST_MS = 300;

const [build = '', job, members, repeats] = process.argv.slice(2);
const release = (await import(pathToFileURL(build).href)) as Released;
const encryption = { keys: [randomBytes(32)] };

async function start(seed?: NetworkDB): Promise<NetworkDB> {
  const db = await release.NetworkDB.create({ bindAddress: HOST, bindPort: 0, encryption });
  if (seed !== undefined) await db.join([`${HOST}:${seed.localMember.port}`]);
  return db;
}

async function timeStart(seed: NetworkDB): Promise<number> {
  const startedAt = performance.now();
  const db = await start(seed);
  const network = await db.joinNetwork(NETWORK);
  const ms = performance.now() - startedAt;
  if (network.table('hosts', release.utf8()).size !== Number(members))
    throw new Error('the new member lacks entries');
  await db.stop();
  return ms;
}

async function timeRotation(db: NetworkDB): Promise<number> {
  const startedAt = performance.now();
  const { missing } = await db.rotateKey({ key: randomBytes(32), revoke: true });
  if (missing.length > 0) throw new Error('the rotation has missed members');
  return performance.now() - startedAt;
}

const first = await start();
const cluster = [first];
while (cluster.length < Number(members)) cluster.push(await start(first));
for (const db of cluster) {
  await db.waitForMembers(cluster.length);
  if (job === 'start')
    (await db.joinNetwork(NETWORK)).table('hosts', release.utf8()).set(db.name, HOST);
}
const times: number[] = [];
while (times.length < Number(repeats)) {
  await sleep(REST_MS);
  times.push(await (job === 'start' ? timeStart(first) : timeRotation(first)));
}
process.send?.(times);

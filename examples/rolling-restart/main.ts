import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import type { NetworkDBOptions, Table } from 'networkdb';
import { json, NetworkDB } from 'networkdb';

/*
 * Members with fixed names restart one by one, each at a new address, as the pods of a StatefulSet do.
 *
 * Only the restarting member may lose its record or be declared failed. At the end, every member must know
 * all the new addresses and have only the records written after the restarts.
 *
 * All members run in this process, so they come from `NetworkDB.create()`. A service calls `joinCluster()`.
 */

interface Service {
  readonly port: number;
  /** How many times the member has been started. */
  readonly life: number;
}

interface Member {
  readonly db: NetworkDB;
  readonly services: Table<Service>;
}

const COUNT = 5;
const STEP_LIMIT_MS = 30_000;

const { values } = parseArgs({ options: { abrupt: { type: 'boolean', default: false } } });
const key = crypto.getRandomValues(new Uint8Array(32));
const members: Member[] = [];
const losses: string[] = [];
let restarting = '';

/** Starts a member with a fixed name on a free port and joins it to the others. */
async function start(name: string, life: number): Promise<Member> {
  const options: NetworkDBOptions = {
    nodeName: name,
    bindAddress: '127.0.0.1',
    bindPort: 0,
    profile: 'local',
    encryption: { keys: [key] },
  };
  const db = await NetworkDB.create(options);
  await db.join(members.map((other) => `127.0.0.1:${other.db.localMember.port}`));
  db.on('fail', (failed) => {
    if (failed.name !== restarting) losses.push(`${name} declared ${failed.name} failed`);
  });
  const services = (await db.joinNetwork('prod')).table('services', json<Service>());
  services.set(name, { port: db.localMember.port, life });
  void watch(name, services);
  return { db, services };
}

async function watch(name: string, services: Table<Service>): Promise<void> {
  try {
    for await (const change of services.watch()) {
      if (change.kind !== 'delete' || change.owner === restarting) continue;
      losses.push(`${name} lost the record of ${change.owner}`);
    }
  } catch {
    // The member was closed.
  }
}

/** Whether every member has the current address and record of every member, and no stale records. */
function isWhole(lives: ReadonlyMap<string, number>): boolean {
  return members.every(({ db, services }) => {
    const entries = [...services.entries()];
    return (
      db.members().length === COUNT &&
      entries.length === COUNT &&
      entries.every(({ key: name, owner, value }) => {
        const port = db.member(name)?.port;
        return owner === name && value.life === lives.get(name) && value.port === port;
      })
    );
  });
}

/** @returns milliseconds until the condition was true, or null on timeout */
async function until(holds: () => boolean): Promise<number | null> {
  const since = performance.now();
  while (!holds()) {
    if (performance.now() - since > STEP_LIMIT_MS) return null;
    await delay(5);
  }
  return Math.round(performance.now() - since);
}

const lives = new Map<string, number>();
for (let i = 0; i < COUNT; i += 1) {
  lives.set(`api-${i}`, 1);
  members.push(await start(`api-${i}`, 1));
}
let isSound = (await until(() => isWhole(lives))) !== null;
console.log(`${COUNT} members, each with its record: ${isSound ? 'in sync' : 'NOT in sync'}`);

for (let i = 0; i < COUNT && isSound; i += 1) {
  const [old] = members.splice(i, 1) as [Member];
  const { name, port } = old.db.localMember;
  restarting = name;
  if (!values.abrupt) await old.db.leave();
  await old.db.close();
  lives.set(name, 2);
  const fresh = await start(name, 2);
  members.splice(i, 0, fresh);
  const tookMs = await until(() => isWhole(lives));
  const moved = `${name} from port ${port} to ${fresh.db.localMember.port}`;
  console.log(`${moved}: ${tookMs === null ? 'NOT in sync' : `in sync after ${tookMs} ms`}`);
  isSound = tookMs !== null;
  restarting = '';
}

for (const loss of losses) console.error(loss);
isSound = isSound && losses.length === 0;
console.log(isSound ? 'nothing was lost' : 'something was lost');
await Promise.all(members.map(({ db }) => db.close()));
process.exitCode = isSound ? 0 : 1;

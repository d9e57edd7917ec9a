import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';

import type * as Registries from '../../src/add-ons/registry/index.ts';
import type * as Library from '../../src/index.ts';
import type { Resolver } from '../../src/runtime/index.ts';
import { cpuMs } from '../framework/timing.ts';
import { NETWORK, valueOf } from '../framework/workload.ts';
import type { Answer, Order, Place } from './orders.ts';
import { PORT } from './orders.ts';

/* A process with members of this library: `host.js URL`, where the URL is that of a build's folder. */

const SERVICE_NAME = 'members.test';
const POLL_MS = 100;

interface Member {
  readonly db: Library.NetworkDB;
  readonly publish: () => void;
  listed: number;
}

const build = process.argv[2] ?? '';
const { joinCluster, NetworkDB, utf8 } = (await import(`${build}/index.js`)) as typeof Library;
const { registry } = (await import(`${build}/add-ons/registry/index.js`)) as typeof Registries;

const members: Member[] = [];
let removals = 0;
let onChange = (): void => undefined;

function optionsOf({ name, address }: Place): Library.NetworkDBOptions {
  const keys = [new Uint8Array(32).fill(7)];
  return { nodeName: name, bindAddress: address, bindPort: PORT, encryption: { keys } };
}

/** Makes the member a caller and, once it publishes, an instance of the one service. */
function follow(db: Library.NetworkDB, network: Library.Network): Member {
  const service = registry(network, 'api', utf8(), { optional: true });
  const value = Buffer.from(valueOf(Number(db.name.replaceAll('d', '')))).toString();
  const member: Member = { db, publish: () => service.register(value), listed: 0 };
  members.push(member);
  service.subscribe(({ length }) => {
    removals += Math.max(0, member.listed - length);
    member.listed = length;
    onChange();
  });
  return member;
}

async function add(places: readonly Place[], seed: string): Promise<void> {
  for (const place of places) {
    const db = await NetworkDB.create(optionsOf(place));
    if (place.address !== seed) await db.join([seed]);
    follow(db, await db.joinNetwork(NETWORK));
  }
}

/** The seed is a name that lists every member and this one, as a headless Service of Kubernetes does. */
async function start(place: Place, running: readonly string[]): Promise<void> {
  const resolver: Resolver = {
    lookup: (_name, done) => void setImmediate(done, null, [...running, place.address]),
  };
  const options = { ...optionsOf(place), seeds: [SERVICE_NAME], runtime: { resolver } };
  const { db, network } = await joinCluster(NETWORK, options);
  follow(db, network).publish();
}

function untilListed(count: number): Promise<void> {
  return new Promise((resolve) => {
    onChange = () => {
      if (members.every(({ listed }) => listed === count)) resolve();
    };
    onChange();
  });
}

async function obey(order: Order): Promise<void> {
  if (order.do === 'add') await add(order.places, order.seed);
  else if (order.do === 'start') await start(order.place, order.running);
  else if (order.do === 'list') await untilListed(order.count);
  else if (order.do === 'publish') for (const member of members) member.publish();
  else if (order.do === 'stop') await Promise.all(members.map(({ db }) => db.stop()));
  else if (order.do === 'meet')
    while (members.some(({ db }) => db.peers(NETWORK).length < order.count)) await delay(POLL_MS);
}

for await (const line of createInterface({ input: process.stdin })) {
  await obey(JSON.parse(line) as Order);
  console.log(JSON.stringify({ cpuMs: cpuMs(), removals } satisfies Answer));
}
process.exit();

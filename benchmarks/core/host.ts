import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';

import type * as Registries from '../../src/add-ons/registry/index.ts';
import type * as Library from '../../src/index.ts';
import type { Resolver } from '../../src/runtime/index.ts';
import { cpuMs } from '../framework/timing.ts';
import { keyOf, NETWORK, TABLE, valueOf } from '../framework/workload.ts';
import type { Answer, Order, Place } from './orders.ts';
import { LARGE_NETWORK, PORT, WRITTEN } from './orders.ts';

/* A process with members of this library: `host.ts URL`, where the URL is that of a build's folder. */

const SERVICE_NAME = 'members.test';
const POLL_MS = 100;

interface Member {
  readonly db: Library.NetworkDB;
  readonly written: Library.Table<Uint8Array>;
  readonly publish: () => void;
  listed: number;
}

const load = (path: string): Promise<unknown> => import(`${process.argv[2]}/${path}`);
const { joinCluster, NetworkDB, utf8 } = (await load('index.js')) as typeof Library;
const { registry } = (await load('add-ons/registry/index.js')) as typeof Registries;

const members: Member[] = [];
const lags = new Map<number, number>();
/** The member of `enter`. */
let guest: Library.NetworkDB | undefined;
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
  const written = network.table(WRITTEN.table);
  const member: Member = { db, written, publish: () => service.register(value), listed: 0 };
  members.push(member);
  void noteLags(written);
  service.subscribe(({ length }) => {
    removals += Math.max(0, member.listed - length);
    member.listed = length;
    onChange();
  });
  return member;
}

const timeOf = (value: Uint8Array): number =>
  Number(Buffer.from(value.buffer, value.byteOffset, WRITTEN.digits).toString('latin1'));

const sumOf = ({ written }: Member): number =>
  [...written.values()].reduce((sum, value) => sum + timeOf(value), 0);

async function noteLags(table: Library.Table<Uint8Array>): Promise<void> {
  for await (const event of table.watch()) {
    if (event.kind !== 'create' && event.kind !== 'update') continue;
    const time = timeOf(event.value);
    lags.set(time, Date.now() - time);
  }
}

async function write(count: number, perSecond: number): Promise<number> {
  const startedAt = performance.now();
  const times = new Map<Member, number>();
  for (let at = 0; at < count; at += 1) {
    const [writer, time] = [members[at % members.length]!, Date.now()];
    const value = valueOf(time % 1_000_000);
    value.set(Buffer.from(`${time}`));
    writer.written.set(writer.db.name, value);
    times.set(writer, time);
    await delay(Math.max(0, startedAt + ((at + 1) * 1_000) / perSecond - performance.now()));
  }
  return [...times.values()].reduce((sum, time) => sum + time, 0);
}

async function largeTable(): Promise<Library.Table<Uint8Array>> {
  return (await guest!.joinNetwork(LARGE_NETWORK)).table(TABLE);
}

async function until(holds: () => boolean, pollMs = POLL_MS): Promise<void> {
  while (!holds()) await delay(pollMs);
}

async function add(places: readonly Place[], seed: string): Promise<void> {
  for (const place of places) {
    const db = await NetworkDB.create(optionsOf(place));
    if (place.address !== seed) await db.join([seed]);
    follow(db, await db.joinNetwork(NETWORK));
  }
}

async function publish(spreadMs: number): Promise<void> {
  for (const [at, member] of members.entries()) {
    if (at > 0) await delay(spreadMs / members.length);
    member.publish();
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

async function enter(place: Place, seed: string): Promise<void> {
  guest = await NetworkDB.create(optionsOf(place));
  await guest.join([seed]);
}

async function fill(count: number): Promise<void> {
  const table = await largeTable();
  for (let at = 0; at < count; at += 1) table.set(keyOf(at), valueOf(at));
}

async function fetchTable(count: number): Promise<void> {
  const table = await largeTable();
  await until(() => table.size === count, 1);
}

async function obey(order: Order): Promise<Partial<Answer>> {
  if (order.do === 'add') await add(order.places, order.seed);
  else if (order.do === 'meet')
    await until(() => members.every(({ db }) => db.peers(NETWORK).length >= order.count));
  else if (order.do === 'publish') await publish(order.spreadMs);
  else if (order.do === 'start') await start(order.place, order.running);
  else if (order.do === 'list') await untilListed(order.count);
  else if (order.do === 'stop')
    await Promise.all([guest?.stop(), ...members.map(({ db }) => db.stop())]);
  else if (order.do === 'enter') await enter(order.place, order.seed);
  else if (order.do === 'fill') await fill(order.count);
  else if (order.do === 'fetch') await fetchTable(order.count);
  else if (order.do === 'write') return { sum: await write(order.count, order.perSecond) };
  else if (order.do === 'hold') {
    await until(() => members.every((member) => sumOf(member) === order.sum));
    return { lags: Object.fromEntries(lags) };
  }
  return {};
}

for await (const line of createInterface({ input: process.stdin })) {
  const result = await obey(JSON.parse(line) as Order);
  console.log(JSON.stringify({ ...result, cpuMs: cpuMs(), removals } satisfies Answer));
}
process.exit();

import assert from 'node:assert/strict';

import type { Server } from 'socket.io';

import { SeededRandom } from '../../../src/runtime/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import type * as Adapter from '../../../src/drivers/socket.io/index.ts';
import { createAdapter } from '../../../src/drivers/socket.io/index.ts';
import { programOf } from '../../../testkit/released-program.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { seedsUpTo, slow, smallOr } from '../../support/slow.ts';
import { Client, serverOf } from './in-memory.ts';

/*
 * A seeded script of socket.io calls runs against one server with the built-in adapter, and against three servers
 * with ours. In each step one server makes several calls in the same turn. Every client must get the same events in
 * the same order, and every request the same answers.
 */

const SERVERS = 3;
const ROOMS = ['red', 'green', 'blue', 'twenty-characters-id'];
const NAMESPACES = ['/', '/', '/admin'];

interface Seat {
  readonly home: number;
  readonly nsp: string;
  readonly client: Client;
}

/** @param servers - by number; the built-in adapter has one server in all places @returns all that was seen */
async function play(
  world: World,
  servers: readonly Server[],
  seed: number,
  isReleased: (server: number) => boolean,
): Promise<unknown[]> {
  const random = new SeededRandom(seed);
  const below = (limit: number): number => random.uint32() % limit;
  const pick = <T>(list: readonly T[]): T => list[below(list.length)]!;
  const seats: Seat[] = [];
  const answers: Promise<unknown[]>[] = [];
  const connect = async (): Promise<void> => {
    const [home, nsp] = [below(SERVERS), pick(NAMESPACES)];
    const client = await Client.connect(world, servers[home]!, `c${seats.length}`, { nsp });
    seats.push({ home, nsp, client });
  };
  const rooms = (most: number): string[] =>
    Array.from({ length: below(most + 1) }, () =>
      below(4) === 0 ? pick(seats).client.socket.id : pick(ROOMS),
    );
  /** @returns false if the step must end, because clients have yet to answer */
  const call = (home: number, event: string): boolean => {
    const chosen = servers[home]!.of(pick(NAMESPACES)).to(rooms(2)).except(rooms(1));
    const own = seats.filter((seat) => seat.home === home && seat.client.socket.connected);
    const socket = own[below(own.length + 1)]?.client.socket;
    const payload = { list: [event], bytes: below(3) === 0 ? Buffer.from(event) : undefined };
    const kind = below(40);
    if (kind < 10) chosen.emit(event, payload, new Date(0));
    else if (kind < 13) socket?.to(rooms(2)).emit(event, payload);
    else if (kind < 15) socket?.emit(event, payload);
    else if (kind < 20) void socket?.join(rooms(2));
    else if (kind < 22) void socket?.leave(pick(ROOMS));
    else if (kind < 27) chosen.socketsJoin(rooms(2));
    else if (kind < 30) chosen.socketsLeave(rooms(2));
    else if (kind < 31) socket?.disconnect();
    else if (kind < 32) chosen.in(pick(ROOMS)).except(pick(ROOMS)).disconnectSockets();
    else if (kind < 33 && !isReleased(home)) assert.throws(() => chosen.emit(event, 1n), TypeError);
    else if (kind < 37) {
      const found = chosen.fetchSockets();
      answers.push(found.then((all) => all.map(({ data }) => (data as { name: string }).name)));
    } else answers.push(chosen.timeout(60_000).emitWithAck(event, payload) as Promise<unknown[]>);
    if (!isReleased(home)) payload.list.length = 0;
    return kind < 37;
  };

  for (const io of servers) io.of('/admin');
  for (let count = 0; count < 8; count += 1) await connect();
  await world.sleep(1_000);
  for (let step = 0; step < 60; step += 1) {
    if (below(6) === 0) await connect();
    const home = below(SERVERS);
    // A server of 0.2 serves its own clients a microtask late, so it makes one call per step, with a good value.
    let left = isReleased(home) ? 1 : 1 + below(5);
    while (left > 0 && call(home, `event ${step}.${left}`)) left -= 1;
    await world.sleep(100);
  }
  const sorted = (await Promise.all(answers)).map((values) => values.toSorted());
  const seen = seats.map(({ client }) => [...client.got]);
  assert.ok(seen.flat().length > 10 && sorted.length > 0, 'the script did too little');
  for (const io of new Set(servers)) await io.close();
  return [...seen, sorted];
}

async function compare(
  seed: number,
  start: (world: World, at: number) => Promise<Server>,
  isReleased: (server: number) => boolean = () => false,
): Promise<void> {
  await simulate({ seed, nodes: 0 }, async (world) => {
    const expected = await play(world, Array<Server>(SERVERS).fill(serverOf()), seed, isReleased);
    const servers: Server[] = [];
    for (let at = 0; at < SERVERS; at += 1) servers.push(await start(world, at));
    assert.deepEqual(await play(world, servers, seed, isReleased), expected, `seed ${seed}`);
  });
}

async function ours(world: World, options: Adapter.SocketIoAdapterOptions = {}): Promise<Server> {
  const { db } = await world.spawn({ join: world.nodes });
  return serverOf({ adapter: createAdapter(await db.joinNetwork('chat'), options) });
}

/** By seed: no server routes to watchers, all do, or some. */
function routed(seed: number, at: number): Adapter.SocketIoAdapterOptions {
  return { route: [false, true, at > 0][seed % 3] === true ? 'watchers' : 'all' };
}

slow('three servers behave like one with the built-in adapter', async () => {
  for (const seed of [1, 2, 3]) await compare(seed, (world, at) => ours(world, routed(seed, at)));
});

slow('they do so for many scripts', async () => {
  for (let seed = 10; seed < smallOr(16, 40); seed += 1)
    await compare(seed, (world, at) => ours(world, routed(seed, at)));
});

slow(
  'they do so when one of them is a server of the last release',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    const released = await loadRelease<typeof Adapter>(LAST_RELEASE, 'drivers/socket.io/index.js');
    const start = async (world: World, at: number): Promise<Server> => {
      if (at !== 1) return ours(world, { route: at === 0 ? 'all' : 'watchers' });
      world.createDb = create;
      const { db } = await world.spawn({ join: world.nodes });
      world.createDb = undefined;
      return serverOf({ adapter: released.createAdapter(await db.joinNetwork('chat')) });
    };
    for (const seed of seedsUpTo(10)) await compare(seed, start, (at) => at === 1);
  },
);

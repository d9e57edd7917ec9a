import { inspect, promisify } from 'node:util';

import type { SessionData } from 'express-session';

import type {
  SessionStore,
  SessionStoreOptions,
} from '../../../src/drivers/express-session/index.ts';
import { sessionStore } from '../../../src/drivers/express-session/index.ts';
import type { Network, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';

export const DAY_MS = 86_400_000;

export function data(user: string, maxAge: number = 600_000): SessionData {
  return { cookie: { maxAge, originalMaxAge: maxAge }, user } as unknown as SessionData;
}

/** A session as `@fastify/session` saves it after a `regenerate()`. */
export function generation(name: string, user: string, maxAge?: number): SessionData {
  return { ...data(user, maxAge), __fastifySessionMetadata: { generation: name } } as SessionData;
}

export function withPromises(store: SessionStore) {
  const get = promisify(store.get.bind(store));
  return {
    user: async (id: string) => ((await get(id)) as { user: string } | null)?.user,
    /** What express-session puts into a request. */
    load: async (id: string) => store.createSession({} as never, (await get(id))!),
    set: promisify(store.set.bind(store)),
    // Looked up late, because the stores of 0.4 lack it.
    compareAndSet: (id: string, generation: string, session: SessionData) =>
      promisify(store.compareAndSet.bind(store))(id, generation, session),
    touch: promisify(store.touch.bind(store)),
    destroy: promisify(store.destroy.bind(store)),
    all: promisify(store.all.bind(store)),
    length: promisify(store.length.bind(store)),
    clear: promisify(store.clear.bind(store)),
  };
}

export type Store = ReturnType<typeof withPromises>;

export function promised(network: Network, options?: SessionStoreOptions): Store {
  return withPromises(sessionStore(network, options));
}

export async function storesOf(world: World): Promise<[Store, Store, Store]> {
  const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('web')));
  await world.sleep(1_000);
  return networks.map((network) => promised(network)) as [Store, Store, Store];
}

export function tableOf(world: World, node: string, name: string): Table<string> {
  const network = world.node(node).db.network('web')!;
  return network.table(name, utf8(), { lifetime: 'network', ttlMs: DAY_MS });
}

export function warningsOf(world: World): string[] {
  const warnings: string[] = [];
  for (const { db } of world.nodes) db.on('warning', (warning) => warnings.push(inspect(warning)));
  return warnings;
}

/** Each member still has room when it writes. Together they pass a `maxBytes` of 5,000. */
export async function fillBytes(world: World): Promise<void> {
  for (const { db, name } of world.nodes)
    db.network('web')!.table('filler', utf8()).set(name, 'x'.repeat(3_000));
  await world.sleep(8_000);
}

export function usersAt(stores: readonly Store[], id: string): Promise<(string | undefined)[]> {
  return Promise.all(stores.map((store) => store.user(id)));
}

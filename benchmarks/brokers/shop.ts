import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';

import session from 'express-session';

import type { Payload } from './clients/client.ts';
import { HOST } from './clients/client.ts';

/* One replica of an HTTP service. Each request reads its session and three settings, and a POST changes the session. */

const LIFE_MS = 86_400_000;
const SAVES_AT_ONCE = 50;
const SETTINGS = ['key-1', 'key-2', 'key-3'];
const USER = { id: 48_213, email: 'visitor@example.com', roles: ['customer'], locale: 'en-GB' };

interface Visit {
  user?: typeof USER;
  items?: number;
}

/** It answers with the number of the session's POSTs, and those of the settings. @returns its port */
export async function startShop(
  store: session.Store,
  settings: { get(key: string): Payload | undefined },
): Promise<number> {
  const withSession = session({
    store,
    secret: 'benchmark',
    resave: false,
    saveUninitialized: false,
    cookie: { maxAge: LIFE_MS },
  });
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    withSession(request as never, response as never, (error?: unknown) => {
      if (error !== undefined) throw new Error('the session store failed', { cause: error });
      const visit = (request as unknown as { session: Visit }).session;
      if (request.method === 'POST') {
        visit.user ??= USER;
        visit.items = (visit.items ?? 0) + 1;
      }
      response.end([visit.items, ...SETTINGS.map((key) => settings.get(key)?.n)].join());
    });
  }).listen(0, HOST);
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** How long ago a session is to seem written. */
export interface SessionAge {
  readonly id: string;
  readonly ageMs: number;
}

/** Saves sessions again, with the deadlines that they would have at these ages. */
export async function ageSessions(
  store: session.Store,
  ages: readonly SessionAge[],
): Promise<void> {
  const [get, set] = [promisify(store.get.bind(store)), promisify(store.set.bind(store))];
  const save = async ({ id, ageMs }: SessionAge): Promise<void> => {
    const data = await get(id);
    if (!data) throw new Error('a session is missing');
    const expires = new Date(Date.now() + LIFE_MS - ageMs);
    await set(id, { ...data, cookie: Object.assign({}, data.cookie, { expires }) });
  };
  for (let at = 0; at < ages.length; at += SAVES_AT_ONCE)
    await Promise.all(ages.slice(at, at + SAVES_AT_ONCE).map(save));
}

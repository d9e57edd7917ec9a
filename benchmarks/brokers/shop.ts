import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import session from 'express-session';

import type { Payload } from './clients/client.ts';
import { HOST } from './clients/client.ts';

/* One replica of an HTTP service. Each request reads its session and three settings, and a POST changes the session. */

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
    cookie: { maxAge: 86_400_000 },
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

import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import session from 'express-session';

import { sessionStore } from '../../src/drivers/express-session/index.ts';
import { NetworkDB } from '../../src/index.ts';

/* One replica of a site with logins: replica.js networkdb SEED_PORTS | connect-redis PORT PACKAGES */

interface Backend {
  readonly store: session.Store;
  readonly gossipPort: number;
  readonly stop: () => Promise<unknown>;
}

interface Redis {
  connect(): Promise<unknown>;
  quit(): Promise<unknown>;
}

type Visit = session.Session & { role?: string; seen?: number };

const [side, ports = '', packages = ''] = process.argv.slice(2);
const HOST = '127.0.0.1';
/** A second request takes this long, so that it ends after the change beside it. */
const SLOW_MS = 30;

async function ours(): Promise<Backend> {
  const encryption = { keys: ['ab'.repeat(32)] };
  const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0, encryption });
  await db.join(ports === '' ? [] : ports.split(',').map((port) => `${HOST}:${port}`));
  const store = sessionStore(await db.joinNetwork('site'));
  return {
    store,
    gossipPort: db.localMember.port,
    stop: () => db.leave().finally(() => db.close()),
  };
}

async function theirs(): Promise<Backend> {
  const require = createRequire(join(packages, 'index.js'));
  const { createClient } = require('redis') as { createClient: (options: object) => Redis };
  const { RedisStore } = require('connect-redis') as {
    RedisStore: new (options: object) => session.Store;
  };
  const client = createClient({ socket: { host: HOST, port: Number(ports) } });
  await client.connect();
  return { store: new RedisStore({ client }), gossipPort: 0, stop: () => client.quit() };
}

const { store, gossipPort, stop } = await (side === 'networkdb' ? ours() : theirs());
const sessions = session({
  store,
  secret: 'benchmark',
  resave: false,
  saveUninitialized: false,
  // So short that our store leaves out no touch that comes 200 ms after the last.
  cookie: { maxAge: 20_000 },
});

const server = createServer((request, response) => {
  const visit = (): Visit => (request as unknown as { session: Visit }).session;
  const answer = (): void => void response.end(visit().role ?? 'nobody');
  const become = (role: string): void => {
    visit().role = role;
    answer();
  };
  sessions(request as never, response as never, (error?: unknown) => {
    if (error !== undefined) response.writeHead(500).end();
    else if (request.url === '/login') visit().regenerate(() => become('user'));
    else if (request.url === '/logout') visit().destroy(() => response.end('nobody'));
    else if (request.url === '/' || visit().role === undefined) answer();
    else if (request.url === '/change') become('admin');
    else {
      if (request.url === '/slow-save') visit().seen = Date.now();
      setTimeout(answer, SLOW_MS);
    }
  });
}).listen(0, HOST);
await once(server, 'listening');
process.send?.({ port: (server.address() as AddressInfo).port, gossipPort });

await once(process, 'SIGTERM');
await once(server.close(), 'close');
await stop();
process.disconnect();

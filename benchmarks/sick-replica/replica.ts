import { once } from 'node:events';
import type { RequestListener, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';

import session from 'express-session';

import { loadBackend } from './backends.ts';
import type { Order, Setup, Told } from './messages.ts';

/* One replica of an express service. Each request passes a rate limit and loads its session. */

type Visit = session.Session & { saved?: string };

interface Request {
  readonly params: { readonly action: keyof typeof actions; readonly value: string };
  readonly session: Visit;
}

interface Express extends RequestListener {
  use(...middleware: unknown[]): void;
  get(path: string, handle: (request: Request, response: ServerResponse) => Promise<void>): void;
}

const setup = JSON.parse(process.argv[2]!) as Setup;
const require = createRequire(join(setup.packages, 'index.js'));
const app = (require('express') as () => Express)();
const { rateLimit } = require('express-rate-limit') as { rateLimit: (options: object) => unknown };
const connect = await loadBackend(setup);
const tell = (told: Told): void => void process.send?.(told);

process.on('disconnect', () => process.exit());
tell('loaded');
await once(process, 'message');
const backend = await connect();

const actions = {
  session: (_: string, visit: Visit) => Promise.resolve(visit.saved),
  save: (value: string, visit: Visit) => {
    visit.saved = value;
    return promisify(visit.save.bind(visit))();
  },
  // The session ends without a logout, so no replica has a trace of it.
  expire: (value: string, visit: Visit) => {
    visit.cookie.maxAge = 500;
    return Promise.resolve((visit.saved = value));
  },
  setting: (key: string) => backend.readSetting(key),
  flush: (key: string) => backend.writeSetting(key, key),
  publish: (text: string) => backend.publish(text),
  call: (job: string) => backend.call(job),
};

app.use(
  rateLimit({ store: backend.hits, limit: 1e9, keyGenerator: () => 'everybody' }),
  session({
    store: backend.sessions,
    secret: 'benchmark',
    resave: false,
    saveUninitialized: false,
    cookie: { maxAge: 86_400_000 },
  }),
);
app.get('/:action/:value', async ({ params, session: visit }, response) => {
  try {
    const result: unknown = await actions[params.action](params.value, visit);
    response.end(typeof result === 'string' ? result : '');
  } catch (error) {
    response.writeHead(503).end((error as { code?: string }).code ?? String(error));
  }
});

if (setup.blockMs > 0) {
  const never = new Int32Array(new SharedArrayBuffer(4));
  setInterval(() => Atomics.wait(never, 0, 0, setup.blockMs), 1_000);
}

process.on('message', (order: Order) => {
  if (order === 'exit') process.exit();
  // A rotation fails if a member does not answer. The next one tries again.
  void Promise.allSettled([backend.rotateKey()]).then(() => tell('rotated'));
});

const server = createServer({ keepAliveTimeout: 0 }, app);
await once(server.listen({ path: setup.socketPath, backlog: 4_096 }), 'listening');
tell('serving');

await once(process, 'SIGTERM');
setInterval(() => server.closeIdleConnections(), 100);
await backend.stop(() => once(server.close(), 'close'));
process.exit();

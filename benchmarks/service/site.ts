import { once } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

import session from 'express-session';

import type { WebBackend } from './backends.ts';
import type { Setup } from './messages.ts';
import { SECRET, SESSION_MS } from './stored-sessions.ts';

/* The express application of a web replica. Each request passes a rate limit and loads its session. */

interface Request extends IncomingMessage {
  readonly params: { readonly value: string };
  readonly session: session.Session & { user?: string; saved?: string };
}

interface Response extends ServerResponse {
  redirect(path: string): void;
}

interface Express extends RequestListener {
  use(...middleware: unknown[]): void;
  get(path: string, handle: (request: Request, response: Response) => unknown): void;
}

/** Handles `/NAME/VALUE`. If it gives a string, that is the body of the answer. */
type Action = (value: string, request: Request) => unknown;

/** Begins to serve. @returns the function that waits for the running requests, and closes the server */
type Serve = (backend: WebBackend) => Promise<() => Promise<unknown>>;

const RENDER_MS = 10;
/** A slow request takes this long, so that it ends after a form that was sent with it. */
const SLOW_MS = 30;
/** Requests a minute. A visit makes about half as many, so a refusal means that the limiter has miscounted. */
const VISITOR_LIMIT = 100;
const NEVER_WOKEN = new Int32Array(new SharedArrayBuffer(4));

/** Each of these redirects to `/page`. */
const FORMS: Record<string, Action> = {
  login: async (user, request) => {
    await promisify(request.session.regenerate.bind(request.session))();
    request.session.user = user;
    await save(request);
  },
  // As with a flash message, express-session sends the headers while it still saves.
  form: (value, request) => (request.session.saved = value),
  logout: (_, request) => promisify(request.session.destroy.bind(request.session))(),
};

/** Blocks the event loop. It uses no processor time, which would hide the differences between the sides. */
export function block(ms: number): void {
  Atomics.wait(NEVER_WOKEN, 0, 0, ms);
}

/** Loads express and its middleware. */
export function loadSite({ packages, socketPath }: Setup): Serve {
  const require = createRequire(join(packages, 'index.js'));
  const app = (require('express') as () => Express)();
  const { rateLimit } = require('express-rate-limit') as {
    rateLimit: (options: object) => unknown;
  };
  return async (backend) => {
    app.use(
      rateLimit({
        store: backend.hits,
        limit: ({ headers }: Request) => ('visitor' in headers ? VISITOR_LIMIT : 1e9),
        keyGenerator: ({ headers }: Request) => headers['visitor'] ?? 'everybody',
      }),
      session({
        store: backend.sessions,
        secret: SECRET,
        resave: false,
        saveUninitialized: false,
        cookie: { maxAge: SESSION_MS },
      }),
    );
    app.get('/page', ({ session: { user, saved } }, response) => {
      block(RENDER_MS);
      response.end(JSON.stringify({ user, saved }));
    });
    route(app, FORMS, (response) => response.redirect('/page'));
    route(app, actionsOn(backend), (response, body) => response.end(body));
    const endStreams = await routeStreams(app, backend);
    const server = createServer({ keepAliveTimeout: 0 }, app);
    await once(server.listen({ path: socketPath, backlog: 4_096 }), 'listening');
    return () => {
      setInterval(() => {
        endStreams();
        server.closeIdleConnections();
      }, 20);
      return once(server.close(), 'close');
    };
  };
}

function actionsOn(backend: WebBackend): Record<string, Action> {
  return {
    user: (_, request) => request.session.user,
    session: (_, request) => request.session.saved,
    save: (value, request) => {
      request.session.saved = value;
      return save(request);
    },
    // The session ends without a logout, so no replica has a trace of it.
    expire: (value, request) => {
      request.session.cookie.maxAge = 500;
      return (request.session.saved = value);
    },
    'slow-read': () => delay(SLOW_MS),
    'slow-save': (value, request) => {
      if (request.session.user !== undefined) request.session.saved = value;
      return delay(SLOW_MS);
    },
    setting: (key) => backend.readSetting(key),
    flush: (pair) => {
      const [key = '', value = key] = pair.split('=');
      return backend.writeSetting(key, value);
    },
    publish: (text) => backend.publish(text),
    call: (job) => backend.call(job),
  };
}

function save(request: Request): Promise<unknown> {
  return promisify(request.session.save.bind(request.session))();
}

function route(
  app: Express,
  actions: Record<string, Action>,
  answer: (response: Response, body: string) => void,
): void {
  for (const [name, action] of Object.entries(actions)) {
    app.get(`/${name}/:value`, async (request, response) => {
      try {
        const result = await action(request.params.value, request);
        answer(response, typeof result === 'string' ? result : '');
      } catch (error) {
        response.writeHead(503).end((error as { code?: string }).code ?? String(error));
      }
    });
  }
}

/** `/events/USER` streams the messages that begin with `USER:`. @returns the function that ends all streams */
async function routeStreams(app: Express, backend: WebBackend): Promise<() => void> {
  const streams = new Map<string, Response>();
  await backend.subscribe((text) => streams.get(text.split(':')[0]!)?.write(`data: ${text}\n\n`));
  app.get('/events/:value', ({ params: { value: user } }, response) => {
    streams.set(user, response);
    response.on('close', () => streams.delete(user));
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
  });
  return () => {
    for (const stream of streams.values()) stream.end();
    streams.clear();
  };
}

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';

import { NetworkDB } from '../../../src/index.ts';

/*
 * The same requests go through @fastify/rate-limit with its built-in store and with that of examples/fastify. Run it in
 * an installed copy of that example.
 */

interface App {
  register(plugin: unknown, options?: object): PromiseLike<unknown>;
  get(url: string, options: object, handler: (request: object) => unknown): void;
  createRateLimit(options: object): (request: object, options?: object) => Promise<Count>;
  inject(url: string): Promise<{ statusCode: number; body: string }>;
  close(): Promise<void>;
}

interface Count {
  readonly remaining: number;
  readonly isExceeded: boolean;
  readonly ttl: number;
}

/** Registers the plugin with the store under test. */
type Limit = (app: App, options: object, nameSpace?: string) => PromiseLike<unknown>;

const require = createRequire(join(process.cwd(), 'main.js'));
const fastify = require('fastify') as () => App;
const plugin: unknown = require('@fastify/rate-limit');
const { rateLimitStore } = (await import(pathToFileURL('rate-limit-store.mjs').href)) as {
  rateLimitStore: (network: unknown, options: object) => unknown;
};

/** So long that no window ends during a test. */
const timeWindow = 2 ** 40;
const ok = (): string => 'ok';

function compare(
  name: string,
  urls: string[],
  setUp: (app: App, limit: Limit) => Promise<void>,
): void {
  test(name, async () => {
    await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
    const network = await db.joinNetwork('web');
    const play = async (isOurs: boolean): Promise<string[]> => {
      const app = fastify();
      await setUp(app, (scope, options, nameSpace) => {
        const store = isOurs ? rateLimitStore(network, { nameSpace }) : undefined;
        return scope.register(plugin, { timeWindow, store, ...options });
      });
      const answers: string[] = [];
      for (const url of urls) {
        const { statusCode, body } = await app.inject(url);
        answers.push(statusCode === 200 ? body : String(statusCode));
      }
      await app.close();
      return answers;
    };
    const expected = await play(false);
    assert.match(expected.join(), /429|exceeded/);
    assert.doesNotMatch(expected.join(), /404|500/);
    assert.deepEqual(await play(true), expected);
  });
}

for (const isNamed of [false, true]) {
  compare(
    `two registrations count apart, ${isNamed ? 'with' : 'without'} a name for the store`,
    ['/api', '/api', '/api', '/login', '/login', '/login'],
    async (app, limit) => {
      for (const [url, max] of Object.entries({ '/api': 100, '/login': 2 })) {
        await app.register(async (scope: App) => {
          await limit(scope, { max, nameSpace: url }, isNamed ? url : undefined);
          scope.get(url, {}, ok);
        });
      }
    },
  );
}

compare(
  'a function as max may return text, or nothing',
  ['/text', '/text', '/text', '/none', '/none'],
  async (app, limit) => {
    await limit(app, { global: false });
    app.get('/text', { config: { rateLimit: { max: () => '2' } } }, ok);
    app.get('/none', { config: { rateLimit: { max: () => undefined } } }, ok);
  },
);

compare(
  'the refund of a refused request frees no place',
  Array<string>(8).fill('/login'),
  async (app, limit) => {
    await limit(app, { global: false });
    const guesses = app.createRateLimit({ max: 3 });
    app.get('/login', {}, async (request) => {
      if (!(await guesses(request, {})).isExceeded) return 'wrong password';
      await guesses(request, { refund: true });
      return 'exceeded';
    });
  },
);

const LONG = ['a', 'b'].map((end) => `/${'x'.repeat(300)}${end}`);

compare('routes with very long URLs count apart', [...LONG, ...LONG], async (app, limit) => {
  await limit(app, { global: false });
  for (const url of LONG) app.get(url, { config: { rateLimit: { max: 1 } } }, ok);
});

compare(
  'limits from createRateLimit() count apart, and can be read and refunded',
  ['read', 'refund', 'hit', 'other', 'read', 'read', 'hit', 'read', 'refund', 'hit', 'hit'].map(
    (act) => `/${act}`,
  ),
  async (app, limit) => {
    await limit(app, { max: 100 });
    const [one, other] = [app.createRateLimit({ max: 2 }), app.createRateLimit({ max: 2 })];
    const acts = { hit: {}, other: {}, read: { increment: false }, refund: { refund: true } };
    for (const [act, options] of Object.entries(acts)) {
      app.get(`/${act}`, {}, async (request) => {
        const { remaining, isExceeded, ttl } = await (act === 'other' ? other : one)(
          request,
          options,
        );
        return `${remaining} left, ${isExceeded ? 'exceeded' : 'within'}, ${ttl > 0 ? 'running' : 'idle'}`;
      });
    }
  },
);

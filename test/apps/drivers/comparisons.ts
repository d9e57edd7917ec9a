import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../app.ts';
import type { Replica, Trio } from './replica.ts';

/* The script that runs once on Redis and once on networkdb. docs/start/frameworks.md lists the differences for users. */

export interface Comparison {
  readonly name: string;
  /** The framework's earlier major version lacks the feature. */
  readonly needsLatest?: true;
  readonly play: (trio: Trio) => Promise<unknown>;
  /** What networkdb answers. Redis must answer the same, unless a difference is listed. */
  readonly answer: unknown;
  readonly difference?: { readonly onRedis: unknown; readonly reason: string };
}

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const each = <T>(trio: Trio, act: (replica: Replica) => Promise<T>): Promise<T[]> =>
  Promise.all(Object.values(trio).map(act));
const thrice = <T>(value: T): T[] => [value, value, value];

async function inTurn<T, Result>(items: readonly T[], act: (item: T) => Promise<Result>) {
  const results: Result[] = [];
  for (const item of items) results.push(await act(item));
  return results;
}

const VALUES = [0, '', false, 'ü\u{1f600}', [1, null], { at: new Date(0), gone: undefined }];
const AS_JSON = [0, '', false, 'ü\u{1f600}', [1, null], { at: '1970-01-01T00:00:00.000Z' }];
const INTERNAL_ERROR = { error: { status: 'error', message: 'Internal server error' } };
const LARGE = 'x'.repeat(2_000_000);

const MICROSERVICES: Comparison[] = [
  {
    name: 'a request gets its answer as JSON, from another process and from its own',
    play: ({ a }) =>
      inTurn(['b.echo', 'a.echo'], async (pattern) =>
        (await inTurn(VALUES, (value) => a.do<unknown[]>('nest.send', pattern, value))).flat(),
      ),
    answer: [AS_JSON, AS_JSON],
  },
  {
    name: 'an answer may be large or empty, and a pattern may be an object',
    play: async ({ a }) => [
      (await a.do<string[]>('nest.send', 'b.echo', LARGE))[0] === LARGE,
      await a.do('nest.send', 'b.nothing', 1),
      await a.do('nest.send', { cmd: 'channel/ü', role: 'c' }, 1),
    ],
    answer: [true, [], ['{"cmd":"channel/ü","role":"c"}']],
  },
  {
    name: 'streams that overlap each arrive whole and in order',
    play: ({ a }) =>
      Promise.all([0, 1, 60, 40].map((count) => a.do('nest.send', 'b.count', count))),
    answer: [0, 1, 60, 40].map(numbers),
  },
  {
    name: 'errors reach the caller, also in the middle of a stream, and hide what Nest hides',
    play: ({ a }) =>
      inTurn(['b.refuse', 'b.break', 'b.crash'], (name) => a.do('nest.send', name, 1)),
    answer: [
      [{ error: { status: 'error', message: 'out of stock' } }],
      [1, 2, { error: { code: 'BROKEN' } }],
      [INTERNAL_ERROR],
    ],
  },
  {
    name: 'an answer that cannot be encoded is an internal error',
    play: ({ a }) => a.do('nest.send', 'b.bigint', true),
    answer: [INTERNAL_ERROR],
  },
  {
    name: 'a stream ends at an answer that cannot be encoded',
    play: ({ a }) => a.do('nest.send', 'b.bigint', false),
    answer: [1, INTERNAL_ERROR],
    difference: {
      onRedis: [1, 3],
      reason: 'on Redis the caller is not told that an answer is missing',
    },
  },
  {
    name: "events reach every process in order, the sender's too, also after a handler has thrown",
    async play(trio) {
      await trio.a.do('nest.emit', 'nobody listens', 1);
      await inTurn(['poison', ...numbers(50)], (data) => trio.a.do('nest.emit', 'created', data));
      return each(trio, async (replica) => (await replica.hears('created', 49)).splice(0));
    },
    answer: thrice(numbers(50)),
  },
  {
    name: 'an event and a request right after listen() arrive',
    async play({ a, b }) {
      await b.do('nest.listenLate');
      const [, answers] = await Promise.all([
        a.do('nest.emit', 'late.tell', 1),
        a.do('nest.send', 'late.ask', 1),
      ]);
      return [await b.hears('late', 1), answers];
    },
    answer: [[1], ['here']],
  },
  {
    name: 'replicas take turns at the requests of each pattern',
    async play(trio) {
      const patterns = numbers(6).flatMap(() => ['everywhere', 'anywhere', 'anywhere']);
      await inTurn(patterns, (pattern) => trio.a.do('nest.send', pattern, 1));
      // Each answers this only after it has run the requests before it.
      return each(trio, async (replica) => {
        await trio.a.do('nest.send', `${replica.role}.echo`, 1);
        await replica.do('nest.openStreams');
        return replica.heard('ran').length;
      });
    },
    answer: thrice(2),
    difference: {
      onRedis: thrice(6),
      reason: 'on Redis every replica runs every request, which repeats its side effects',
    },
  },
  {
    name: "a request's metadata reaches its handler through Nest's hooks",
    needsLatest: true,
    play: async ({ c }) => [
      await c.do('nest.sendMetadata', { trace: '7' }),
      await c.hears('ended', 'c.metadata'),
    ],
    answer: [{ trace: '7' }, ['c.metadata']],
  },
  {
    name: 'a request that nobody handles fails at once',
    play: ({ a }) => a.do('nest.send', 'unknown', 1, 500),
    answer: [{ error: 'no server has a handler of the pattern unknown' }],
    difference: {
      onRedis: [{ error: 'Timeout has occurred' }],
      reason: 'on Redis it waits forever',
    },
  },
  {
    name: 'a stream ends at the server when its client unsubscribes',
    async play({ a, b }) {
      await a.do('nest.sample', 'b.endless', 1);
      await a.do('nest.send', 'b.slow', 1);
      return b.do('nest.openStreams');
    },
    answer: 0,
    difference: { onRedis: 1, reason: 'on Redis the server is not told, and the stream leaks' },
  },
];

interface Throttled {
  readonly status: number;
  readonly remaining: string | null;
  readonly reset: string | null;
  readonly retryAfter: string | null;
}

/** Sends requests until one is refused. */
async function exceed(replica: Replica, path: string): Promise<void> {
  for (let count = 0; count < 100; count += 1)
    if ((await replica.do<Throttled>('throttler.get', path, path)).status === 429) return;
  throw new Error(`${path} refuses nothing`);
}

const THROTTLER: Comparison[] = [
  {
    name: 'a limit holds across processes, and leaves other clients alone',
    async play({ a, b, c }) {
      const answers = await inTurn([...[a, b, c, a].entries()], async ([count, replica]) => {
        await replica.reaches(true, 'throttler.hasHits', 'ann', count);
        return replica.do<Throttled>('throttler.get', 'three', 'ann');
      });
      answers.push(await b.do('throttler.get', 'three', `/${'bob'.repeat(1_000)}`));
      return answers.map(({ status, remaining, retryAfter }) => [status, remaining ?? retryAfter]);
    },
    answer: [
      [200, '2'],
      [200, '1'],
      [200, '0'],
      [429, '3600'],
      [200, '2'],
    ],
  },
  {
    name: 'a block lasts for blockDuration on every process, which is ttl by default',
    async play(trio) {
      for (const path of ['long-block', 'short-block']) await exceed(trio.a, path);
      await delay(2_000);
      const blocked = await each(trio, (replica) =>
        replica.do<Throttled>('throttler.get', 'long-block', 'long-block'),
      );
      const freed = await trio.b.do<Throttled>('throttler.get', 'short-block', 'short-block');
      const countsDown = ({ retryAfter }: Throttled): boolean =>
        Number(retryAfter) > 3_000 && Number(retryAfter) < 3_600;
      return [blocked.map(({ status }) => status), blocked.every(countsDown), freed.status];
    },
    answer: [thrice(429), true, 200],
  },
  {
    name: 'a window starts at a multiple of ttl',
    async play({ a }) {
      const { reset } = await a.do<Throttled>('throttler.get', 'three', 'cleo');
      return Number(reset) === 1e9 ? 'a whole window remains' : 'a part remains';
    },
    answer: 'a part remains',
    difference: {
      onRedis: 'a whole window remains',
      reason:
        "on Redis it starts at a client's first request, which replicas could not agree on without waiting",
    },
  },
  {
    name: 'with a blockDuration of 0, the count alone refuses',
    play: ({ a }) =>
      inTurn(
        [1, 2],
        async () => (await a.do<Throttled>('throttler.get', 'no-block', 'dan')).status,
      ),
    answer: [200, 429],
    difference: {
      onRedis: [200, 500],
      reason: "the Redis script fails; Nest's own storage answers as ours",
    },
  },
  {
    name: 'ttl and blockDuration may be Infinity',
    play: ({ a }) =>
      inTurn([1, 2], async () => (await a.do<Throttled>('throttler.get', 'forever', 'gus')).status),
    answer: [200, 429],
    difference: { onRedis: [500, 500], reason: 'the Redis script fails' },
  },
];

const said = (text: string) => ({ data: { said: text } });

const GRAPHQL: Comparison[] = [
  {
    name: "clients of graphql-ws get their rooms' messages in order, also at the publisher's process",
    async play(trio) {
      await each(trio, async (replica) => {
        await replica.do('graphql.join', ['room-1', `room-${replica.role}`], 'said');
        for (const room of ['room-1', `room-${replica.role}`])
          await replica.hears('subscribed', room);
      });
      await trio.a.do('graphql.publish', 'room-b', { said: 'private' });
      await trio.b.hears('said', said('private'));
      await inTurn(['one', 'two'], (text) =>
        trio.a.do('graphql.publish', 'room-1', { said: text }),
      );
      return each(trio, (replica) => replica.hears('said', said('two')));
    },
    answer: [
      ['one', 'two'],
      ['private', 'one', 'two'],
      ['one', 'two'],
    ].map((texts) => texts.map(said)),
  },
  {
    name: 'a message that is published right after subscribing arrives, as JSON',
    async play({ a, b }) {
      for (const [at, value] of [...VALUES, 'last'].entries()) {
        await b.do('graphql.subscribe', `fresh/${at}`, 'fresh');
        await a.do('graphql.publish', `fresh/${at}`, value);
      }
      return b.hears('fresh', 'last');
    },
    answer: [...AS_JSON, 'last'],
  },
  {
    name: 'the messages of several triggers keep their order in one subscription',
    async play({ a, b }) {
      const rooms = ['room-x', 'room-y', 'room-z'];
      await b.do('graphql.join', rooms, 'in turn');
      for (const room of rooms) await b.hears('subscribed', room);
      await a.do('graphql.publishInTurn', rooms, 30);
      return b.hears('in turn', said('29'));
    },
    answer: numbers(30).map((at) => said(`${at}`)),
  },
  {
    name: 'of two subscriptions to one trigger, one goes on when the other ends',
    async play({ a, b }) {
      const first = await b.do('graphql.subscribe', 'twice', 'first');
      await b.do('graphql.subscribe', 'twice', 'second');
      await a.do('graphql.publish', 'twice', 1);
      await b.hears('first', 1);
      await b.do('graphql.unsubscribe', first);
      await a.do('graphql.publish', 'twice', 2);
      return [await b.hears('second', 2), b.heard('first')];
    },
    answer: [[1, 2], [1]],
  },
  {
    name: "close() ends an engine's subscriptions, and no others",
    async play({ a, b }) {
      await b.do('graphql.subscribeAndClose', 'closing', 'closed');
      await b.do('graphql.subscribe', 'closing', 'open');
      await inTurn([1, 2], (value) => a.do('graphql.publish', 'closing', value));
      return [await b.hears('open', 2), b.heard('closed')];
    },
    answer: [[1, 2], []],
  },
];

const CHUNKS = numbers(40).map((at) => new Uint8Array(500).fill(at * 6));

const MOLECULER: Comparison[] = [
  {
    name: 'calls give results and errors',
    play: async ({ a }) => [
      await inTurn(VALUES, (value) => a.do('moleculer.call', 'b.echo', { value })),
      await a.do('moleculer.call', 'c.fail', {}),
      await a.do('moleculer.call', 'nobody.echo', {}, 1_000),
    ],
    answer: [
      AS_JSON.map((value) => ({ value })),
      { name: 'MoleculerClientError', code: 409, type: 'NO_STOCK' },
      { name: 'ServiceNotFoundError', code: 404, type: 'SERVICE_NOT_FOUND' },
    ],
  },
  {
    name: 'a stream of bytes travels there and back',
    play: ({ a }) => a.do('moleculer.stream', 'b.echo', CHUNKS),
    answer: Buffer.concat(CHUNKS).toString('hex'),
  },
  {
    name: 'an event reaches one replica of a group, and a broadcast reaches all',
    async play(trio) {
      await trio.a.do('moleculer.emit', { id: 1 });
      await trio.a.do('moleculer.broadcast', { id: 2 });
      return each(trio, (replica) => replica.hears('ordered', { id: 2 }));
    },
    answer: [[{ id: 1 }, { id: 2 }], [{ id: 2 }], [{ id: 2 }]],
  },
  {
    name: 'a new broker calls one in its own process, but none of another namespace',
    play: ({ a }) => Promise.all(['', 'other'].map((name) => a.do('moleculer.visit', name))),
    answer: ['hello', 'ServiceNotFoundError'],
  },
];

/** Changes a key at `from`, and waits until `at` has heard of it, and so of all that `from` has changed before. */
export async function untilBusIsRead(from: Replica, at: Replica, key: string): Promise<void> {
  await from.do('bento.delete', 'first', key);
  await at.hears('invalidated', [key]);
}

const BENTOCACHE: Comparison[] = [
  {
    name: 'set, delete and expire drop the copies of other processes, and nothing else',
    async play({ a, b }) {
      const keys = ['set', 'deleted', 'expired', 'kept'];
      for (const key of keys) await b.do('bento.set', 'first', key, 'old');
      await untilBusIsRead(b, a, 'filled');
      await a.do('bento.set', 'first', 'set', 'new');
      await a.do('bento.delete', 'first', 'deleted');
      await a.do('bento.expire', 'first', 'expired');
      await untilBusIsRead(a, b, 'changed');
      return [
        await inTurn(keys, (key) => b.do('bento.get', 'first', key)),
        await a.do('bento.get', 'first', 'set'),
      ];
    },
    answer: [[undefined, undefined, undefined, 'old'], 'new'],
  },
  {
    name: 'the writer reads its change in the next line',
    play: ({ a }) => a.do('bento.change', 'own', 'new'),
    answer: ['new', undefined],
  },
  {
    name: 'clear() of a namespace leaves the other keys alone',
    async play({ a, b }) {
      for (const name of ['users', 'first']) await b.do('bento.set', name, 'ada', 1);
      await a.do('bento.clear', 'users');
      await untilBusIsRead(a, b, 'cleared');
      return inTurn(['users', 'first'], (name) => b.do('bento.get', name, 'ada'));
    },
    answer: [undefined, 1],
  },
  {
    name: "another cache in the publisher's own process drops its copy",
    async play({ c }) {
      await c.do('bento.set', 'first', 'twin', 'old');
      await c.do('bento.set', 'second', 'twin', 'new');
      await until(
        () => 'the copy to go',
        async () => (await c.do('bento.get', 'first', 'twin')) !== 'old',
      );
      return [await c.do('bento.get', 'first', 'twin'), c.heard('invalidated').at(-1)];
    },
    answer: [undefined, ['twin']],
  },
];

export const COMPARISONS: Record<string, readonly Comparison[]> = {
  '@nestjs/microservices': MICROSERVICES,
  '@nestjs/throttler': THROTTLER,
  'graphql-subscriptions': GRAPHQL,
  Moleculer: MOLECULER,
  BentoCache: BENTOCACHE,
};

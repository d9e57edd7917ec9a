import { EventEmitter, once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';

import type { Store } from 'express-session';

import type * as Sessions from '../../src/drivers/express-session/index.ts';
import type * as Library from '../../src/index.ts';
import type * as RateLimit from '../../src/add-ons/rate-limit/index.ts';
import type { Release } from '../../testkit/released.ts';
import { loadRelease } from '../../testkit/released.ts';
import type { Setup } from './messages.ts';

/** What the service shares among its replicas. */
export interface Backend {
  readonly sessions: Store;
  readonly hits: object;
  readSetting(key: string): Promise<string | null | undefined>;
  /** Resolves when every healthy replica would read the value. */
  writeSetting(key: string, value: string): Promise<unknown>;
  publish(text: string): Promise<unknown>;
  /** Has any replica do a job. */
  call(job: string): Promise<unknown>;
  rotateKey(): Promise<unknown>;
  stop(endRequests: () => Promise<unknown>): Promise<unknown>;
}

interface RedisClient {
  connect(): Promise<RedisClient>;
  sendCommand<Reply>(words: readonly string[]): Promise<Reply>;
  subscribe(channel: string, listener: (text: string) => void): Promise<void>;
}

type Connect = () => Promise<Backend>;

const CALL_MS = 2_000;

/** Loads a side's modules. @returns the function that connects */
export async function loadBackend(setup: Setup): Promise<Connect> {
  return setup.side === 'Redis' ? onRedis(setup) : onNetworkDB(setup.side, setup.nodeName);
}

async function onNetworkDB(
  side: 'networkdb' | 'skip' | Release,
  nodeName?: string,
): Promise<Connect> {
  // Up to 1.1, the folders had no groups.
  const load = <Module>(path: string, group = ''): Promise<Module> =>
    side === 'networkdb' || side === 'skip'
      ? import(`../../src/${group}${path}`)
      : loadRelease(side, path);
  const { joinCluster, utf8 } = await load<typeof Library>('index.js');
  const { sessionStore } = await load<typeof Sessions>('express-session/index.js', 'drivers/');
  const { expressStore } = await load<typeof RateLimit>('rate-limit/index.js', 'add-ons/');
  return async () => {
    const { db, network } = await joinCluster('site', nodeName === undefined ? {} : { nodeName });
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    const news = network.channel('news', utf8());
    const jobs = network.service('jobs', utf8());
    news.subscribe(() => undefined);
    jobs.serve((job) => job);
    const wait = { timeoutMs: CALL_MS };
    return {
      sessions: sessionStore(network),
      hits: expressStore(network, { name: 'hits' }),
      readSetting: (key) => Promise.resolve(settings.get(key)),
      writeSetting: (key, value) => {
        settings.set(key, value);
        return network.flush(side === 'skip' ? { suspects: 'skip' } : {});
      },
      publish: (text) => news.publish(text),
      call: (job) => jobs.callAny(job, wait),
      rotateKey: () => db.rotateKey(),
      stop: (endRequests) => db.stop(endRequests),
    };
  };
}

function onRedis({ packages, redisHost }: Setup): Connect {
  const require = createRequire(join(packages, 'index.js'));
  const { createClient } = require('redis') as { createClient: (options: object) => RedisClient };
  const storeOf = (name: string) =>
    (require(name) as { RedisStore: new (options: object) => Store }).RedisStore;
  const [SessionStore, HitStore] = [storeOf('connect-redis'), storeOf('rate-limit-redis')];
  const open = () => createClient({ socket: { host: redisHost } }).connect();
  return async () => {
    const [client, subscriber, taker] = [await open(), await open(), await open()];
    const send = <Reply>(...words: string[]): Promise<Reply> => client.sendCommand(words);
    const inbox = `replies:${process.pid}`;
    const replies = new EventEmitter().setMaxListeners(0);
    await subscriber.subscribe('news', () => undefined);
    await subscriber.subscribe(inbox, (job) => replies.emit(job));
    const stopping = new AbortController();
    const takeJobs = async (): Promise<void> => {
      while (!stopping.signal.aborted) {
        const taken = await taker.sendCommand<[string, string] | null>(['BRPOP', 'jobs', '0.5']);
        if (taken !== null) await send('PUBLISH', ...taken[1].split(' '));
      }
    };
    const taking = takeJobs();
    return {
      sessions: new SessionStore({ client }),
      hits: new HitStore({ sendCommand: send }),
      readSetting: (key) => send('GET', `setting:${key}`),
      writeSetting: (key, value) => send('SET', `setting:${key}`, value),
      publish: (text) => send('PUBLISH', 'news', text),
      call: (job) =>
        Promise.all([
          once(replies, job, { signal: AbortSignal.timeout(CALL_MS) }),
          send('LPUSH', 'jobs', `${inbox} ${job}`),
        ]),
      rotateKey: () => Promise.resolve(),
      stop: (endRequests) => {
        stopping.abort();
        return Promise.all([endRequests(), taking]);
      },
    };
  };
}

import { EventEmitter, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';

import type { Store } from 'express-session';

import type * as Sessions from '../../src/drivers/express-session/index.ts';
import type * as Library from '../../src/index.ts';
import type * as RateLimit from '../../src/add-ons/rate-limit/index.ts';
import { importEntry, SOURCE_FOLDER } from '../../testkit/entry-points.ts';
import { loadRelease, releaseFolder } from '../../testkit/released.ts';
import { loadMain } from '../framework/install.ts';
import type { KeyStep, Setup, Side } from './messages.ts';
import { isRelease } from './messages.ts';

/** What the web replicas share. */
export interface WebBackend {
  readonly sessions: Store;
  readonly hits: object;
  readSetting(key: string): Promise<string | null | undefined>;
  /** Resolves when every healthy replica would read the value. */
  writeSetting(key: string, value: string): Promise<unknown>;
  publish(text: string): Promise<unknown>;
  subscribe(listener: (text: string) => void): Promise<unknown>;
  /** Has any replica do a job. */
  call(job: string): Promise<unknown>;
}

/** A process's connection to the others. */
export interface Backend {
  openWeb(): WebBackend;
  changeKey(step: KeyStep, key: string): void;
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
  return setup.side === 'Redis' ? onRedis(setup) : onNetworkDB(setup);
}

/** Imports an entry point, such as `./rate-limit`. */
function load<Module>(side: Side, entry: string): Promise<Module> {
  const manifest = join(isRelease(side) ? releaseFolder(side) : '.', 'package.json');
  const { exports } = JSON.parse(readFileSync(manifest, 'utf8')) as {
    exports: Record<string, { default: string }>;
  };
  const path = relative('dist', exports[entry]!.default);
  return isRelease(side) ? loadRelease(side, path) : importEntry(SOURCE_FOLDER, path);
}

async function onNetworkDB(setup: Setup): Promise<Connect> {
  const { side, role, nodeName, doesJobs, areWorkersApart } = setup;
  const { joinCluster, utf8 } = await load<typeof Library>(side, '.');
  const { sessionStore } = await load<typeof Sessions>(side, './express-session');
  const { expressStore } = await load<typeof RateLimit>(side, './rate-limit');
  return async () => {
    const jobsName = areWorkersApart ? 'jobs' : 'site';
    const name = role === 'web' ? 'site' : jobsName;
    const { db, network } = await joinCluster(name, nodeName === undefined ? {} : { nodeName });
    const jobsNetwork = name === jobsName ? network : await db.joinNetwork(jobsName);
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    const news = network.channel('news', utf8());
    const jobs = jobsNetwork.service('jobs', utf8());
    if (doesJobs) jobs.serve((job) => job);
    const wait = { timeoutMs: CALL_MS };
    const openWeb = (): WebBackend => ({
      sessions: sessionStore(network),
      hits: expressStore(network, { name: 'hits' }),
      readSetting: (key) => Promise.resolve(settings.get(key)),
      writeSetting: (key, value) => {
        settings.set(key, value);
        return network.flush(side === 'skip' ? { suspects: 'skip' } : {});
      },
      publish: (text) => news.publish(text),
      subscribe: (listener) =>
        news.subscribe(({ message }) => listener(message), { local: true }).ready,
      call: (job) => jobs.callAny(job, wait),
    });
    return {
      openWeb,
      changeKey: (step, key) => db.keyring[step](key),
      rotateKey: () => db.rotateKey({ revoke: false }),
      stop: (endRequests) => db.stop(endRequests),
    };
  };
}

function onRedis({ packages, redisHost, doesJobs }: Setup): Connect {
  const require = createRequire(join(packages, 'index.js'));
  const { createClient } = require('redis') as { createClient: (options: object) => RedisClient };
  const storeOf = (name: string) =>
    (loadMain(packages, name) as { RedisStore: new (options: object) => Store }).RedisStore;
  const [SessionStore, HitStore] = [storeOf('connect-redis'), storeOf('rate-limit-redis')];
  const open = () => createClient({ socket: { host: redisHost } }).connect();
  return async () => {
    const [client, subscriber, taker] = [await open(), await open(), await open()];
    const send = <Reply>(...words: string[]): Promise<Reply> => client.sendCommand(words);
    const inbox = `replies:${process.pid}`;
    const replies = new EventEmitter().setMaxListeners(0);
    await subscriber.subscribe(inbox, (job) => replies.emit(job));
    const stopping = new AbortController();
    const takeJobs = async (): Promise<void> => {
      while (!stopping.signal.aborted) {
        const taken = await taker.sendCommand<[string, string] | null>(['BRPOP', 'jobs', '0.5']);
        if (taken !== null) await send('PUBLISH', ...taken[1].split(' '));
      }
    };
    const taking = doesJobs ? takeJobs() : null;
    const openWeb = (): WebBackend => ({
      sessions: new SessionStore({ client }),
      hits: new HitStore({ sendCommand: send }),
      readSetting: (key) => send('GET', `setting:${key}`),
      writeSetting: (key, value) => send('SET', `setting:${key}`, value),
      publish: (text) => send('PUBLISH', 'news', text),
      subscribe: (listener) => subscriber.subscribe('news', listener),
      call: (job) =>
        Promise.all([
          once(replies, job, { signal: AbortSignal.timeout(CALL_MS) }),
          send('LPUSH', 'jobs', `${inbox} ${job}`),
        ]),
    });
    return {
      openWeb,
      changeKey: () => undefined,
      rotateKey: () => Promise.resolve(),
      stop: (endRequests) => {
        stopping.abort();
        return Promise.all([endRequests(), taking]);
      },
    };
  };
}

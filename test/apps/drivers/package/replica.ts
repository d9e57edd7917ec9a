import { startBentoCache } from './frameworks/bentocache.ts';
import { startGraphQL } from './frameworks/graphql.ts';
import { startMoleculer } from './frameworks/moleculer.ts';
import { startCacheManager } from './frameworks/nestjs-cache.ts';
import { startMicroservice } from './frameworks/nestjs-microservice.ts';
import { startThrottler } from './frameworks/nestjs-throttler.ts';
import { openHost } from './host.ts';

/* One process with all the frameworks. It runs the actions that its parent names, and stops on SIGTERM. */

const tell = (message: object): void => void process.send?.(message);
const { db, host } = await openHost((what, value) => tell({ what, value }));
db?.on('messagesLost', (loss) => host.hear('lost', loss));
db?.on('warning', ({ code }) => host.hear('warning', code));

const frameworks = {
  bento: startBentoCache(host),
  cache: await startCacheManager(host),
  graphql: await startGraphQL(host),
  moleculer: await startMoleculer(host),
  nest: await startMicroservice(host),
  throttler: await startThrottler(host),
};
const node = {
  peers: () => host.network?.peers(),
  heapBytes() {
    gc?.();
    return process.memoryUsage().heapUsed;
  },
};
const actions: Record<string, Record<string, (...args: never[]) => unknown>> = {
  ...frameworks,
  node,
};

async function run(id: number, action: string, args: never[]): Promise<void> {
  const [group = '', name = ''] = action.split('.');
  try {
    tell({ id, value: await actions[group]![name]!(...args) });
  } catch (error) {
    tell({ id, error: String(error) });
  }
}

async function stop(): Promise<void> {
  const closeAll = () => Promise.all(Object.values(frameworks).map(({ close }) => close()));
  await (db === null ? closeAll() : db.stop(closeAll));
  // The process now ends only if no driver has left a timer or a socket behind.
  process.channel?.unref();
}

process.on('message', (order: { id: number; action: string; args: never[] }) => {
  void run(order.id, order.action, order.args);
});
process.once('SIGTERM', () => void stop());
host.hear('ready', db?.name);

import { BentoCache, bentostore } from 'bentocache';
import { memoryDriver } from 'bentocache/drivers/memory';
import { redisBusDriver } from 'bentocache/drivers/redis';

import { networkBusDriver } from '../examples/drivers/bentocache-bus.ts';
import type { Host } from '../host.ts';

/** The cache `first` has a layer in memory and a bus. So has `second`, which opens when it is first used. */
export function startBentoCache({ network, redis, hear }: Host) {
  const open = () => {
    const bus = network ? networkBusDriver(network) : redisBusDriver({ connection: redis });
    const main = bentostore().useL1Layer(memoryDriver()).useBus(bus);
    const prefixed = bentostore({ prefix: 'shop:v2' }).useL1Layer(memoryDriver()).useBus(bus);
    const bento = new BentoCache({ default: 'main', stores: { main, prefixed } });
    bento.use();
    return bento;
  };
  const first = open();
  let second: typeof first | undefined;
  first.on('bus:message:received', ({ message }) => hear('invalidated', message.keys));
  const cacheOf = (name: string) => {
    if (name === 'prefixed') return first.use(name).namespace('users');
    return name === 'second'
      ? (second ??= open())
      : name === 'first'
        ? first
        : first.namespace(name);
  };

  return {
    /** Also takes the name of a namespace of the first cache, or `prefixed` for its store with a prefix. */
    set: (name: string, key: string, value: unknown) => cacheOf(name).set({ key, value }),
    get: (name: string, key: string) => cacheOf(name).get<unknown>({ key }),
    delete: (name: string, key: string) => cacheOf(name).delete({ key }),
    /** Sets and deletes a key. @returns what the next line reads after each */
    async change(key: string, value: unknown) {
      await first.set({ key, value });
      const read = await first.get<unknown>({ key });
      await first.delete({ key });
      return [read, await first.get<unknown>({ key })];
    },
    expire: (name: string, key: string) => cacheOf(name).expire({ key }),
    clear: (name: string) => cacheOf(name).clear(),
    close: () => Promise.all([first.disconnectAll(), second?.disconnectAll()]),
  };
}

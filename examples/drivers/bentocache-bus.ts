import type { BusDriver, CreateBusDriverResult } from 'bentocache/types';
import { CacheBusMessageType } from 'bentocache/types';
import type { Network } from 'networkdb';
import { json } from 'networkdb';

type Payload = Parameters<BusDriver['publish']>[1];

const namespaceOf = (payload: Payload) => (payload as { namespace?: string }).namespace;

/**
 * A bus for BentoCache, in place of `redisBusDriver()`.
 *
 * @param prefix - the option `prefix` of the store or cache. The bus also learns it from the first message.
 */
export function networkBusDriver(network: Network, prefix = 'bentocache'): CreateBusDriverResult {
  return { options: {}, factory: () => createBus(network, prefix) };
}

function createBus(network: Network, prefix: string): BusDriver {
  const { node } = network;
  const open = (name: string) =>
    network.channel(name, json<{ busId: string; payload: Payload }>(), { onSlow: 'drop' });
  /** By channel: the functions that end its subscriptions. */
  const stops = new Map<string, (() => void)[]>();
  let busId = '';
  /** A namespace that the store uses. It begins with the store's prefix, which BentoCache does not tell a bus. */
  let used: string | undefined;

  const bus: BusDriver = {
    setId(id) {
      busId = id;
      return bus;
    },
    // BentoCache would retry what it could not publish. A channel queues that by itself.
    onReconnect: () => undefined,
    publish(name, payload) {
      used = namespaceOf(payload);
      return open(name).publish({ busId, payload });
    },
    subscribe(name, handler) {
      const deliver = handler as (payload: Payload) => unknown;
      // A prefix may itself have colons. BentoCache ignores the namespaces that it does not know.
      const clear = () => {
        const starts = used?.split(':').map((_, at, parts) => parts.slice(0, at + 1).join(':'));
        for (const namespace of new Set([prefix, ...(starts ?? [])]))
          deliver({ type: CacheBusMessageType.Clear, keys: [], namespace });
      };
      const subscription = open(name).subscribe(
        ({ message }) => {
          used ??= namespaceOf(message.payload);
          return message.busId !== busId && deliver(message.payload);
        },
        { local: true },
      );
      stops.set(name, [
        ...(stops.get(name) ?? []),
        () => subscription.close(),
        node.onMessagesLost(({ to }) => to === node.name && clear()),
      ]);
      return Promise.resolve();
    },
    unsubscribe(name) {
      for (const stop of stops.get(name) ?? []) stop();
      stops.delete(name);
      return Promise.resolve();
    },
    async disconnect() {
      for (const name of stops.keys()) await bus.unsubscribe(name);
    },
  };
  return bus;
}

import type { Channel } from '../../../src/index.ts';
import { json, NetworkDB } from '../../../src/index.ts';
import { until } from '../../clusters/cluster.ts';
import type { Client, Payload, Place, Routing } from './client.ts';
import { HOST } from './client.ts';

const nameOf = (index: number): string => `member-${index}`;

/** An encrypted member with default options. */
export async function openOurs({ index, size, port }: Place): Promise<Client> {
  const db = await NetworkDB.create({
    nodeName: nameOf(index),
    bindAddress: HOST,
    bindPort: 0,
    encryption: { keys: [new Uint8Array(32).fill(1)] },
  });
  // A round that has lost a message can only time out. Its error then quotes this line.
  db.on('messagesLost', ({ from, to, reason }) =>
    console.error(`lost ${from} to ${to}: ${reason}`),
  );
  if (port !== 0) await db.join([`${HOST}:${port}`]);
  const network = await db.joinNetwork('bench');
  const codec = json<Payload>();
  const channels = new Map<string, Channel<Payload>>();
  const channelOf = (name: string, route: Routing): Channel<Payload> => {
    const channel = channels.get(name) ?? network.channel(name, codec, { route });
    channels.set(name, channel);
    return channel;
  };
  const echo = network.service<Payload, Payload>('echo', codec);
  return {
    port: db.localMember.port,
    ready: () => until(() => network.peers().length === size, 'all members'),
    writer: (name) => {
      const table = network.table(name, codec);
      return Promise.resolve((key, payload) => table.set(key, payload));
    },
    confirmedWriter: (name) => {
      const table = network.table(name, codec);
      return Promise.resolve((key, payload) => {
        table.set(key, payload);
        return network.flush();
      });
    },
    follow: (name, hear) => {
      const watch = network.table(name, codec).watch({ overflow: 'resync' });
      void read(watch, (change) => {
        if (change.kind === 'create' || change.kind === 'update') hear(change.value);
      });
      return Promise.resolve();
    },
    copyOf: (name) => network.table(name, codec, { cache: true }),
    publisher: (route) => (name, payload) => channelOf(name, route).publish(payload),
    subscribe: async (name, route, hear) => {
      const watch = channelOf(name, route).watch();
      void read(watch, ({ message }) => hear(message));
      await watch.ready;
    },
    online: (onChange) => {
      const presence = network.presence('online', json<{ page: string }>());
      let count = 0;
      void read(presence.watch(), ({ joins, leaves }) => {
        count += joins.length - leaves.length;
        onChange();
      });
      const track = (id: string): (() => void) => {
        const tracked = presence.track(id, { page: '/' });
        return () => tracked.end();
      };
      return Promise.resolve({ track, count: () => count });
    },
    serve: () => {
      echo.serve((payload) => payload);
      return Promise.resolve();
    },
    call: (payload) => echo.call(nameOf(1), payload),
    adapter: async (route) => {
      const { createAdapter } = await import('../../../src/drivers/socket.io/index.ts');
      return createAdapter(network, { route });
    },
    sessionStore: async () => {
      const { sessionStore } = await import('../../../src/drivers/express-session/index.ts');
      return sessionStore(network);
    },
    copiesSent: () => db.stats().tables.counters['tables.sent.events'] ?? 0,
  };
}

async function read<T>(items: AsyncIterable<T>, hear: (item: T) => void): Promise<void> {
  for await (const item of items) hear(item);
}

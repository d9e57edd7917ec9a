import { createRequire } from 'node:module';
import { join } from 'node:path';

import type { Client, Payload, Place } from './client.ts';
import { HOST, LocalCopies } from './client.ts';

/** The parts of nats.js that we use. */
interface Message {
  json(): Payload;
  respond(text: string): void;
}
interface Connection {
  publish(subject: string, text: string): void;
  subscribe(subject: string, options: { callback(error: unknown, message: Message): void }): void;
  request(subject: string, text: string, options: object): Promise<Message>;
  flush(): Promise<void>;
}
interface Entry {
  readonly key: string;
  readonly operation: 'PUT' | 'DEL' | 'PURGE';
  json(): Payload;
}
interface Bucket {
  put(key: string, text: string): Promise<unknown>;
  delete(key: string): Promise<unknown>;
  watch(): Promise<AsyncIterable<Entry>>;
}
interface Buckets {
  create(name: string, options: object): Promise<Bucket>;
}

const TIMEOUT = { timeout: 60_000 };

/** One connection of nats.js. Tables and presence are key-value buckets in memory, which readers watch. */
export async function openNats({ port, certificate, packages }: Place): Promise<Client> {
  const load = createRequire(join(packages, 'package.json'));
  const transport = load('@nats-io/transport-node') as {
    connect(options: object): Promise<Connection>;
  };
  const kv = load('@nats-io/kv') as { Kvm: new (client: object) => Buckets };
  const { jetstream } = load('@nats-io/jetstream') as {
    jetstream: (connection: Connection, options: object) => object;
  };
  const nats = await transport.connect({ servers: `${HOST}:${port}`, tls: { ca: certificate } });
  const buckets = new kv.Kvm(jetstream(nats, TIMEOUT));
  const open = (name: string): Promise<Bucket> => buckets.create(name, { storage: 'memory' });
  const watch = async (bucket: Bucket, hear: (entry: Entry) => void): Promise<void> => {
    const entries = await bucket.watch();
    void (async () => {
      for await (const entry of entries) hear(entry);
    })();
  };
  const subscribe = async (subject: string, hear: (message: Message) => void): Promise<void> => {
    nats.subscribe(subject, { callback: (_error, message) => hear(message) });
    await nats.flush();
  };
  const copies = new LocalCopies();
  return {
    port,
    ready: () => Promise.resolve(),
    writer: async (table) => {
      const [bucket, copy] = [await open(table), copies.of(table)];
      return (key, payload) => {
        copy.set(key, payload);
        return bucket.put(key, JSON.stringify(payload));
      };
    },
    confirmedWriter: async (table) => {
      const bucket = await open(table);
      return (key, payload) => bucket.put(key, JSON.stringify(payload));
    },
    follow: async (table, hear) => {
      const copy = copies.of(table);
      await watch(await open(table), (entry) => {
        const payload = entry.json();
        copy.set(entry.key, payload);
        hear(payload);
      });
    },
    publisher: () => (subject, payload) => nats.publish(subject, JSON.stringify(payload)),
    subscribe: (subject, _routing, hear) => subscribe(subject, (message) => hear(message.json())),
    online: async (onChange) => {
      const bucket = await open('online');
      const users = new Map<string, object>();
      await watch(bucket, (entry) => {
        if (entry.operation === 'PUT') users.set(entry.key, entry.json());
        else users.delete(entry.key);
        onChange();
      });
      const track = (id: string): (() => void) => {
        void bucket.put(id, JSON.stringify({ page: '/' }));
        return () => void bucket.delete(id);
      };
      return { track, count: () => users.size };
    },
    serve: () => subscribe('echo', (message) => message.respond(JSON.stringify(message.json()))),
    call: async (payload) => (await nats.request('echo', JSON.stringify(payload), TIMEOUT)).json(),
  };
}

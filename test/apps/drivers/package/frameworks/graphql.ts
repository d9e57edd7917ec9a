import { once } from 'node:events';
import type { AddressInfo } from 'node:net';

import { buildSchema } from 'graphql';
import { RedisPubSub } from 'graphql-redis-subscriptions';
import type { PubSubEngine } from 'graphql-subscriptions';
import { createClient } from 'graphql-ws';
import { useServer } from 'graphql-ws/use/ws';
import { WebSocket, WebSocketServer } from 'ws';
import { NetworkPubSub } from 'networkdb/graphql-subscriptions';

import type { Host } from '../host.ts';
import { HOST } from '../host.ts';

const schema = buildSchema(
  'type Query { ok: Boolean } type Subscription { said(rooms: [String!]!): String }',
);

/** A server of graphql-ws with a client, and the engine behind it. */
export async function startGraphQL({ network, redis, hear }: Host) {
  const open = () =>
    network ? new NetworkPubSub(network) : new RedisPubSub({ connection: redis });
  const engine = open();
  const pubsub = engine as PubSubEngine;
  // graphql-ws tells no client when its subscription has begun, so the engine reports it.
  const subscribe = pubsub.subscribe.bind(pubsub);
  pubsub.subscribe = async (trigger, onMessage, options) => {
    const id = await subscribe(trigger, onMessage, options);
    for (const each of [trigger].flat().map(String))
      if (each.startsWith('room')) hear('subscribed', each);
    return id;
  };
  const said = ({ rooms }: { rooms: string[] }) => pubsub.asyncIterableIterator(rooms);
  const sockets = new WebSocketServer({ host: HOST, port: 0 });
  const server = useServer({ schema, roots: { subscription: { said } } }, sockets);
  await once(sockets, 'listening');
  const url = `ws://${HOST}:${(sockets.address() as AddressInfo).port}`;
  const client = createClient({ url, webSocketImpl: WebSocket });
  let iterators: { readonly iterator: AsyncIterator<unknown>; readonly first: Promise<unknown> }[] =
    [];

  return {
    publish: (trigger: string, payload: unknown) => pubsub.publish(trigger, payload),
    /** Publishes the numbers from 0 up, each to the next trigger in turn. */
    async publishInTurn(triggers: string[], count: number) {
      for (let at = 0; at < count; at += 1)
        await pubsub.publish(triggers[at % triggers.length]!, { said: `${at}` });
    },
    /** Subscribes at the engine. What arrives is heard under `label`. */
    subscribe: (trigger: string, label: string) =>
      pubsub.subscribe(trigger, (payload: unknown) => hear(label, payload), {}),
    unsubscribe: (id: number) => void pubsub.unsubscribe(id),
    /** Publishes until an iterator has a message. */
    async echo(trigger: string) {
      const iterator: AsyncIterable<unknown> = pubsub.asyncIterableIterator(trigger);
      const timer = setInterval(() => void engine.publish(trigger, 'echo'), 20);
      try {
        for await (const message of iterator) return message;
        return undefined;
      } finally {
        clearInterval(timer);
      }
    },
    /** Subscribes at a second engine, and closes that. */
    async subscribeAndClose(trigger: string, label: string) {
      const second = open();
      await second.subscribe(trigger, (payload: unknown) => hear(label, payload));
      await second.close();
    },
    /** Subscribes over the WebSocket. */
    join(rooms: string[], label: string) {
      const query = 'subscription ($rooms: [String!]!) { said(rooms: $rooms) }';
      const next = (result: unknown): void => hear(label, result);
      client.subscribe({ query, variables: { rooms } }, { next, error: next, complete() {} });
    },
    /** Opens an iterator for each trigger, as a resolver does, and waits until the engine has them all. */
    async open(triggers: string[]) {
      iterators = triggers
        .map((trigger) => pubsub.asyncIterableIterator(trigger))
        .map((iterator) => ({ iterator, first: iterator.next() }));
      pubsub.unsubscribe(await subscribe(`after ${triggers[0]}`, () => {}, {}));
    },
    async publishEach(triggers: string[]) {
      await Promise.all(triggers.map((trigger) => pubsub.publish(trigger, trigger)));
    },
    /** Ends each of those iterators after its first message. @returns how many there were */
    async finish() {
      const ending = iterators
        .splice(0)
        .map(({ iterator, first }) => first.then(() => iterator.return?.()));
      return (await Promise.all(ending)).length;
    },
    async close() {
      await client.dispose();
      await server.dispose();
      await engine.close();
    },
  };
}

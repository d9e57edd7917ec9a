// One of three processes that run the steps of ../pubsub.ts, on Redis or on networkdb.
import { setTimeout as sleep } from 'node:timers/promises';

import { Redis } from 'ioredis';
import { json, NetworkDB } from 'networkdb';

const { NAME, REDIS_PORT, SEED_PORT } = process.env;

function onRedis() {
  const [commands, subscriber] = [0, 1].map(() => new Redis(Number(REDIS_PORT), '127.0.0.1'));
  const subscriptions = new Set();
  const of = (topic) => [...subscriptions].filter(({ topics }) => topics.includes(topic));
  subscriber.on('message', (topic, text) => {
    for (const { listener } of of(topic)) listener(JSON.parse(text));
  });
  return {
    set: (key, value) => void commands.set(key, value),
    get: async (key) => Number(await commands.get(key)),
    publish: (topic, message) => void commands.publish(topic, JSON.stringify(message)),
    async subscribe(topics, listener) {
      const subscription = { topics, listener };
      subscriptions.add(subscription);
      await subscriber.subscribe(...topics);
      return async () => {
        subscriptions.delete(subscription);
        for (const topic of topics) if (of(topic).length === 0) await subscriber.unsubscribe(topic);
      };
    },
  };
}

function onNetwork(network, name, options) {
  const table = network.table(name, json());
  const newHandle = () => network.channel(name, json(), options);
  return {
    set: (key, value) => table.set(key, value),
    get: async (key) => table.get(key) ?? 0,
    publish: (topic, message) => void newHandle().publish(message, { topics: [topic] }),
    async subscribe(topics, listener) {
      const subscription = newHandle().subscribe(({ message }) => listener(message), {
        topics,
        local: true,
      });
      await subscription.ready;
      return () => subscription.close();
    },
  };
}

/** Returns a function that runs a list of steps on a system. */
async function runnerOf(system) {
  const unsubscribers = new Map();
  const ends = { count: 0, wanted: 0 };
  let [heard, reads, written] = [{}, [], { key: 'none', value: 0 }];
  await system.subscribe(['end'], () => (ends.count += 1));
  const steps = {
    async subscribe({ id, topics }) {
      const listener = ({ from, number, key, value }) => {
        (heard[from] ??= []).push(`${id} hears ${number}`);
        reads.push(system.get(key).then((read) => read >= value));
      };
      unsubscribers.set(id, await system.subscribe(topics, listener));
    },
    unsubscribe: ({ id }) => unsubscribers.get(id)(),
    set({ key, isBehindBurst }) {
      // A lone write nearly always arrives before the next message. One that waits behind others does not.
      for (let at = 0; isBehindBurst && at < 300; at += 1)
        system.set(`${NAME} burst ${at}`, `${written.value}`.padEnd(1_000));
      written = { key: `${NAME} ${key}`, value: written.value + 1 };
      system.set(written.key, written.value);
    },
    publish({ id, topic, count }) {
      for (let at = 0; at < count; at += 1)
        system.publish(topic, { from: NAME, number: `${id}.${at}`, ...written });
    },
    sleep: ({ ms }) => sleep(ms),
    // Each sender's last message is on another topic, so it comes last only if order holds across subscriptions.
    async end({ senders }) {
      system.publish('end', {});
      for (ends.wanted += senders; ends.count < ends.wanted;) await sleep(1);
      const [result, fresh] = [heard, await Promise.all(reads)];
      [heard, reads] = [{}, []];
      return { heard: result, stale: fresh.filter((isFresh) => !isFresh).length };
    },
  };
  return async (list) => {
    let result;
    for (const step of list) result = await steps[step.kind](step);
    return result;
  };
}

const db = await NetworkDB.create({ nodeName: NAME, bindAddress: '127.0.0.1', bindPort: 0 });
if (SEED_PORT) await db.join([`127.0.0.1:${SEED_PORT}`]);
const network = await db.joinNetwork('pubsub');
console.log(`listening on port ${db.localMember.port}`);
while (network.peers().length < 3) await sleep(10);
const runners = {
  redis: await runnerOf(onRedis()),
  plain: await runnerOf(onNetwork(network, 'plain', {})),
  afterWrites: await runnerOf(
    onNetwork(network, 'ordered', { afterWrites: true, route: 'watchers' }),
  ),
};
process.on('message', async ({ system, steps }) =>
  process.send({ ...(await runners[system](steps)) }),
);
console.log('ready');

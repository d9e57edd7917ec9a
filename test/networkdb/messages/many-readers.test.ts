import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../src/index.ts';
import { json, NetworkDB } from '../../../src/index.ts';
import { countCalls, upTo, withPair } from '../../support/readers.ts';
import { fullOnly, slow } from '../../support/slow.ts';

async function loop<T>(items: AsyncIterable<T>, listener: (item: T) => unknown): Promise<void> {
  for await (const item of items) listener(item);
}

slow("a channel's listeners and loops share one budget for each turn, and keep their order", () =>
  withPair(async (a, b, world) => {
    const calls = countCalls(a);
    const heard: number[] = [];
    const looped = upTo(50).map((reader) => {
      const [channel, own] = [a.channel('c', json<number>()), [] as number[]];
      channel.subscribe(({ message }) => calls.add(heard.push(50 * message + reader)));
      void loop(channel.watch(), ({ message }) => calls.add(own.push(message)));
      return own;
    });
    for (const at of upTo(40)) void b.channel('c', json()).publish(at);
    await world.sleep(100);
    assert.deepEqual(heard, upTo(2_000));
    for (const own of looped) assert.deepEqual(own, upTo(40));
    assert.equal(calls.mostInOneTurn, 1_024);
  }),
);

slow("a table's readers share one budget, for existing entries and for changes", () =>
  withPair(async (a, _b, world) => {
    const calls = countCalls(a);
    const fill = (value: number): void => {
      for (const at of upTo(40)) a.table('t', json()).set(`${at}`, value);
    };
    fill(1);
    for (let left = 30; left > 0; left -= 1) {
      a.table('t').subscribe(calls.add, { local: true });
      void loop(a.table('t').watch({ local: true }), calls.add);
      void loop(a.watch({ table: 't', local: true }), calls.add);
    }
    await world.sleep(10);
    fill(2);
    await world.sleep(10);
    assert.deepEqual([calls.total, calls.mostInOneTurn], [7_200, 1_024]);
  }),
);

/** Writes a little less in each turn than a lone reader can take. */
async function writeBurst(network: Network, count: number): Promise<void> {
  const table = network.table('t', json());
  for (const at of upTo(count)) {
    table.set('key', at);
    if (at % 120 === 0) await new Promise<void>((go) => network.node.clock.afterPendingInput(go));
  }
}

slow('a burst overflows no reader that only waits for the others', () =>
  withPair(async (a, _b, world) => {
    const [table, calls] = [a.table('t', json()), countCalls(a)];
    const options = { local: true, buffer: 250 };
    for (let left = 20; left > 0; left -= 1) {
      table.subscribe(calls.add, options);
      table.subscribe((all) => all.forEach(calls.add), { ...options, batch: {} });
      void loop(table.watch(options), calls.add);
    }
    const unread = table.watch(options);
    await writeBurst(a, 600);
    await world.sleep(1_000);
    assert.equal(calls.total, 60 * 600);
    await assert.rejects(unread.next(), { code: 'ERR_WATCH_OVERFLOW' });
  }),
);

fullOnly("a table's readers stop waiting for each other when they are 16,384 changes behind", () =>
  withPair(async (a) => {
    let count = 0;
    const all = upTo(50).map(() =>
      a.table('t', json()).subscribe(() => (count += 1), { local: true }),
    );
    await writeBurst(a, 21_000);
    for (const each of all) each.close();
    assert.ok(Math.abs(21_000 - count / 50 - 16_384) < 256, `${count} calls`);
  }),
);

slow(
  "a channel's readers stop waiting for each other at 4 MiB, long before messages are dropped",
  () =>
    withPair(async (a) => {
      const codec = { encode: () => new Uint8Array(2_048), decode: () => 0 };
      const channel = a.channel('c', codec, { onSlow: 'drop' });
      let count = 0;
      const all = upTo(50).map(() => channel.subscribe(() => (count += 1)));
      for (const at of upTo(3_200)) await channel.send(a.node.name, at);
      for (const each of all) each.close();
      assert.ok(Math.abs(3_200 - count / 50 - 2_048) < 256, `${count} calls`);
    }),
);

slow('readers keep up with steady changes on a busy host, and a later burst gets short turns', () =>
  withPair(async (a, b, world) => {
    const [node, table, calls] = [world.node('n1'), b.table('t', json()), countCalls(a)];
    let hear = (sentAt: number): void => void (lagMs = Math.max(lagMs, world.now - sentAt));
    let lagMs = 0;
    for (let left = 200; left > 0; left -= 1)
      a.table('t', json<number>()).subscribe((change) => 'value' in change && hear(change.value));
    const rest = node.every(1, () => node.pause(100));
    for (const at of upTo(600)) {
      table.set(`${at}`, world.now);
      await world.sleep(5);
    }
    await world.sleep(2_000);
    assert.ok(lagMs > 0 && lagMs < 1_000, `${lagMs} ms behind`);
    rest();
    await world.sleep(1_000);
    hear = calls.add;
    for (const at of upTo(20)) table.set(`${at}`, 0);
    await world.sleep(1_000);
    assert.deepEqual([calls.total, calls.mostInOneTurn], [4_000, 1_024]);
  }),
);

slow('stop() lets listeners get their backlog before its callback closes them', () =>
  withPair(async (a, _b, world) => {
    const [table, calls] = [a.table('t', json()), countCalls(a)];
    const all = upTo(100).map(() => table.subscribe(calls.add, { local: true }));
    for (const at of upTo(40)) table.set('key', at);
    await new Promise<void>((go) => a.node.clock.afterPendingInput(go));
    await world.node('n1').db.stop(() => all.forEach((each) => each.close()));
    assert.equal(calls.total, 4_000);
  }),
);

slow('stop() lets listeners get what has arrived while they can still write', () =>
  withPair(async (a, _b, world) => {
    const [table, calls] = [a.table('t', json()), countCalls(a)];
    const write = (at: number): void => {
      a.table('u', json()).set(`${at}`, 1);
      calls.add(at);
    };
    for (const at of upTo(100)) table.subscribe(() => write(at), { local: true });
    await world.node('n1').db.stop(() => {
      for (const at of upTo(30)) table.set('key', at);
    });
    assert.equal(calls.total, 3_000);
  }),
);

slow('the last messages and unfinished batches have reached all readers when stop() resolves', () =>
  withPair(async (a, _b, world) => {
    await world.node('n2').db.stop();
    const [channel, table, calls] = [a.channel('c', json()), a.table('t', json()), countCalls(a)];
    for (let left = 600; left > 0; left -= 1) {
      void loop(channel.watch({ local: true }), calls.add);
      table.subscribe(calls.add, { local: true, batch: { ms: 60_000 } });
    }
    table.set('key', 1);
    await world.node('n1').db.stop(() => Promise.all(upTo(20).map((at) => channel.publish(at))));
    assert.equal(calls.total, 600 * 21);
  }),
);

slow('readers that wait for each other have had their backlog when close() resolves', async () => {
  await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  const network = await db.joinNetwork('n');
  const [channel, table] = [network.channel('c', json()), network.table('t', json())];
  let count = 0;
  const hear = (): number => (count += 1);
  for (let left = 300; left > 0; left -= 1) {
    channel.subscribe(hear, { local: true });
    void loop(table.watch({ local: true }), hear);
  }
  for (const at of upTo(100)) table.set('key', at);
  await Promise.all(upTo(100).map((at) => channel.publish(at)));
  await new Promise<void>((go) => network.node.clock.afterPendingInput(go));
  await db.close();
  assert.equal(count, 60_000);
});

slow('stop() gives up on listeners that take too long, and warns', () =>
  withPair(async (a, _b, world) => {
    const [node, table, warnings] = [world.node('n1'), a.table('t', json()), [] as string[]];
    node.db.on('warning', ({ message }) => warnings.push(message));
    let count = 0;
    const work = (): void => {
      if ((count += 1) % 128 === 0) node.pause(100);
    };
    const subscription = table.subscribe(work, { local: true });
    for (const at of upTo(20_000)) table.set('key', at);
    const began = world.now;
    await node.db.stop();
    subscription.close();
    assert.ok(world.now - began < 10_000);
    assert.match(warnings.join(), /before its listeners/);
  }),
);

slow(
  'a table subscription is ready when its listener has had the existing entries, and no later change',
  () =>
    withPair(async (a) => {
      const table = a.table('t', json());
      await table.subscribe(() => assert.fail(), { prefix: 'none', batch: {} }).ready;
      for (const at of upTo(250)) table.set(`${at}`, at);
      let [batched, single] = [0, 0];
      await table.subscribe((all) => (batched += all.length), { local: true, batch: {} }).ready;
      assert.equal(batched, 250);
      // Each call causes another change, so this listener overflows, and never catches up.
      using endless = table.subscribe(() => new Promise(() => table.set('next', (single += 1))), {
        local: true,
        buffer: 9,
        overflow: 'resync',
      });
      await endless.ready;
      assert.equal(single, 250);
    }),
);

test('a table subscription that ends early is ready', () =>
  withPair(async (a) => {
    const [table, calls] = [a.table('t', json()), countCalls(a)];
    for (const at of upTo(9)) table.set(`${at}`, at);
    const closed = table.subscribe(calls.add, { local: true });
    const aborted = table.subscribe(calls.add, { local: true, signal: AbortSignal.abort() });
    const overflowed = table.subscribe(calls.add, { local: true, buffer: 1, overflow: 'end' });
    closed.close();
    for (const at of upTo(2)) table.set('more', at);
    await Promise.all([closed.ready, aborted.ready, overflowed.ready]);
    assert.equal(calls.total, 1);
  }));

for (const pauseMs of [0, 5]) {
  slow(
    `the budget starts over in each turn, so listeners that close a turn later miss nothing, with pauses of ${pauseMs} ms`,
    async () => {
      await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
      const channel = (await db.joinNetwork('n')).channel('c', json());
      const sizes = [100, 1_000, 600, 600];
      const heard = sizes.map(() => 0);
      const rooms = sizes.map((size, room) =>
        upTo(size).map(() =>
          channel.subscribe(() => (heard[room]! += 1), { topics: [`${room}`], local: true }),
        ),
      );
      for (const [room, listeners] of rooms.entries()) {
        if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
        await channel.publish('last', { topics: [`${room}`] });
        await new Promise((resolve) => setImmediate(resolve));
        for (const listener of listeners) listener.close();
      }
      assert.deepEqual(heard, sizes);
    },
  );
}

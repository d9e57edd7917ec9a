import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Change, Network, TableWatchOptions } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { withPair } from '../../support/readers.ts';
import { slow } from '../../support/slow.ts';

/** A run of `a` that is longer than a turn of the event loop allows, and then `a` and `b` at random. */
function letters(): string[] {
  const random = new SeededRandom(1);
  return Array.from({ length: 400 }, (_, at) => (at < 300 || randomBelow(random, 2) ? 'a' : 'b'));
}

const keyOf = (change: Change<unknown>): string => ('key' in change ? change.key : change.kind);

/** Subscribes to the table `t` with a new handle for each of the options. @returns what all listeners have heard */
function hearTable(network: Network, ...options: TableWatchOptions[]): string[] {
  const heard: string[] = [];
  for (const each of options)
    network
      .table('t', json())
      .subscribe((change) => heard.push(keyOf(change)), { local: true, ...each });
  return heard;
}

// @shows messages-2
test("a channel's listeners are called in the order of its messages, across topics and handles", async () => {
  await withPair(async (a, b, world) => {
    const heard: string[] = [];
    for (const topics of [['a'], ['b'], undefined]) {
      a.channel('c', json<number>()).subscribe(
        ({ message }) => {
          heard.push(`${topics?.[0] ?? 'all'} ${message}`);
          if (message === 7) throw new Error('a bug');
          return new Promise(() => undefined);
        },
        { topics, local: true },
      );
    }
    // A watch that nobody reads holds up no listener.
    a.channel('c').watch();
    for (const sender of [b, a]) {
      const channel = sender.channel('c', json());
      await Promise.all(letters().map((topic, at) => channel.publish(at, { topics: [topic] })));
      await world.sleep(100);
      assert.deepEqual(
        heard.splice(0),
        letters().flatMap((topic, at) => [`${topic} ${at}`, `all ${at}`]),
      );
    }
  });
});

// @shows messages-2
test("a table's listeners are called in the order of its changes, across prefixes and handles", async () => {
  await withPair(async (a, _b, world) => {
    const heard = hearTable(a, { prefix: 'a' }, { prefix: 'b' });
    const keys = letters().map((letter, at) => `${letter}${at}`);
    for (const key of keys) a.table('t', json()).set(key, 1);
    await world.sleep(10);
    assert.deepEqual(heard, keys);
  });
});

slow('initial entries, a resync and an unfinished batch hold up no other listener', async () => {
  await withPair(async (a, _b, world) => {
    const table = a.table('t', json());
    const fill = (value: number): void => {
      for (let at = 0; at < 500; at += 1) table.set(`a${at}`, value);
    };
    fill(1);
    table.subscribe(() => undefined, { local: true, batch: { ms: 60_000, max: 9_999 } });
    const heard = hearTable(a, { prefix: 'a', buffer: 9 }, { prefix: 'b' });
    for (const value of [1, 2]) {
      fill(value);
      table.set('b', value);
      await world.sleep(10);
      assert.ok(heard.slice(0, 3).includes('b') && heard.length > 500);
      assert.equal(heard.splice(0).includes('resync'), value === 2);
    }
    for (const key of ['a1', 'a2', 'a3', 'b', 'a4']) table.set(key, 3);
    await world.sleep(10);
    assert.deepEqual(heard, ['a1', 'a2', 'a3', 'b', 'a4']);
  });
});

slow(
  'a subscription that overflows or is closed with a backlog leaves the others in order',
  async () => {
    await withPair(async (a, _b, world) => {
      const stop = new AbortController();
      const heard = hearTable(
        a,
        { prefix: 'a' },
        { prefix: 'b' },
        { prefix: 'c', buffer: 1, overflow: 'end' },
        { signal: stop.signal },
      );
      for (const key of ['a1', 'c1', 'a2', 'c2', 'c3', 'a3', 'b1'])
        a.table('t', json()).set(key, 1);
      stop.abort();
      await world.sleep(10);
      assert.deepEqual(heard, ['a1', 'c1', 'a2', 'a3', 'b1']);
    });
  },
);

slow('a backlog lets timers and other channels run', async () => {
  await withPair(async (a, _b, world) => {
    const [busy, quiet] = [a.channel('busy', json()), a.channel('quiet', json())];
    let count = 0;
    const seenAt: number[] = [];
    busy.subscribe(
      () => {
        if ((count += 1) === 1) a.node.clock.afterPendingInput(() => seenAt.push(count));
      },
      { local: true },
    );
    quiet.subscribe(() => seenAt.push(count), { local: true });
    for (let at = 0; at < 1_000; at += 1) void busy.publish(at);
    await quiet.publish(1);
    await world.sleep(10);
    assert.deepEqual([...seenAt, count], [1, 128, 1_000]);
  });
});

slow('what arrived during a join keeps its order across subscriptions', async () => {
  await withPair(async (a, _b, world) => {
    const { db } = await world.spawn();
    // A member that does not answer keeps the join waiting.
    world.node('n2').pause(3_000);
    const joining = db.joinNetwork('n');
    await world.until(() => a.peers().includes(db.name));
    for (const topic of 'bbaba') await a.channel('c', json()).publish(1, { topics: [topic] });
    const channel = (await joining).channel('c');
    let heard = '';
    for (const topic of 'ab') channel.subscribe(() => (heard += topic), { topics: [topic] });
    await world.sleep(10);
    assert.equal(heard, 'bbaba');
  });
});

import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';

import { NetworkPubSub } from '../../../src/drivers/graphql-subscriptions/index.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { countCalls, upTo, withPair } from '../../support/readers.ts';
import { slow } from '../../support/slow.ts';

slow(
  'a frozen replica does not delay a GraphQL subscription, which hears what is published in the next line',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const open = world.nodes.map(async ({ db }) => new NetworkPubSub(await db.joinNetwork('n')));
      const [a, b, c] = await Promise.all(open);
      for (const each of [b!, c!]) await each.publish('earlier', 1);
      await world.sleep(100);
      world.node('n3').pause(20_000);
      const [heard, began] = [[] as unknown[], world.now];
      await a!.subscribe(7, (payload) => heard.push(payload));
      assert.equal(world.now, began);
      await a!.publish(7, 'own');
      await b!.publish('7', undefined);
      await b!.publish('other', 1);
      await world.sleep(100);
      assert.deepEqual(heard, ['own', null]);
    });
  },
);

test('GraphQL clients get one object with sharePayloads, and otherwise a copy each', () =>
  withPair(async (a, b, world) => {
    for (const sharePayloads of [true, undefined]) {
      const pubsub = new NetworkPubSub(a, 'graphql', json(), { sharePayloads });
      const payloads: unknown[] = [];
      await pubsub.subscribe('news', (payload: { id: number }) => payloads.push(payload), {});
      const next = pubsub.asyncIterableIterator('news').next();
      await new NetworkPubSub(b).publish('news', { id: 1 });
      await world.sleep(100);
      payloads.push((await next).value);
      assert.deepEqual(payloads, [{ id: 1 }, { id: 1 }]);
      assert.equal(new Set(payloads).size, sharePayloads ? 1 : 2);
    }
  }));

slow(
  'many GraphQL clients are served over several turns, in order across triggers, and before stop() resolves',
  () =>
    withPair(async (a, _b, world) => {
      const [pubsub, calls, heard] = [new NetworkPubSub(a), countCalls(a), [] as number[]];
      for (const trigger of [0, 1])
        for (const client of upTo(300))
          void pubsub.subscribe(trigger, (at: number) => calls.add(heard.push(300 * at + client)));
      await world
        .node('n1')
        .db.stop(() => Promise.all(upTo(9).map((at) => pubsub.publish(at % 2, at))));
      assert.deepEqual(heard, upTo(2_700));
      assert.equal(calls.mostInOneTurn, 1_024);
      await assert.rejects(pubsub.subscribe(0, calls.add), { code: /ERR_LEFT|ERR_CLOSED/ });
    }),
);

test('GraphQL clients of one trigger keep their own context, failures, beginning and end', () =>
  withPair(async (a, _b, world) => {
    const [pubsub, heard] = [new NetworkPubSub(a), [] as string[]];
    const client = new AsyncLocalStorage<string>();
    world.node('n1').db.on('warning', ({ code }) => heard.push(code));
    const join = (name: string, then?: () => void): Promise<number> =>
      client.run(name, () =>
        pubsub.subscribe('news', (at: number) => {
          heard.push(`${client.getStore()} ${at}`);
          then?.();
        }),
      );
    await join('first', () => pubsub.unsubscribe(gone));
    const gone = await join('gone');
    await join('faulty', () => assert.fail('a bug'));
    await pubsub.publish('news', 1);
    await join('late');
    await pubsub.publish('news', 2);
    await world.sleep(100);
    await pubsub.close();
    await join('new');
    await pubsub.publish('news', 3);
    await world.sleep(100);
    client.disable();
    assert.ok(heard.includes('WARN_LISTENER'));
    assert.deepEqual(
      heard.filter((each) => each !== 'WARN_LISTENER'),
      ['first 1', 'faulty 1', 'first 2', 'faulty 2', 'late 2', 'new 3'],
    );
  }));

test('a GraphQL iterator subscribes when it is first read, keeps unread payloads, and unsubscribes however it ends', (t) =>
  withPair(async (a, _b, world) => {
    const pubsub = new NetworkPubSub(a);
    const { mock: unsubscribed } = t.mock.method(pubsub, 'unsubscribe');
    const payloads = pubsub.asyncIterableIterator(['x', 'y']);
    await pubsub.publish('x', 'too early');
    const reads = [payloads.next(), payloads.next()];
    for (const at of upTo(3)) await pubsub.publish(at % 2 ? 'x' : 'y', at);
    await world.sleep(10);
    reads.push(payloads.next(), payloads.next(), payloads.return(), payloads.next());
    const results = (await Promise.all(reads)).map(({ done, value }): unknown =>
      done ? 'end' : value,
    );
    assert.deepEqual(results, [0, 1, 2, 'end', 'end', 'end']);
    assert.equal(unsubscribed.callCount(), 2);

    const thrown = pubsub.asyncIterableIterator('x');
    const first = thrown.next();
    await assert.rejects(thrown.throw(new Error('gone')), /gone/);
    assert.equal((await first).done, true);
    const refused = pubsub.asyncIterableIterator(['x', 'too long'.repeat(200)]);
    await assert.rejects(refused.next(), { code: 'ERR_ARGUMENT_INVALID' });
    assert.equal(unsubscribed.callCount(), 4);
  }));

test('a GraphQL payload with NaN or an error arrives as it does through Redis', () =>
  withPair(async (a, b, world) => {
    const payloads: unknown[] = [];
    await new NetworkPubSub(a).subscribe('news', (payload) => payloads.push(payload));
    await new NetworkPubSub(b).publish('news', { mean: NaN, error: new Error('declined') });
    await world.sleep(100);
    assert.deepEqual(payloads, [{ mean: null, error: {} }]);
  }));

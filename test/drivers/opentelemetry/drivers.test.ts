import assert from 'node:assert/strict';

import { NetworkPubSub } from '../../../src/drivers/graphql-subscriptions/index.ts';
import { NetworkStore } from '../../../src/drivers/keyv/index.ts';
import { NetworkThrottlerStorage } from '../../../src/drivers/nestjs-throttler/index.ts';
import { slow } from '../../support/slow.ts';
import { traced } from './scene.ts';

slow(
  "a Nest request's or event's trace reaches its handler, with one server and with several",
  async () => {
    const { NetworkClient, NetworkServer } = await import('../../../src/drivers/nestjs/index.ts');
    await traced(async ({ networks: [a, ...others], world, request, current, paths }) => {
      const [client, events] = [new NetworkClient(a), [] as string[]];
      const ask = (name: string): Promise<string> =>
        request(
          name,
          () =>
            new Promise((resolve) => {
              client
                .send<string>('who', 1)
                .subscribe((answer) => resolve(`${answer} ${current()}`));
            }),
        );
      for (const network of others) {
        const server = new NetworkServer(network);
        server.addHandler('who', () => world.sleep(5).then(current));
        server.addHandler('sold', async () => events.push(current()), true);
        await new Promise((resolve) => server.listen(resolve));
        assert.deepEqual(await Promise.all(['x', 'y'].map(ask)), ['x x', 'y y']);
      }
      request('z', () => client.emit('sold', 1));
      await world.sleep(100);
      assert.deepEqual(events, ['z', 'z']);
      assert.deepEqual(
        paths().filter((path) => /^x > .* > /.test(path)),
        ['x > n/nestjs:who > n/nestjs:*', 'x > n/nestjs:who > n/nestjs:who'],
      );
    });
  },
);

slow(
  "a request's trace has the work of GraphQL and Keyv, and none of a rate limiter's background traffic",
  () =>
    traced(async ({ networks: [a, b], world, request, paths }) => {
      await request('subscribe', () => new NetworkPubSub(b).subscribe('news', () => undefined));
      await request('r', async () => {
        await new NetworkPubSub(a).publish('news', 1);
        await new NetworkStore(a).set('key', 'cached');
        for (const network of [a, b])
          await new NetworkThrottlerStorage(network, []).increment(
            'ada',
            60_000,
            9,
            1_000,
            'default',
          );
      });
      await world.sleep(10_000);
      assert.deepEqual(paths(), [
        'r > flush n',
        'r > publish graphql',
        'r > publish graphql > process graphql',
      ]);
    }),
);

slow(
  'a GraphQL message makes one span for all clients of a replica, whose listeners run in its trace',
  () =>
    traced(async ({ networks: [a, b], world, request, current, paths }) => {
      const [pubsub, traces] = [new NetworkPubSub(b), [] as string[]];
      for (const client of 'xyz')
        await request(client, () => pubsub.subscribe('news', () => traces.push(current())));
      await request('r', () => new NetworkPubSub(a).publish('news', 1));
      await world.sleep(100);
      assert.deepEqual(traces, ['r', 'r', 'r']);
      assert.deepEqual(paths(), ['r > publish graphql', 'r > publish graphql > process graphql']);
    }),
);

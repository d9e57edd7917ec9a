import { Test } from '@nestjs/testing';
import { Keyv } from 'keyv';
import { NetworkDB } from 'networkdb';
import { NetworkPubSub } from 'networkdb/graphql-subscriptions';
import { NetworkStore } from 'networkdb/keyv';
import { NetworkClient, NetworkServer } from 'networkdb/nestjs';
import { NetworkThrottlerStorage } from 'networkdb/nestjs-throttler';
import { firstValueFrom } from 'rxjs';

it('runs each driver', async () => {
  await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  const network = await db.joinNetwork('shop');

  const strategy = new NetworkServer(network);
  strategy.addHandler('double', async (value: number) => 2 * value);
  const app = (await Test.createTestingModule({}).compile()).createNestMicroservice({ strategy });
  await app.listen();
  expect(await firstValueFrom(new NetworkClient(network).send('double', 6))).toBe(12);
  await app.close();

  const cache = new Keyv(new NetworkStore(network));
  await cache.set('price', 12);
  expect(await cache.get('price')).toBe(12);

  const storage = new NetworkThrottlerStorage(network, [60_000]);
  expect((await storage.increment('ada', 60_000, 1, 0, 'default')).totalHits).toBe(1);

  const pubsub = new NetworkPubSub(network);
  const next = pubsub.asyncIterableIterator<string>('news').next();
  await pubsub.publish('news', 'hello');
  expect((await next).value).toBe('hello');
}, 60_000);

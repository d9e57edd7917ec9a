import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NetworkPubSub } from '../../../src/drivers/graphql-subscriptions/index.ts';
import { NetworkDB } from '../../../src/index.ts';
import { TRACING } from '../../../src/networkdb/tracing/events.ts';

// The node is real, because a listener that throws fails a simulation.
test('each failure of a GraphQL listener is traced and reported once, whatever the first listener does', async (t) => {
  const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  t.after(() => db.close());
  const [traced, reported] = [[] as unknown[], [] as string[]];
  t.after(
    TRACING.deliver.subscribe(
      () => undefined,
      ({ node, error }) => node === db.node && traced.push(error),
    ),
  );
  const bothReported = new Promise<void>((resolve) => {
    db.on('warning', ({ code }) => reported.push(code) === 2 && resolve());
  });
  const pubsub = new NetworkPubSub(await db.joinNetwork('n'));
  const [thrown, rejected] = [new Error('thrown'), new Error('rejected')];
  await pubsub.subscribe('news', () => new Promise(() => undefined));
  await pubsub.subscribe('news', () => assert.fail(thrown));
  await pubsub.subscribe('news', () => undefined);
  await pubsub.subscribe('news', () => Promise.reject(rejected));
  await pubsub.publish('news', 1);
  await bothReported;
  assert.deepEqual(traced, [thrown, rejected]);
  assert.deepEqual(reported, ['WARN_LISTENER', 'WARN_LISTENER']);
});

// Programs that come from connect-redis 9 await the store's methods, without a callback.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { sessionStore } from '../../../src/drivers/express-session/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { data } from './stores.ts';

type Method = 'get' | 'set' | 'compareAndSet' | 'touch' | 'destroy' | 'all' | 'length' | 'clear';

async function untypedStore({ db }: SimNode) {
  const store: unknown = sessionStore(await db.joinNetwork('web'));
  return store as Record<Method, (...args: unknown[]) => Promise<unknown> | undefined>;
}

test('an awaited call gives its result, and waits for the other members', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = [await untypedStore(world.node('n1')), await untypedStore(world.node('n2'))];
    await a.set('s', data('ann'));
    assert.deepEqual(await b.all(), [{ ...data('ann'), id: 's' }]);
    await a.compareAndSet('s', 's', data('bob'));
    assert.deepEqual(await b.get('s'), data('bob'));
    await a.touch('s', data('bob', 900_000));
    assert.deepEqual(await b.get('s'), data('bob', 900_000));
    await a.destroy('s');
    assert.equal(await b.get('s'), null);
    await a.set('t', data('tom'));
    await a.clear();
    assert.equal(await b.length(), 0);
    // `util.promisify` warns of a function that also returns a promise.
    assert.equal(
      a.length(() => undefined),
      undefined,
    );
  });
});

test('an awaited call that fails is logged, and does not reject', async (t) => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const store = await untypedStore(world.node('n1'));
    await db.leave();
    const { mock } = t.mock.method(db.node.logger, 'error', () => undefined);
    assert.equal(await store.set('s', data('ann')), undefined);
    assert.equal(await store.destroy('s'), undefined);
    assert.equal(mock.callCount(), 2);
  });
});

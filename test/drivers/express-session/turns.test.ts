// The reads of one turn of the event loop, on Node.js and in the simulator.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';

import { NetworkDB } from '../../../src/index.ts';
import { sessionStore } from '../../../src/drivers/express-session/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { data, promised, storesOf, withPromises } from './stores.ts';

/** Three requests begin in one turn, and each appends its name to the session's user. */
async function checkParallelRequests(db: NetworkDB): Promise<void> {
  const store = sessionStore(await db.joinNetwork('web'));
  const { set, user } = withPromises(store);
  const context = new AsyncLocalStorage<string>();
  const request = (): Promise<unknown> =>
    new Promise((resolve) => {
      store.get('s', (_, session) => {
        const before = (session as unknown as { user: string }).user;
        store.set('s', data(`${before}${context.getStore()}`), resolve);
      });
    });
  await set('s', data(''));
  await Promise.all(['a', 'b', 'c'].map((name) => context.run(name, request)));
  context.disable();
  assert.equal(await user('s'), 'abc');
}

test('each read of a turn follows the handler before it, in its own context, under fake timers', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'setImmediate'] });
  await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  await checkParallelRequests(db);
});

test('each read of a turn follows the handler before it, in its own context, in the simulator', async () => {
  await simulate({ nodes: 1 }, (world) => checkParallelRequests(world.nodes[0]!.db));
});

test('a read does not see the calls that its caller makes after it', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { set, user, destroy, clear } = promised(await world.node('n1').db.joinNetwork('web'));
    await Promise.all([set('s', data('ann')), set('t', data('tom'))]);
    const calls = [user('s'), set('s', data('bob')), user('s'), destroy('s'), user('s')];
    const [first, , second, , third, other] = await Promise.all([...calls, user('t'), clear()]);
    assert.deepEqual([first, second, third, other], ['ann', 'bob', undefined, 'tom']);
  });
});

for (const change of ['save', 'logout'] as const) {
  test(`a read sees another replica's ${change} that arrives later in its turn`, async () => {
    await simulate({ seed: 1, nodes: 2, network: { latencyMs: 2 } }, async (world) => {
      const [writer, reader] = await storesOf(world);
      await writer.set('s', data('ann'));
      // The reader renders a page. Afterwards it finds the request first, and then the change.
      const node = world.node('n2');
      const name = node.sleep(1).then(() => reader.user('s'));
      node.pause(10);
      await (change === 'save' ? writer.set('s', data('bob')) : writer.destroy('s'));
      assert.equal(await name, change === 'save' ? 'bob' : undefined);
    });
  });
}

for (const logout of ['destroy', 'clear'] as const) {
  test(`a read sees the ${logout}() of the handler before it, also through another store`, async () => {
    await simulate({ nodes: 1 }, async (world) => {
      const network = await world.node('n1').db.joinNetwork('web');
      const [one, other] = [promised(network), promised(network)];
      await one.set('s', data('ann'));
      const ended = one.user('s').then(() => (logout === 'clear' ? one.clear() : one.destroy('s')));
      assert.equal(await other.user('s'), undefined);
      await ended;
    });
  });
}

for (const end of ['close', 'leave'] as const) {
  test(`a read just before ${end}() gets its session`, async () => {
    await simulate({ nodes: 1 }, async (world) => {
      const { db } = world.node('n1');
      const network = await db.joinNetwork('web');
      const { set, user } = promised(network);
      await set('s', data('ann'));
      const name = user('s');
      if (end === 'close') await db.close();
      else network.leave();
      assert.equal(await name, 'ann');
    });
  });
}

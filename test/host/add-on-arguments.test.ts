// The usual mistakes in the first call of an add-on get a message that names the cause.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cronCoordinator } from '../../src/add-ons/cron/index.ts';
import { sessionStore } from '../../src/drivers/express-session/index.ts';
import { NetworkPubSub } from '../../src/drivers/graphql-subscriptions/index.ts';
import { NetworkStore } from '../../src/drivers/keyv/index.ts';
import { NetworkThrottlerStorage } from '../../src/drivers/nestjs-throttler/index.ts';
import { expressStore, rateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { createAdapter } from '../../src/drivers/socket.io/index.ts';

const ADD_ONS = { cronCoordinator, createAdapter, expressStore, rateLimiter, sessionStore };

for (const [name, addOn] of Object.entries(ADD_ONS)) {
  const create = addOn as (...given: unknown[]) => unknown;

  test(`${name}() says what is wrong with its network or its options`, async () => {
    await simulate({ nodes: 1 }, async (world) => {
      const { db } = world.node('n1');
      const joining = db.joinNetwork('web');
      const network = await joining;
      for (const [given, advice] of [
        [db, 'not the node'],
        [joining, 'not a promise'],
        [{ db, network }, 'such as the field network'],
        ['web', 'such as'],
        [undefined, 'such as'],
      ] as const) {
        const message = new RegExp(`^${name}: the first argument must be a network, ${advice}`);
        assert.throws(() => create(given), { code: 'ERR_ARGUMENT_INVALID', message });
      }
      for (const options of [null, 'api'])
        assert.throws(() => create(network, options), { code: /^ERR_/, message: /an object/ });
    });
  });
}

test('a driver says that a promise is not a network', () => {
  for (const Driver of [NetworkPubSub, NetworkStore, NetworkThrottlerStorage]) {
    const message = new RegExp(
      `^${Driver.name}: the first argument must be a network, not a promise`,
    );
    assert.throws(() => Reflect.construct(Driver, [Promise.resolve()]), { message });
  }
});

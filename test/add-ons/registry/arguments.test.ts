import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json, utf8 } from '../../../src/index.ts';
import { slow } from '../../support/slow.ts';
import { withFleet } from './fleet.ts';

const ALONE = { gateways: 0, backends: 1 };

test('a misspelt or misplaced option is refused, not ignored', () =>
  withFleet(ALONE, async ({ backend: { orders } }) => {
    const invalid = { code: 'ERR_ARGUMENT_INVALID' };
    assert.throws(() => orders.pick({ exept: 1 } as never), invalid);
    for (const options of [null, { signal: new AbortController() }, { singal: 1 }]) {
      assert.throws(() => orders.subscribe(() => 1, options as never), invalid);
      await assert.rejects(orders.waitForInstance(options as never), invalid);
    }
    for (const options of [null, false, () => true])
      assert.throws(() => orders.register({ name: 'n1' }, options as never), {
        code: 'ERR_CONFIG_INVALID',
        message: /options.* an object/,
      });
  }));

test('a codec that fails is named as the cause', () =>
  withFleet(ALONE, ({ backend: { network } }) => {
    const text = registry(network, 'a', { ...utf8(), encode: (value) => value as never });
    assert.throws(() => text.register('x'), { code: 'ERR_TABLE_CODEC' });
    assert.throws(() => registry(network, 'b', json()).register(undefined), /JSON/i);
  }));

slow('pick() keeps its turns if nothing has been tried yet', () =>
  withFleet({ gateways: 1, backends: 2 }, ({ gateway: { orders } }) => {
    const picks = [undefined, [], undefined, new Set<never>()].map((except) =>
      orders.pick({ except }),
    );
    assert.notEqual(picks[0], picks[1]);
    assert.deepEqual(picks.slice(2), picks.slice(0, 2));
  }),
);

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../src/index.ts';
import { simulate } from '../../src/simulator/index.ts';

test('a number or a date in place of the options of a write or touch is refused', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('web');
    const table = network.table('codes', utf8(), { ttlMs: 1_000 });
    const refusal = { code: 'ERR_ARGUMENT_INVALID', message: /such as \{ ttlMs \}/ };
    table.set('k', 'old');
    for (const time of [60_000, new Date(world.date + 60_000)]) {
      assert.throws(() => table.set('k', 'new', time as never), refusal);
      assert.throws(() => table.touch('k', time as never), refusal);
    }
    assert.equal(table.get('k'), 'old');
  });
});

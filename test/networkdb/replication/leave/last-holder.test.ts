import assert from 'node:assert/strict';
import { test } from 'node:test';

import { withMembers } from '../outboxes/members.ts';

test('only the last member that leaves a network warns of its lasting entries, and none with a file', async () => {
  for (const hasFile of [false, true]) {
    const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
      a.lasting.set('checkout', 'off');
      await a.network.flush();
      a.network.leave();
      await world.until(() => b.network.peers().length === 1);
      b.network.leave();
      await world.sleep(10);
      assert.deepEqual([a.warnings, b.warnings], [[], hasFile ? [] : ['WARN_LASTING_LOST']]);
    };
    await withMembers(2, run, hasFile ? { tables: { file: '/tables' } } : {});
  }
});

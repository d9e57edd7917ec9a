import assert from 'node:assert/strict';

import { slow } from '../../../support/slow.ts';
import { fill, memberOf, withMembers } from '../spread/outboxes/members.ts';

slow('a joiner gets tables that are larger than limits.maxStreamMessageBytes', async () => {
  for (const maxStreamMessageBytes of [65_536, 524_288]) {
    const run: Parameters<typeof withMembers>[1] = async (world, [a]) => {
      fill(a.lasting, 300, 'x'.repeat(5_000));
      const { lasting, warnings } = await memberOf(await world.spawn());
      assert.deepEqual([lasting.size, warnings], [300, []]);
    };
    await withMembers(1, run, { limits: { maxStreamMessageBytes } });
  }
});

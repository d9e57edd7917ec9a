import assert from 'node:assert/strict';

import { simulate } from '../../../../src/simulator/index.ts';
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

slow('a distant joiner waits for fewer handshakes than a near one', async () => {
  const streams: number[] = [];
  for (const latencyMs of [1, 30]) {
    const config = { compression: false };
    await simulate({ seed: 1, config, network: { latencyMs } }, async (world) => {
      const { node, table } = await memberOf(await world.spawn());
      fill(table, 200, 'x'.repeat(10_000));
      const joiner = await world.spawn();
      await world.sleep(5_000);
      const dialled = () => node.db.stats().membership.counters['streams.dialled'] ?? 0;
      const before = dialled();
      assert.equal((await memberOf(joiner)).table.size, 200);
      streams.push(dialled() - before);
    });
  }
  const [near = 0, distant = 0] = streams;
  assert.ok(distant < near, `${distant} and ${near} streams`);
});

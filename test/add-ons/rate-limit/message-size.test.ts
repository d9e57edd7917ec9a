import assert from 'node:assert/strict';
import { test } from 'node:test';

import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { simulate } from '../../../src/simulator/index.ts';

test('a limiter warns if its hits do not fit into a message', async () => {
  const config = { limits: { maxStreamMessageBytes: 65_536 } };
  await simulate({ nodes: 2, config }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const [limiter] = networks.map((each) => rateLimiter(each, { name: 'api', windowMs: 60_000 }));
    const warnings: string[] = [];
    world.node('n1').db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    await world.sleep(1_000);
    for (let key = 0; key < 200; key += 1) limiter!.hit(`${key}`.padEnd(500, '.'));
    await world.sleep(1_000);
    assert.match(warnings.join(), /^WARN_LIMIT rate limit: other members miss hits/);
  });
});

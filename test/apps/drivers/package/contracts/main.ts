import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ENHANCERS } from './enhancers.ts';
import { HANDLERS } from './handlers.ts';
import { SHUTDOWNS } from './shutdowns.ts';
import type { Contract, TransportName } from './stage.ts';
import { openStage } from './stage.ts';

/* One script for our NestJS transport, and Nest's own for Redis and NATS. docs/use/nestjs.md lists the differences. */

async function playOn(name: TransportName, play: Contract['play']): Promise<unknown> {
  const stage = await openStage(name);
  return play(stage).finally(stage.close);
}

for (const { name, play, answer, difference } of [...HANDLERS, ...ENHANCERS, ...SHUTDOWNS]) {
  await test(name, { timeout: 60_000 }, async (t) => {
    // Nest's own transports behave differently in its earlier version, so that one runs without them.
    if (process.env['REDIS_PORT'] === undefined) {
      assert.deepEqual(await playOn('networkdb', play), answer);
      return;
    }
    const names = ['networkdb', 'redis', 'nats'] as const;
    const [networkdb, redis, nats] = await Promise.all(names.map((each) => playOn(each, play)));
    const { reason, ...others } = difference ?? {};
    assert.deepEqual(
      { networkdb, redis, nats },
      { networkdb: answer, redis: answer, nats: answer, ...others },
    );
    if (reason !== undefined) t.diagnostic(`differs: ${reason}`);
  });
}

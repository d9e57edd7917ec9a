import { setTimeout as delay } from 'node:timers/promises';

import { joinCluster, json } from '../../src/index.ts';

/* A replica that is set up by its environment alone. Node prints its warnings. */

/** Longer than a member takes to question its own address. */
const SETTLE_MS = 4_000;

const { db, network } = await joinCluster('shop', { waitForReady: false });
const echo = network.service<string, string>('echo', json());
echo.serve((text) => text);
await delay(SETTLE_MS);
console.log(network.standing);

for (;;) {
  const other = network.peers().find((name) => name !== db.name);
  const reply = other && (await echo.call(other, 'hello', { timeoutMs: 1_000 }).catch(() => null));
  const isProbed = (db.stats().membership.counters['pings.answered'] ?? 0) > 0;
  console.log(reply === 'hello' && isProbed ? 'together' : 'apart');
  await delay(200);
}

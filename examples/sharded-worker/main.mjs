import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';

import { joinCluster } from 'networkdb';

/* Workers divide 32 shards among themselves. When one starts, stops or dies, only its share moves. */

const SHARDS = Array.from({ length: 32 }, (_, number) => `shard-${number}`);

const port = Number(process.env.GOSSIP_PORT ?? 7946);
const { db, network } = await joinCluster('workers', {
  bindAddress: process.env.GOSSIP_HOST,
  bindPorts: { from: port, to: port + 7 },
});

/** Two workers can hold a shard for a moment during a hand-over, so the work must be safe to do twice. */
async function work(shard, signal) {
  console.log(`start ${shard}`);
  while (!signal.aborted) await delay(200); // a real worker handles the shard's next batch here
  console.log(`stop ${shard}`);
}

const shards = new Map();

async function follow() {
  for await (const { gained, lost } of network.watchOwned(SHARDS)) {
    for (const shard of lost) shards.get(shard).controller.abort();
    for (const shard of gained) {
      const controller = new AbortController();
      // A shard that comes back at once waits for its last batch.
      const before = shards.get(shard)?.done ?? Promise.resolve();
      shards.set(shard, { controller, done: before.then(() => work(shard, controller.signal)) });
    }
  }
}

void follow();
console.log('ready');

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
// The others take the shards while this worker finishes its batches.
await db
  .stop(async () => {
    for (const { controller } of shards.values()) controller.abort();
    await Promise.all([...shards.values()].map(({ done }) => done));
  })
  .catch(console.error);

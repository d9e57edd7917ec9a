import { joinCluster, json } from 'networkdb';
import nextCache from 'next/dist/server/lib/cache-handlers/default.js';

import { setPublisher } from './publish.mjs';

/** Shares revalidated tags with the other instances. They find each other through NETWORKDB_SEEDS. */
export async function shareTags() {
  const port = Number(process.env.GOSSIP_PORT ?? 7946);
  const { db, network } = await joinCluster('next', {
    bindAddress: process.env.GOSSIP_HOST,
    bindPorts: { from: port, to: port + 7 },
  });
  // The entries outlive their writers, so an instance that starts later drops what its build cached.
  const table = network.table('tags', json(), { lifetime: 'network' });
  void follow(table, db.name);
  setPublisher(async (tags, durations) => {
    for (const tag of tags) table.set(tag, { durations, at: Date.now() });
    // Next.js waits for this before it exits. An instance that does not confirm catches up later.
    await network.flush({ timeoutMs: 1_000 }).catch(() => undefined);
  });
}

async function follow(table, ownName) {
  // All caches of a process share one list of revalidated tags, so any handler can update it.
  const handler = nextCache.createDefaultCacheHandler(1);
  for await (const { kind, key, owner, value } of table.watch({ overflow: 'resync' })) {
    if (kind !== 'resync' && owner !== ownName) await handler.updateTags([key], value?.durations);
  }
}

import { setTimeout as delay } from 'node:timers/promises';

import type { OnApplicationShutdown, OnModuleDestroy } from '@nestjs/common';
import { Global, Module } from '@nestjs/common';
import { Network, NetworkDB } from 'networkdb';
import { CronCoordinator, cronCoordinator } from 'networkdb/cron';

/** How long the load balancer needs to notice that /ready fails. */
const DRAIN_MS = Number(process.env.DRAIN_MS ?? 5_000);

/** Replicas on other hosts are found through NETWORKDB_SEEDS. */
function createNode(): Promise<NetworkDB> {
  const port = Number(process.env.GOSSIP_PORT ?? 7946);
  return NetworkDB.create({
    bindAddress: process.env.GOSSIP_HOST ?? '0.0.0.0',
    bindPorts: { from: port, to: port + 7 },
    encryption: { keys: process.env.CLUSTER_KEYS?.split(',') ?? [] },
  });
}

/** Lets any provider inject the node, its network and the cron coordinator. */
@Global()
@Module({
  providers: [
    { provide: NetworkDB, useFactory: createNode },
    { provide: Network, inject: [NetworkDB], useFactory: (db: NetworkDB) => db.joinNetwork('app') },
    { provide: CronCoordinator, inject: [Network], useFactory: cronCoordinator },
  ],
  exports: [NetworkDB, Network, CronCoordinator],
})
export class ClusterModule implements OnModuleDestroy, OnApplicationShutdown {
  constructor(private readonly db: NetworkDB) {}

  /** Nest calls this first, while it still serves requests. */
  async onModuleDestroy(): Promise<void> {
    this.db.drain();
    await delay(DRAIN_MS);
  }

  /** Nest calls this last, when no request reads from the node any more. */
  async onApplicationShutdown(): Promise<void> {
    await this.db.stop().catch(console.error);
  }
}

// A service without seeds, for `e2e/local-start.test.ts`. It reports when it is ready, warns, or is asked to.
import cluster from 'node:cluster';
import { existsSync } from 'node:fs';

import type { JoinedCluster, PortRange } from '../../../src/index.ts';
import { joinCluster, json, NetworkDB } from '../../../src/index.ts';

export interface Orders {
  readonly name: string;
  /** A hexadecimal digit, which is repeated to make the key. */
  readonly key: string;
  readonly bindPorts: PortRange;
  /** Whether it blocks its event loop once it is ready, until `thawFile` exists. */
  readonly freezes?: boolean;
  readonly thawFile: string;
  readonly isWorker?: boolean;
  readonly usesCreate?: boolean;
}

export interface Report {
  readonly members?: number;
  readonly flag?: unknown;
  readonly warning?: string;
}

const orders = JSON.parse(process.argv[2] ?? '') as Orders;

async function tell(report: Report): Promise<void> {
  await new Promise((resolve) => process.send?.(report, resolve));
}

async function start(): Promise<Pick<JoinedCluster, 'db' | 'network'>> {
  const quiet = (): void => undefined;
  // A busy machine causes other warnings.
  const warn = (_: unknown, warning: string): void => {
    if (/still joining|are refused/.test(warning)) void tell({ warning });
  };
  const options = {
    bindAddress: '127.0.0.1',
    bindPorts: orders.bindPorts,
    encryption: { keys: [orders.key.repeat(64)] },
    logger: { debug: quiet, info: quiet, warn, error: warn },
  };
  if (orders.usesCreate !== true)
    return joinCluster(orders.name, { ...options, timeoutMs: 35_000 });
  const db = await NetworkDB.create(options);
  return { db, network: await db.joinNetwork(orders.name) };
}

async function serve(): Promise<void> {
  const { db, network } = await start();
  const flags = network.table('flags', json(), { lifetime: 'network' });
  const report = async (): Promise<void> =>
    tell({ members: db.members().length, flag: flags.get('checkout') ?? null });
  process.on('message', () => void report());
  const told = report();
  flags.set('checkout', orders.name);
  await told;
  const cell = new Int32Array(new SharedArrayBuffer(4));
  // Only a process that has lost its test may reach this limit. Under Wine, two more starts can take minutes.
  const endsAt = Date.now() + 600_000;
  while (orders.freezes === true && !existsSync(orders.thawFile) && Date.now() < endsAt)
    Atomics.wait(cell, 0, 0, 100);
}

process.on('disconnect', () => process.exit());
if (orders.isWorker === true && cluster.isPrimary) {
  const worker = cluster.fork().on('message', (report: Report) => void tell(report));
  worker.on('exit', () => process.exit(1));
} else await serve();

import { sample } from '../../../src/runtime/index.ts';
import type { TableNode } from '../../../sim/tables/cluster.ts';
import { TableCluster, tableOf } from '../../../sim/tables/cluster.ts';
import { entryOf, fill } from '../../../sim/tables/entries.ts';
import { PacketReader } from '../../../sim/tables/packets.ts';

/* Two scenarios: a member misses some writes, and a member joins. */

/** The missed writes: new keys of one owner, or overwrites or deletes of random keys by their owners. */
export const PATTERNS = ['append', 'overwrite', 'delete'] as const;

/** One run. */
export interface RepairInput {
  readonly scenario: (typeof PATTERNS)[number] | 'join';
  readonly nodes: number;
  readonly entries: number;
  /** Missed writes. */
  readonly writes: number;
  readonly seed: number;
}

const COUNTERS = {
  comparisonBytes: 'tables.comparisons.bytes',
  entryBytes: 'tables.sync.bytes',
  fetched: 'tables.comparisons.fetched',
} as const;

/** How much the counters of all members grew during the measured phase. */
export type RepairOutcome = Readonly<Record<keyof typeof COUNTERS, number>>;

const LIMIT_MS = 300_000;

/** Plays one run. */
export async function playRepair(input: RepairInput): Promise<RepairOutcome> {
  const { scenario, nodes, entries, seed } = input;
  const cluster = await TableCluster.form({ nodes, seed });
  await cluster.joinNetwork();
  fill(cluster, entries, cluster.random);
  // The links that carried the entries must close, or they would carry the writes that a member is to miss.
  cluster.clock.runFor(300_000);
  try {
    if (scenario === 'join') return await join(cluster);
    return repair(cluster, input);
  } finally {
    cluster.crash();
  }
}

function repair(cluster: TableCluster, { scenario, writes }: RepairInput): RepairOutcome {
  const [lagging, ...writers] = cluster.nodes as [TableNode, TableNode, ...TableNode[]];
  const accepted = (): number => lagging.db.stats().tables.counters['tables.accepted'] ?? 0;
  const goal = accepted() + writes;
  let isGossiping = true;
  for (const writer of writers) dropGossip(writer, lagging.host, () => isGossiping);
  for (const { node, key } of sample(cluster.random, keysOf(writers), writes)) {
    const entry = entryOf(cluster.random);
    if (scenario === 'append') tableOf(writers[0]).set(entry.key, entry.value);
    else if (scenario === 'overwrite') tableOf(node).set(key, entry.value);
    else tableOf(node).delete(key);
  }
  cluster.mustReach('the end of gossip', () => writers.every(isIdle), LIMIT_MS, 100);
  isGossiping = false;
  const finish = startMeasuring(cluster);
  cluster.mustReach('the repair', () => accepted() >= goal, LIMIT_MS);
  return finish();
}

async function join(cluster: TableCluster): Promise<RepairOutcome> {
  const [first] = cluster.nodes as [TableNode];
  const joiner = await cluster.spawn();
  await cluster.settle(joiner.db.join([first.host]));
  const finish = startMeasuring(cluster);
  const table = await cluster.enter(joiner);
  const isDone = (): boolean =>
    joiner.network?.isSynced === true && table.size === tableOf(first).size;
  cluster.mustReach('the initial sync', isDone, LIMIT_MS, 1);
  return finish();
}

function startMeasuring({ nodes }: TableCluster): () => RepairOutcome {
  const total = (counter: string): number =>
    nodes.reduce((sum, { db }) => sum + (db.stats().tables.counters[counter] ?? 0), 0);
  const before = Object.entries(COUNTERS).map(([name, counter]) => ({
    name,
    counter,
    count: total(counter),
  }));
  return () => {
    const growth = before.map(({ name, counter, count }) => [name, total(counter) - count]);
    return Object.fromEntries(growth) as RepairOutcome;
  };
}

/** Drops the packets with table events that a node sends to a host. Probes and comparisons pass. */
function dropGossip(
  { runtime: { transport } }: TableNode,
  host: string,
  refusesStreams: () => boolean,
): void {
  const reader = new PacketReader({ wire: 'protobuf' });
  const dial = transport.dial.bind(transport);
  // A cut link would only delay a stream, so dial a port of the simulated host that has no listener.
  transport.dial = (to, handlers) =>
    dial(to.host === host && refusesStreams() ? { host, port: 1 } : to, handlers);
  const send = transport.sendPacket.bind(transport);
  transport.sendPacket = (to, bytes, done) => {
    if (to.host === host && reader.read(bytes).writes.length > 0) done?.(null);
    else send(to, bytes, done);
  };
}

interface OwnedKey {
  readonly node: TableNode;
  readonly key: string;
}

function keysOf(nodes: readonly TableNode[]): OwnedKey[] {
  return nodes.flatMap((node) =>
    [...tableOf(node).entries()]
      .filter(({ owner }) => owner === node.name)
      .map(({ key }) => ({ node, key })),
  );
}

function isIdle({ db }: TableNode): boolean {
  return Object.values(db.stats().tables.queued).every((length) => length === 0);
}

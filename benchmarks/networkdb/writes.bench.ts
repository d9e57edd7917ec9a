import { median } from '../../testkit/report/statistics.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check, checkSame } from '../framework/bench.ts';
import { cpuMs } from '../framework/timing.ts';
import { eventOf, keyOf, NETWORK, nodeName, valueOf } from '../framework/workload.ts';
import type { Version } from './engine.ts';
import { bulkSyncOf, openTable, packedEvents, scattered } from './engine.ts';

/*
 * The cost of each kind of write in a process that has run for a while. `creates` and the event benchmarks time a
 * young process, which spends much of its time compiling. Overwrites and deletes visit the keys in scattered order.
 */

const WARM_UP_ROUNDS = 3;
const ROUNDS = 7;
const PER_PACKET = 5;
const SLICES_MS = 60_000;

/** Times one round of a figure. */
type Measure = (figure: string, run: () => void) => void;

/** Nanoseconds per write to a table of `size` entries: the median over the rounds. */
export const writes = (version: Version): AnyBench =>
  benchOf({
    name: 'writes',
    subject: { take: version.take },
    play({ take }, { size }) {
      const took = new Map<string, number[]>();
      const measure: Measure = (figure, run) => {
        const before = cpuMs();
        run();
        took.set(figure, [...(took.get(figure) ?? []), ((cpuMs() - before) * 1e6) / size]);
      };
      const rounds = [localRound(version, size), remoteRound({ ...version, take }, size)];
      for (let at = 0; at < WARM_UP_ROUNDS + ROUNDS; at += 1) {
        if (at === WARM_UP_ROUNDS) took.clear();
        for (const round of rounds) round(measure);
      }
      return Object.fromEntries([...took].map(([figure, nanos]) => [figure, median(nanos)]));
    },
  });

function localRound(version: Version, size: number): (measure: Measure) => void {
  const creates = Array.from({ length: size }, (_, at) => [keyOf(at), valueOf(at)] as const);
  const updates = creates.map((_, at) => [keyOf(scattered(at, size)), valueOf(size + at)] as const);
  return (measure) => {
    const table = openTable(version);
    measure('create', () => {
      for (const [key, value] of creates) table.create(key, value);
    });
    measure('overwrite', () => {
      for (const [key, value] of updates) table.set(key, value);
    });
    checkSame(table.get(keyOf(0)), valueOf(size), 'overwritten value');
    measure('delete', () => {
      for (const [key] of creates) table.delete(key);
    });
    check(table.size === 0, 'every entry is deleted');
  };
}

function remoteRound({ pairOnNetwork, take }: Version, size: number): (measure: Measure) => void {
  const owner = nodeName(2);
  const updateOf: typeof eventOf = (at) => {
    return { ...eventOf(size + at, owner), kind: 'update', key: keyOf(scattered(at, size)) };
  };
  const creates = [...packedEvents(owner, size, PER_PACKET)];
  const updates = [...packedEvents(owner, size, PER_PACKET, updateOf)];
  const [payload = new Uint8Array(0)] = packedEvents(owner, size, size);
  const bulkSync = bulkSyncOf(owner, payload);
  return (measure) => {
    const { node, other } = pairOnNetwork();
    measure('gossip-create', () => {
      for (const message of creates) take(node, message, other.address);
    });
    measure('gossip-overwrite', () => {
      for (const message of updates) take(node, message, other.address);
    });
    check(node.engine.stats().counters['tables.accepted'] === 2 * size, 'every event is applied');
    const { cluster, node: joiner, other: holder } = pairOnNetwork();
    holder.kill();
    measure('bulk-create', () => {
      take(joiner, bulkSync);
      cluster.clock.runUntil(() => joiner.engine.stats().waitingBytes === 0, SLICES_MS);
    });
    check(joiner.engine.stats().networks[NETWORK]?.entries === size, 'number of entries');
  };
}

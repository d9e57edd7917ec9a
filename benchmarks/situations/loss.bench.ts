import { losing } from '../../sim/framework/loss.ts';
import { json } from '../../src/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { quantile } from '../../testkit/report/statistics.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check } from '../framework/bench.ts';

/*
 * One of `size` simulated members writes 100 B ten times a second, on a network that loses packets. The figures are
 * counts and virtual times, so one run gives the same on any machine.
 */

const WRITES = 3_000;
const LOSS_RATES: Readonly<Record<string, number>> = {
  slight: 0.001,
  some: 0.01,
  heavy: 0.1,
};

/** What the writes cost, and how long they took to each receiver. */
export interface LossFigures {
  /** All packets of the cluster per write, with acknowledgements and probes. */
  readonly packets: number;
  /** Delivery has two peaks, at once and after a retransmission, so a median would flip between them. */
  readonly meanMs: number;
  readonly p99Ms: number;
}

/** @throws Error unless every member gets every write */
export async function writeUnderLoss(
  size: number,
  lossRate: number,
  count: number,
): Promise<LossFigures> {
  const { value } = await simulate({ seed: 1, nodes: size }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const tables = networks.map((network) => network.table('t', json<[number, string]>()));
    const lags: number[] = [];
    const watches = tables.slice(1).map((table) => table.watch());
    const readers = watches.map(async (watch) => {
      for await (const change of watch) {
        if ('value' in change) lags.push(world.now - change.value[0]);
      }
    });
    await world.sleep(8_000);
    world.setLinks(losing(lossRate));
    const sent = (): number => world.network.counters()['packets.sent'] ?? 0;
    const before = sent();
    for (let at = 0; at < count; at += 1) {
      tables[0]?.set(`key-${at}`, [world.now, 'x'.repeat(90)]);
      await world.sleep(100);
    }
    const packets = (sent() - before) / count;
    await world.sleep(5_000);
    for (const watch of watches) await watch[Symbol.asyncDispose]();
    await Promise.all(readers);
    check(lags.length === count * (size - 1), 'every write at every member');
    const meanMs = lags.reduce((sum, lagMs) => sum + lagMs) / lags.length;
    return { packets, meanMs, p99Ms: quantile(lags, 0.99) };
  });
  return value;
}

export const loss: AnyBench = benchOf({
  name: 'loss',
  subject: {},
  play: async (_, { size, parts }) => {
    const clean = await writeUnderLoss(size, 0, WRITES);
    const figures: Record<string, number> = { packets: clean.packets };
    for (const [part, lossRate] of Object.entries(LOSS_RATES)) {
      if (parts?.includes(part) === false) continue;
      const found = await writeUnderLoss(size, lossRate, WRITES);
      const all = { ...found, ratio: found.packets / clean.packets };
      for (const [figure, value] of Object.entries(all)) figures[`${part}.${figure}`] = value;
    }
    return figures;
  },
});

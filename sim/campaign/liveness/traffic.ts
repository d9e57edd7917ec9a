import { TRAFFIC } from './bounds.ts';
import type { LivenessCluster } from './cluster.ts';
import type { Referee } from './referee.ts';

type Totals = Readonly<Record<keyof typeof TRAFFIC | 'starts', number>>;

const WINDOW_MS = 10_000;
const TABLE_COPIES = 3;

/** Checks in one window after another that traffic does not run away. `sim/costs/` catches smaller growth. */
export async function meterTraffic(cluster: LivenessCluster, referee: Referee): Promise<never> {
  const { fleet, plan } = cluster;
  const members = plan.core + plan.sick.length + 1;
  for (;;) {
    const before = totalsOf(cluster);
    await fleet.world.sleep(WINDOW_MS);
    const after = totalsOf(cluster);
    const starts = after.starts - before.starts;
    const copyBytes = TABLE_COPIES * cluster.tableBytes;
    for (const unit of ['packets', 'connections', 'bytes'] as const) {
      const bound = members * (members - 1) * TRAFFIC[unit] + (unit === 'bytes' ? copyBytes : 0);
      const what = `${unit} in ${WINDOW_MS} ms`;
      referee.measure('traffic', what, after[unit] - before[unit], (1 + starts) * bound);
    }
  }
}

function totalsOf({ fleet, starts }: LivenessCluster): Totals {
  const counters = fleet.world.network.counters();
  const count = (name: string): number => counters[name] ?? 0;
  return {
    starts,
    packets: count('packets.sent'),
    connections: count('streams.opened') / 2 + count('streams.refused'),
    bytes: count('packets.bytes') + count('streams.bytes'),
  };
}

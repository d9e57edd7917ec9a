import { TRAFFIC } from './bounds.ts';
import type { Cluster } from './cluster.ts';
import type { Referee } from './referee.ts';

type Totals = Readonly<Record<keyof typeof TRAFFIC | 'starts' | 'rotations', number>>;

const WINDOW_MS = 10_000;
const TABLE_COPIES = 3;

/** Checks in one window after another that traffic does not run away. `sim/costs/` catches smaller growth. */
export async function meterTraffic(cluster: Cluster, referee: Referee): Promise<never> {
  const { fleet, plan } = cluster;
  const members = plan.core + plan.sick.length + 1;
  for (;;) {
    const before = totalsOf(cluster);
    const wasRotating = referee.isRunning('rotates');
    await fleet.world.sleep(WINDOW_MS);
    const after = totalsOf(cluster);
    const starts = after.starts - before.starts;
    // A rotation reopens every link, and each break starts a probe. Without UDP, those probes are connections too.
    const rotations = Number(wasRotating) + after.rotations - before.rotations;
    const copyBytes = TABLE_COPIES * cluster.tableBytes;
    for (const unit of ['packets', 'connections', 'bytes'] as const) {
      const bound = members * (members - 1) * TRAFFIC[unit] + (unit === 'bytes' ? copyBytes : 0);
      const what = `${unit} in ${WINDOW_MS} ms`;
      const probesConnect = unit === 'connections' && cluster.hasMemberWithoutUdp;
      const times = 1 + starts + (probesConnect ? rotations : 0);
      referee.measure('traffic', what, after[unit] - before[unit], times * bound);
    }
  }
}

function totalsOf({ fleet, rotations, starts }: Cluster): Totals {
  const counters = fleet.world.network.counters();
  const count = (name: string): number => counters[name] ?? 0;
  return {
    starts,
    rotations,
    packets: count('packets.sent'),
    connections: count('streams.opened') / 2 + count('streams.refused'),
    bytes: count('packets.bytes') + count('streams.bytes'),
  };
}

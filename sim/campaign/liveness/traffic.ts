import type { Vessel } from '../run/fleet.ts';
import { TRAFFIC } from './bounds.ts';
import type { Cluster } from './cluster.ts';
import type { Referee } from './referee.ts';

type Totals = Readonly<Record<keyof typeof TRAFFIC | 'starts', number>>;

const WINDOW_INTERVALS = 10;
/**
 * The connections with which a member finds out that a process has ended: a dial after the link broke, a probe and its
 * three helpers, the question of who has the address now, and a last ping.
 */
const CHECKS_OF_A_CRASH = 7;

/** Holds all traffic on the network against its bounds, in one window after another, until the run ends. */
export async function meterTraffic(cluster: Cluster, referee: Referee): Promise<never> {
  const { fleet, plan } = cluster;
  const members = plan.core + plan.sick.length + 1;
  const copies = copiesPerStart(cluster, members);
  // Writes are sent again in each pause of a stuttering member, and a long probe interval does not slow that down.
  const stutters = plan.sick.some(({ kind }) => kind === 'stuttering');
  const periods =
    (WINDOW_INTERVALS * referee.bounds.intervalMs) / (stutters ? 1_000 : referee.bounds.intervalMs);
  for (;;) {
    const before = totalsOf(cluster);
    await fleet.world.sleep(WINDOW_INTERVALS * referee.bounds.intervalMs);
    const after = totalsOf(cluster);
    const starts = after.starts - before.starts;
    const tableBytes = Math.max(...cluster.core.map(tableBytesOf));
    const extra = {
      packets: 0,
      connections: starts * (members - 1) * CHECKS_OF_A_CRASH,
      bytes: (1 + starts) * copies * tableBytes,
    };
    for (const unit of ['packets', 'connections', 'bytes'] as const) {
      // Each start adds a member for two intervals, which also fetches the tables.
      const pairs = (members - 1) * (members * periods + 4 * starts);
      const bound = pairs * TRAFFIC[unit] + extra[unit];
      const what = `${unit} in ${WINDOW_INTERVALS} probe intervals`;
      referee.measure('traffic', what, after[unit] - before[unit], bound);
    }
  }
}

/**
 * A start exchanges the tables with one member: it gets a copy, and sends what it has from its file.
 *
 * It also syncs with each member if that copy is slow to begin, or if they knew a process of its name. Those syncs
 * carry the members' own entries, which add up to a copy, and each answer can hold all lasting entries.
 */
function copiesPerStart({ fleet, plan }: Cluster, members: number): number {
  const keepsName = plan.sick.some((it) => it.kind === 'crash loop' && it.keeps.includes('name'));
  const answers = members - 1;
  return (fleet.settings.hasDisk ? 2 : 1) + (plan.busy !== null || keepsName ? 1 + answers : 0);
}

/** A copy includes the tombstones, which can keep their values. Only the estimate of memory counts those. */
function tableBytesOf({ node }: Vessel): number {
  return node.db.stats().tables.limits.memoryBytes?.used ?? 0;
}

function totalsOf({ fleet, starts }: Cluster): Totals {
  const counters = fleet.world.network.counters();
  const count = (name: string): number => counters[name] ?? 0;
  return {
    starts,
    packets: count('packets.sent'),
    connections: count('streams.opened') / 2 + count('streams.refused'),
    bytes: count('packets.bytes') + count('streams.bytes'),
  };
}

import type { TableRoute } from '../../src/index.ts';
import { utf8 } from '../../src/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import type { Command } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { quantile } from '../../testkit/report/statistics.ts';

/* What `tables.route` and `tables.batchMs` do to the delay and the cost of small writes. */

/** One cluster and its load. */
export interface WritesCase {
  readonly nodes: number;
  readonly perSecond: number;
  readonly route: TableRoute;
  readonly batchMs: number | null;
}

/** Delays are to each receiver. Costs are per write, of all members together, without the idle traffic. */
export interface WritesCost {
  readonly medianMs: number;
  readonly slowestMs: number;
  readonly packets: number;
  readonly bytes: number;
}

const WARM_UP_SECONDS = 2;
const SECONDS = 4;
const VALUE_BYTES = 100;

/** Lets one member write at a steady rate, on paths of 1 ms. */
export async function measureWrites(given: WritesCase): Promise<WritesCost> {
  const { nodes, perSecond, route, batchMs } = given;
  const config = { tables: { route, batchMs }, encryption: { keys: ['ab'.repeat(32)] } };
  const { value } = await simulate({ seed: 1, nodes, config }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('app')));
    const [writer, ...readers] = networks.map((network) => network.table('t', utf8()));
    const delays: number[] = [];
    for (const table of readers) {
      void (async () => {
        for await (const change of table.watch()) {
          if ('value' in change) delays.push(world.now - parseFloat(change.value));
        }
      })();
    }
    const write = async (seconds: number): Promise<void> => {
      for (let left = seconds * perSecond; left > 0; left -= 1) {
        writer?.set(`${seconds}-${left}`, `${world.now}`.padEnd(VALUE_BYTES));
        await world.sleep(1_000 / perSecond);
      }
    };
    await world.sleep(6_000);
    const idle = await trafficOf(world, () => world.sleep(SECONDS * 1_000));
    await write(WARM_UP_SECONDS);
    delays.length = 0;
    const busy = await trafficOf(world, () => write(SECONDS));
    return {
      medianMs: quantile(delays, 0.5),
      slowestMs: Math.max(...delays),
      packets: Math.max(0, busy.packets - idle.packets) / (SECONDS * perSecond),
      bytes: (busy.bytes - idle.bytes) / (SECONDS * perSecond),
    };
  });
  return value;
}

async function trafficOf(
  world: World,
  run: () => Promise<void>,
): Promise<{ packets: number; bytes: number }> {
  const before = world.network.counters();
  await run();
  const since = (name: string): number =>
    (world.network.counters()[name] ?? 0) - (before[name] ?? 0);
  return { packets: since('packets.sent'), bytes: since('packets.bytes') + since('streams.bytes') };
}

/** `npm run sim -- writes` */
export const writes: Command = {
  name: 'writes',
  summary: 'delay and cost of small writes, by tables.route and tables.batchMs',
  help: `  --nodes N       cluster size, 2 to 200 (default 5)
  --rate N        writes a second, 1 to 2000 (default 10)
`,
  options: { nodes: { type: 'string' }, rate: { type: 'string' } },
  async run(values) {
    const nodes = numberOf(values, 'nodes', 5, { min: 2, max: 200 });
    const perSecond = numberOf(values, 'rate', 10, { min: 1, max: 2_000 });
    const rows: string[][] = [];
    for (const route of ['auto', 'gossip', 'links'] as const) {
      for (const batchMs of [null, 0, 50, 200]) {
        const cost = await measureWrites({ nodes, perSecond, route, batchMs });
        const { medianMs, slowestMs, packets, bytes } = cost;
        const figures = [medianMs.toFixed(0), slowestMs.toFixed(0), packets.toFixed(1)];
        rows.push([route, `${batchMs ?? 'default'}`, ...figures, bytes.toFixed(0)]);
      }
    }
    const title = `${perSecond} writes of ${VALUE_BYTES} B a second among ${nodes} members`;
    const columns = ['route', 'batchMs', 'median ms', 'slowest ms', 'UDP packets', 'bytes'];
    const notes = [
      'Packets and bytes are per write, of all members, without IP, UDP and TCP headers.',
    ];
    process.stdout.write(`${tableText({ title, columns, rows, notes })}\n`);
    return 0;
  },
};

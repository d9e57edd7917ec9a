import { losing } from '../../sim/framework/loss.ts';
import type { Network, Table } from '../../src/index.ts';
import { randomBelow } from '../../src/runtime/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import type { AnyBench, Figures } from '../framework/bench.ts';
import { benchOf, check } from '../framework/bench.ts';

/*
 * How often the writes of one of `size` simulated members travel: when each is confirmed, when two members are too slow
 * for them, and when they come in one burst over a long, lossy path. The figures are counts and virtual times, so one
 * run gives the same on any machine.
 */

interface Scene {
  readonly count: number;
  readonly valueBytes: number;
  /** Makes the writes. `write` makes the next one. */
  readonly play: (
    world: World,
    network: Network,
    write: () => void,
    count: number,
  ) => Promise<void>;
}

const SCENES: Readonly<Record<string, Scene>> = {
  confirmed: {
    count: 200,
    valueBytes: 900,
    async play(world, network, write, count) {
      for (let at = 0; at < count; at += 1) {
        write();
        await network.flush();
        await world.sleep(200);
      }
    },
  },
  overload: {
    count: 1_600,
    valueBytes: 20_000,
    async play(world, _network, write, count) {
      for (const [at, turnMs] of [350, 270].entries()) {
        const node = world.nodes[at + 1];
        node?.every(1, () => node.pause(turnMs));
      }
      for (let at = 0; at < count; at += 1) {
        write();
        await world.sleep(5);
      }
    },
  },
  burst: {
    count: 20_000,
    valueBytes: 100,
    async play(world, network, write, count) {
      world.setLinks({ latencyMs: 20, ...losing(0.01) });
      for (let at = 0; at < count; at += 1) write();
      const flushed = network.flush();
      // Code takes no virtual time, but such a loop blocks a real writer.
      world.nodes[0]?.pause(800);
      await flushed;
    },
  },
};

/** The table events that members have sent in any way. */
function eventsSent(world: World): number {
  return world.nodes.reduce((sum, { db }) => {
    const { counters } = db.stats().tables;
    return sum + (counters['tables.sent.events'] ?? 0) + (counters['tables.comparisons.sent'] ?? 0);
  }, 0);
}

function bytesSent(world: World): number {
  const counters = world.network.counters();
  return (counters['packets.bytes'] ?? 0) + (counters['streams.bytes'] ?? 0);
}

/** @throws Error unless every member gets every write */
async function measure(size: number, { count, valueBytes, play }: Scene): Promise<Figures> {
  const { value } = await simulate({ seed: 1, nodes: size }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const tables = networks.map((network) => network.table('t'));
    const [network, table] = [networks[0] as Network, tables[0] as Table<Uint8Array>];
    // Repairs are compressed, so a value must not be.
    const noise = Uint8Array.from({ length: 1 << 20 }, () => randomBelow(world.random, 256));
    const write = (): void => {
      const start = (table.size * valueBytes) % (noise.length - valueBytes);
      table.set(`key-${table.size}`, noise.subarray(start, start + valueBytes));
    };
    await world.sleep(8_000);
    const [before, startedAt] = [bytesSent(world), world.now];
    await play(world, network, write, count);
    await world.until(() => tables.every((each) => each.size >= table.size));
    const ms = world.now - startedAt;
    // Needless copies can arrive after the needed ones.
    await world.sleep(3_000);
    check(table.size === count, 'every write at every member');
    const needed = count * (size - 1);
    const bytes = (bytesSent(world) - before) / (needed * valueBytes);
    return { bytes, copies: eventsSent(world) / needed, ms };
  });
  return value;
}

export const copies: AnyBench = benchOf({
  name: 'copies',
  subject: {},
  play: async (_, { size, parts }) => {
    const figures: Record<string, number> = {};
    for (const [part, scene] of Object.entries(SCENES)) {
      if (parts?.includes(part) === false) continue;
      const found = await measure(size, scene);
      for (const [figure, value] of Object.entries(found)) figures[`${part}.${figure}`] = value;
    }
    return figures;
  },
});

import type { Network, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import type { MemoryFiles, SimNode } from '../../../src/simulator/index.ts';
import { SlowDisk } from '../../../testkit/slow-disk.ts';
import { TABLES_FILE } from '../run/disk.ts';
import type { Stage } from '../run/episodic.ts';
import type { Step } from '../run/script.ts';
import type { Layout } from './plan.ts';
import { LAYOUTS } from './plan.ts';

/**
 * The promises to a cluster whose members all end within a second, while they write and flush:
 *
 *   saved      if every member has a file, shared or not, the files have each flushed write
 *   warned     otherwise they have it, or a member has raised `WARN_LASTING_LOST`
 *   unalarmed  if every member has a file, none warns of a loss or of its file
 *   durable    after a power cut, no write is missing that a flush has confirmed, and no delete is undone (`power-cuts.ts`)
 */
export const ENDING_PROMISES = ['saved', 'warned', 'unalarmed', 'durable'] as const;

/** How long the disk needs to read the file, and as long to replace it. */
const DISK_MS = [0, 50, 300];
/** The time within which all members begin to end. */
const SPREADS_MS = [0, 20, 200, 1_000];
/** From leaving the network to the stop. */
const LINGERS_MS = [0, 0, 300];
const REQUEST_GAP_MS = 25;

export interface Replica {
  readonly node: SimNode;
  readonly network: Network;
  readonly disk: MemoryFiles | null;
}

interface Ending {
  readonly afterMs: number;
  /** Null if it stops without leaving the network first. */
  readonly lingerMs: number | null;
}

export const ordersOn = (network: Network): Table<string> =>
  network.table('orders', utf8(), { lifetime: 'network' });

/** Starts a cluster, ends all its members, and reads their files. @throws BrokenPromise */
export async function endCluster(stage: Stage, step: Step): Promise<void> {
  const { settings, world } = stage;
  const random = new SeededRandom(step.key);
  const oneOf = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)] as T;
  const layout = LAYOUTS[step.other] as Layout;
  const [diskMs, spreadMs] = [oneOf(DISK_MS), oneOf(SPREADS_MS)];
  const lingers = step.kind === 'leave' ? [null] : oneOf([LINGERS_MS, [null, ...LINGERS_MS]]);
  world.note(
    `episode ${step.id}: ${step.kind} within ${spreadMs} ms, files: ${layout}, ${diskMs} ms`,
  );

  const warnings: { readonly code: string; readonly text: string }[] = [];
  const replicas: Replica[] = [];
  for (const disk of disksFor(layout, settings.nodes, () => new SlowDisk(diskMs))) {
    const replica = await start(stage, disk, replicas);
    const { db, name } = replica.node;
    db.on('warning', ({ code, message }) => warnings.push({ code, text: `${name}: ${message}` }));
    replicas.push(replica);
  }
  await world.sleep(2_000 + step.ms);
  const flushed: string[] = [];
  await Promise.all(
    replicas.map(async (replica) => {
      const ending = { afterMs: randomBelow(random, spreadMs + 1), lingerMs: oneOf(lingers) };
      await serveAndEnd(stage, replica, ending, flushed);
    }),
  );
  stage.count(`endings: ${layout}`);
  stage.count('endings: flushed writes', flushed.length);

  const saved = await savedKeys(stage, replicas);
  const lost = flushed.filter((key) => !saved.has(key));
  const loss = `${lost.length} of ${flushed.length} flushed writes are in no file, such as ${lost[0]}`;
  if (layout === 'shared' || layout === 'each') {
    const alarm = warnings.find(({ code }) => /^WARN_(LASTING_LOST|TABLES_FILE)$/.test(code));
    stage.check('saved', lost.length === 0, loss);
    stage.check('unalarmed', alarm === undefined, alarm?.text ?? '');
  } else {
    const isTold = warnings.some(({ code }) => code === 'WARN_LASTING_LOST');
    stage.check('warned', lost.length === 0 || isTold, `${loss}, and nobody has warned`);
  }
}

export function disksFor<Disk>(layout: Layout, count: number, create: () => Disk): (Disk | null)[] {
  const first = create();
  return Array.from({ length: count }, (_, at) => {
    if (layout === 'each') return create();
    return layout === 'shared' || (layout === 'one' && at === 0) ? first : null;
  });
}

export async function start(
  { settings, world }: Stage,
  disk: MemoryFiles | null,
  others: readonly Replica[],
): Promise<Replica> {
  const { batchMs, route, wire } = settings;
  const node = await world.spawn({
    ...(disk !== null && { files: disk }),
    join: others.length > 0 && others.map((other) => other.node),
    config: { wire, tables: { batchMs, route, ...(disk !== null && { file: TABLES_FILE }) } },
  });
  return { node, disk, network: await node.db.joinNetwork('shop') };
}

/** Serves requests that write and flush, as an application does until it has closed its server, and then ends. */
async function serveAndEnd(
  { world }: Stage,
  { network, node }: Replica,
  { afterMs, lingerMs }: Ending,
  flushed: string[],
): Promise<void> {
  const endsAt = world.now + afterMs;
  const serve = async (): Promise<void> => {
    for (;;) {
      const key = `${node.name} at ${world.now}`;
      ordersOn(network).set(key, 'paid');
      await network.flush();
      flushed.push(key);
      if (world.now >= endsAt) return;
      await world.sleep(Math.min(REQUEST_GAP_MS, endsAt - world.now));
    }
  };
  if (lingerMs === null) return node.db.stop(serve);
  await serve();
  network.leave();
  if (lingerMs > 0) await world.sleep(lingerMs);
  await node.db.stop();
}

/** The keys that new processes find in the files. */
async function savedKeys(stage: Stage, replicas: readonly Replica[]): Promise<Set<string>> {
  const keys = new Set<string>();
  for (const disk of new Set(replicas.flatMap((replica) => replica.disk ?? []))) {
    const { network, node } = await start(stage, disk, []);
    for (const key of ordersOn(network).keys()) keys.add(key);
    await node.db.close();
  }
  return keys;
}

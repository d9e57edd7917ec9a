import type { Clock, FileStore } from '../../../src/runtime/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { Stage } from '../run/episodic.ts';
import type { Step } from '../run/script.ts';
import type { Replica } from './cluster.ts';
import { disksFor, ordersOn, start } from './cluster.ts';
import type { Layout } from './plan.ts';
import { LAYOUTS } from './plan.ts';

/* A cluster loses its power again and again while its members write, delete and flush, and restarts in any order. */

const SYNC_MS = [1, 8, 70];
/** The larger values are overwritten so often that the files are rewritten. The largest make that take several writes. */
const VALUE_BYTES = [10, 4_000, 4_000, 120_000];
const CUTS = 3;
const CLIENTS = 3;
const LOAD_MS = 600;
const RECOVERY_MS = 60_000;

/** A disk that tells whether a file is being replaced. */
class WatchedDisk extends MemoryFiles {
  isRewriting = false;

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const write: FileStore['write'] = (path, text, done) => {
      this.isRewriting = true;
      store.write(path, text, (error) => {
        this.isRewriting = false;
        done(error);
      });
    };
    return { ...store, write };
  }
}

/** What flushes have confirmed. Each key has one writer at a time, whose values start with a rising number. */
class Ledger {
  count = 0;
  readonly least = new Map<string, number>();
  readonly deleted = new Set<string>();

  /** Describes a confirmed change that a replica lacks, if there is one. */
  lossAt({ network, node }: Replica): string | undefined {
    const orders = ordersOn(network);
    for (const [key, least] of this.least) {
      const found = Number.parseInt(orders.get(key) ?? '0');
      if (found < least) return `${node.name} has ${key} at ${found}, but ${least} was confirmed`;
    }
    const revived = [...this.deleted].find((key) => orders.has(key));
    return revived && `${node.name} has ${revived}, whose delete was confirmed`;
  }
}

/** Starts a cluster, and cuts the power of all its members several times. @throws BrokenPromise */
export async function cutPower(stage: Stage, step: Step): Promise<void> {
  const { settings, world } = stage;
  const random = new SeededRandom(step.key);
  const oneOf = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)] as T;
  const [layout, syncMs, bytes] = [
    LAYOUTS[step.other] as Layout,
    oneOf(SYNC_MS),
    oneOf(VALUE_BYTES),
  ];
  world.note(`episode ${step.id}: power cuts, files: ${layout}, ${syncMs} ms, ${bytes} bytes`);
  const disks = disksFor(layout, settings.nodes, () => new WatchedDisk({ syncMs }));
  const isRewriting = (): boolean => disks.some((disk) => disk?.isRewriting === true);
  const ledger = new Ledger();

  for (let cut = 0; ; cut += 1) {
    const replicas: Replica[] = [];
    const first = randomBelow(random, disks.length);
    for (const disk of [...disks.slice(first), ...disks.slice(0, first)])
      replicas.push(await start(stage, disk, replicas));
    const loss = (): string | undefined => replicas.map((it) => ledger.lossAt(it)).find(Boolean);
    for (let ms = 0; ms < RECOVERY_MS && loss() !== undefined; ms += 500) await world.sleep(500);
    stage.check('durable', loss() === undefined, `after power cut ${cut}, ${loss()}`);
    if (cut === CUTS) {
      await Promise.all(replicas.map(({ node }) => node.db.close()));
      return;
    }

    await world.sleep(1_000);
    for (const [at, replica] of replicas.entries())
      for (let client = 0; client < CLIENTS; client += 1)
        void serve(stage, replica, `client-${at}-${client}`, bytes, ledger);
    const endsAt = world.now + randomBelow(random, LOAD_MS);
    const aimsAtRewrite = randomBelow(random, 2) === 0;
    await world.sleep(aimsAtRewrite ? LOAD_MS / 6 : endsAt - world.now);
    while (world.now < endsAt + LOAD_MS && aimsAtRewrite && !isRewriting()) await world.sleep(1);
    await world.sleep(randomBelow(random, 2 * syncMs));
    stage.count(isRewriting() ? 'endings: power cuts in a rewrite' : 'endings: other power cuts');
    for (const { node } of replicas) node.crash();
    for (const disk of disks) {
      // A kill leaves unsynced text for a later power cut.
      if (randomBelow(random, 4) > 0) disk?.cutPower();
      if (disk !== null) disk.isRewriting = false;
    }
  }
}

/** Overwrites one key, and creates and deletes others, until the process dies. */
async function serve(
  stage: Stage,
  { network, node }: Replica,
  key: string,
  bytes: number,
  ledger: Ledger,
): Promise<void> {
  const orders = ordersOn(network);
  // Without a file of its own, a member that has declared the saver failed has no disk to wait for.
  const confirm = async (): Promise<boolean> => {
    const { failed, saved } = await network.flush();
    stage.count('endings: durable writes');
    return saved.length > 0 || failed.length === 0;
  };
  try {
    for (;;) {
      const number = (ledger.count += 1);
      orders.set(key, `${number} `.padEnd(bytes, 'x'));
      orders.set(`draft-${number}`, '');
      if (await confirm()) ledger.least.set(key, number);
      orders.delete(`draft-${number}`);
      if (await confirm()) ledger.deleted.add(`draft-${number}`);
      await node.sleep(bytes / 400);
    }
  } catch (error) {
    if (node.isRunning) throw error;
  }
}

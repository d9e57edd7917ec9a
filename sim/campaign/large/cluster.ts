import type { FlushOptions, Network, Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import { randomBelow } from '../../../src/runtime/index.ts';
import type { SimNode, SpawnOptions, World } from '../../../src/simulator/index.ts';
import { TABLES_FILE } from '../run/disk.ts';
import { BrokenPromise } from '../run/episodic.ts';
import type { Program } from '../../../testkit/released-program.ts';
import type { Settings } from '../run/settings.ts';
import type { Write } from './ledger.ts';
import { DELETED, Ledger } from './ledger.ts';
import type { Size } from './thresholds.ts';

/**
 * The promises of a large run, besides that every flush and stop resolves:
 *
 *   holders   a member that a flush names holds the writes
 *   joined    a new member is ready only with all writes that were confirmed before its start
 *   starts    no start waits for a sync's timeout
 *   kept      once all agree, they hold every write that a flush or a stop has confirmed
 */
export const LARGE_PROMISES = ['holders', 'joined', 'starts', 'kept'] as const;

/** One process of the service. */
export interface Replica {
  readonly node: SimNode;
  readonly network: Network;
  readonly table: Table<string>;
  /** A table whose entries go with their owner, so that members must fetch them when it returns. */
  readonly status: Table<string>;
  readonly unflushed: Write[];
}

/** The default of `tables.bulkSyncTimeoutMs`. */
const SYNC_TIMEOUT_MS = 30_000;
/** Enough to redial failed members, and to compare tables with them. */
const AGREEMENT_MS = 300_000;
const GOSSIP_MS = 2_000;
/** The first writes are one latency apart, so that checksums differ. After this many they slow down, to save time. */
const RAPID_WRITES = 30;
const RARE_EVERY_MS = 500;

/** The replicas of a large run, and their writes. */
export class LargeCluster {
  readonly world: World;
  readonly size: Size;
  /** The replicas that take requests. */
  readonly replicas: Replica[] = [];
  readonly counts: Record<string, number> = {};
  readonly #settings: Settings;
  readonly #programs: readonly Program[];
  readonly #ledger = new Ledger();
  readonly #flushes: Promise<unknown>[] = [];
  /** Writes that members must hold only once all agree, such as the unflushed ones of a replica that has stopped. */
  readonly #heldBySome: Write[] = [];
  #started = 0;

  constructor(world: World, settings: Settings, size: Size, programs: readonly Program[]) {
    this.world = world;
    this.size = size;
    this.#settings = settings;
    this.#programs = programs;
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** Picks a replica by any number. */
  at(index: number): Replica {
    return this.replicas[index % this.replicas.length] as Replica;
  }

  async start(options: SpawnOptions = {}): Promise<void> {
    const { world } = this;
    const { hasDisk, route, seed } = this.#settings;
    const [beganAt, { confirmed }] = [world.now, this.#ledger];
    const program = this.#programs[this.#started++ % this.#programs.length];
    world.createDb = program?.create;
    const tables = { route, ...(hasDisk && { file: TABLES_FILE }) };
    const node = await world.spawn({ ...options, config: { tables } });
    const network = await node.db.joinNetwork('shop');
    await network.ready();
    const expiry = seed % 7 < 4 ? { ttlMs: 86_400_000 } : {};
    const table = network.table('data', utf8(), { lifetime: 'network', ...expiry });
    const replica = {
      node,
      network,
      table,
      status: network.table('status', utf8()),
      unflushed: [],
    };
    this.#expect('joined', replica, confirmed);
    if (world.now - beganAt >= SYNC_TIMEOUT_MS)
      this.breach('starts', `${node.name} took ${(world.now - beganAt).toFixed(0)} ms`);
    this.replicas.push(replica);
  }

  /** Sends a replica no more requests, and lets the running ones end. */
  async retire(replica: Replica): Promise<void> {
    this.replicas.splice(this.replicas.indexOf(replica), 1);
    await Promise.all(this.#flushes.splice(0));
  }

  async stop({ node, unflushed }: Replica): Promise<void> {
    await node.db.stop();
    for (const write of unflushed) this.#heldBySome.push(write);
  }

  /** Creates entries. */
  create(replica: Replica, count: number): void {
    for (let n = 0; n < count; n += 1) this.#write(replica, this.#ledger.create());
  }

  /** Updates or deletes an entry, whoever wrote it. */
  change(replica: Replica): void {
    const { random, now } = this.world;
    const isDelete = randomBelow(random, 5) === 0;
    this.#write(replica, this.#ledger.change(replica.table, random.uint32(), isDelete));
    replica.status.set(replica.node.name, `${now}`);
  }

  /** @returns the holders */
  async flush(replica: Replica, options?: FlushOptions): Promise<readonly string[]> {
    const writes = replica.unflushed.splice(0);
    const polled = (): number =>
      replica.node.db.stats().tables.counters['tables.flushes.polled'] ?? 0;
    const before = polled();
    const flushed = replica.network.flush({ ...options, timeoutMs: AGREEMENT_MS });
    if (polled() > before) this.count('large: flushes that polled first');
    const { holders } = await flushed;
    for (const other of this.replicas)
      if (holders.includes(other.node.name)) this.#expect('holders', other, writes);
    this.#ledger.confirm(writes);
    this.count('large: flushes');
    return holders;
  }

  /** Has random replicas write during some work, and flush after one write in eight. */
  async busyWith(work: () => Promise<unknown>): Promise<void> {
    const { world } = this;
    const { latencyMs } = this.#settings;
    const state = { isBusy: true };
    const fail = (error: unknown): void => world.fail(error);
    const serve = async (): Promise<void> => {
      for (let n = 0; state.isBusy; n += 1) {
        const replica = this.at(world.random.uint32());
        if (!replica.node.isPaused) {
          this.change(replica);
          if (n % 8 === 0) this.#flushes.push(this.flush(replica).catch(fail));
        }
        await world.sleep(n < RAPID_WRITES ? latencyMs : RARE_EVERY_MS);
      }
    };
    serve().catch(fail);
    await work().finally(() => (state.isBusy = false));
  }

  /** Waits until the replicas agree, and compares what they hold with what was confirmed. */
  async check(): Promise<void> {
    await Promise.all(this.#flushes.splice(0));
    // Each check for convergence reads every table, so let the gossip end first.
    await this.world.sleep(GOSSIP_MS);
    await this.world.converge({ withinMs: AGREEMENT_MS });
    this.#ledger.confirm(this.#heldBySome.splice(0));
    this.#expect('kept', this.at(0), this.#ledger.confirmed);
  }

  breach(promise: LargePromise, text: string): void {
    if (!this.#settings.variant.skip.includes(promise)) throw new BrokenPromise(promise, text);
  }

  #write({ table, unflushed }: Replica, write: Write): void {
    if (write.version === DELETED) table.delete(write.key);
    else table.set(write.key, `${write.version}`.padEnd(this.size.valueBytes));
    unflushed.push(write);
  }

  #expect(promise: LargePromise, { node, table }: Replica, writes: readonly Write[]): void {
    const [first, ...more] = this.#ledger.lacking(table, writes);
    if (first === undefined) return;
    const what = first.version === DELETED ? 'the delete' : `version ${first.version}`;
    this.breach(promise, `${node.name} lacks ${what} of ${first.key}, and ${more.length} more`);
  }
}

type LargePromise = (typeof LARGE_PROMISES)[number];

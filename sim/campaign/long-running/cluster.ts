import type { Network, NetworkDBOptions, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { Settings } from '../run/settings.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { BrokenPromise } from '../run/episodic.ts';
import { Ledger } from './ledger.ts';

/* The processes of an old cluster. They use only the public API, so the code of an earlier release can run them too. */

/** A process that is on the network. */
export interface Replica {
  readonly node: SimNode;
  readonly network: Network;
  readonly settings: Table<string>;
  readonly sessions: Table<string>;
  /** Null if it has no tables file. */
  readonly files: MemoryFiles | null;
}

/** How to start a replica. */
export interface Start {
  /** It starts alone if this is empty. */
  readonly seeds: readonly Replica[];
  readonly files: MemoryFiles | null;
  /** The stopped process whose name and host it takes. */
  readonly after?: Replica | undefined;
}

export const MAX_TOMBSTONES = 12;
export const MAX_ENTRIES = 60;
const MAX_NODES = 10;
export const REAP_ENTRY_MS = 6_000;
export const SESSION_MS = 20_000;

/** Starts and ends replicas, and tells the ledger what they report. */
export class OldCluster {
  readonly world: World;
  readonly settings: Settings;
  readonly ledger = new Ledger();
  readonly replicas: Replica[] = [];
  /** The disks of stopped processes, oldest first. */
  readonly parked: MemoryFiles[] = [];
  readonly counts: Record<string, number> = {};
  /** When the current fault began, or null if there is none. */
  faultSince: number | null = null;
  /** Whether every packet between running members arrives. */
  isHealthy = true;
  #dateOffsetMs = 0;
  #hosts = 0;

  constructor(world: World, settings: Settings, program: Program) {
    this.world = world;
    this.settings = settings;
    world.createDb = program.create;
  }

  get awake(): readonly Replica[] {
    return this.replicas.filter(({ node }) => !node.isPaused);
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** A new disk for two processes in three. */
  newDisk(draw: number): MemoryFiles | null {
    return draw % 3 === 0 ? null : new MemoryFiles();
  }

  /** The host of the next process that takes no other's. */
  get nextHost(): string {
    return `10.5.${this.#hosts >> 7}.${1 + (this.#hosts & 127)}`;
  }

  /** Starts a replica, and waits until it is ready. */
  async start({ seeds, files, after }: Start): Promise<Replica> {
    const { world } = this;
    const place = after?.node ?? { name: `n${this.#hosts + 1}`, host: this.nextHost };
    if (after === undefined) this.#hosts += 1;
    const node = await world.spawn({
      ...{ name: place.name, host: place.host, join: false, dateOffsetMs: this.#dateOffsetMs },
      config: this.#optionsOf(files !== null),
      ...(files !== null && { files }),
    });
    this.count('old: processes');
    node.db.on('warning', ({ code, fields }) => {
      if (code === 'WARN_ENTRY_RETURNED') this.ledger.warned(world.now);
      if (code === 'WARN_LIMIT') this.count(`old: reached ${String(fields['option'])}`);
    });
    if (seeds.length > 0) await node.db.join(seeds.map((seed) => seed.node.host));
    const network = await node.db.joinNetwork('prod');
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    const sessions = network.table('sessions', utf8(), { lifetime: 'network', ttlMs: SESSION_MS });
    const replica = { node, network, settings, sessions, files };
    for (const table of [settings, sessions]) void this.#watch(node, table);
    this.replicas.push(replica);
    await network.ready({ timeoutMs: 120_000 }).catch((error: unknown) => {
      throw new BrokenPromise('agreed', `${node.name} did not become ready: ${String(error)}`);
    });
    return replica;
  }

  async stop(replica: Replica): Promise<void> {
    this.#retire(replica);
    await replica.node.stop();
  }

  crash(replica: Replica): void {
    this.#retire(replica);
    replica.node.crash();
  }

  /** Moves the date of all present and future processes, which costs less than waiting. */
  skip(ms: number): void {
    this.#dateOffsetMs += ms;
    for (const { node } of this.replicas) node.setDateOffset(this.#dateOffsetMs);
  }

  #retire(replica: Replica): void {
    this.replicas.splice(this.replicas.indexOf(replica), 1);
  }

  async #watch(node: SimNode, table: Table<string>): Promise<void> {
    try {
      for await (const change of table.watch()) {
        if (change.kind === 'delete' && change.isExpired !== true)
          this.ledger.sawDelete(node.name, change.key);
      }
    } catch (error) {
      if (error instanceof BrokenPromise || node.isRunning) this.world.fail(error);
    }
  }

  #optionsOf(hasFile: boolean): NetworkDBOptions {
    const { wire, route, batchMs, faults } = this.settings;
    const reaping = { reapEntryMs: REAP_ENTRY_MS, reapPeriodMs: 1_000 };
    const members = faults.includes('tight') ? { maxNodes: MAX_NODES } : {};
    return {
      wire,
      tables: { route, batchMs, ...reaping, ...(hasFile && { file: '/tables' }) },
      limits: { maxTombstones: MAX_TOMBSTONES, maxEntries: MAX_ENTRIES, ...members },
    };
  }
}

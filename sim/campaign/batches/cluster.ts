import type { GossipError, Network } from '../../../src/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { TODAY } from '../../../testkit/released-program.ts';
import { TABLES_FILE } from '../run/disk.ts';
import { Stage } from '../run/episodic.ts';
import type { Settings } from '../run/settings.ts';
import type { Tables, Tenant } from './changes.ts';
import { planIn, PLANS, shareOf, TABLE_NAMES, tablesOn } from './changes.ts';
import type { Traits } from './traits.ts';

/**
 * The promises of batches:
 *
 *   whole    no reader finds a part of a batch, or a mix of two. Wrong clocks and members of 3.0 suspend this
 *   held     a member that a flush lists as a holder has the batch
 *   kept     in the end all members have the same, with every confirmed batch and delete. So has a joiner, at once
 *   revoked  a deleted entry does not return to a process that has seen it go
 *   hidden   no program meets the table of records
 *   ended    after 15 minutes no member has a record, and after two more no file has one
 */
export const BATCH_PROMISES = ['whole', 'held', 'kept', 'revoked', 'hidden', 'ended'] as const;

export const NETWORK = 'shop';
const FEW_ENTRIES = 25;
export const FEW_TOMBSTONES = 8;

/** A host with its disk, on which one process runs at a time. */
export interface Machine {
  readonly name: string;
  readonly host: string;
  readonly disk: MemoryFiles | null;
  isMember: boolean;
  isFull: boolean;
  dateOffsetMs: number;
  node: SimNode | null;
  /** Null unless its process has begun to join the network. */
  view: View | null;
}

/** What a member's program has. */
export interface View {
  readonly machine: Machine;
  readonly node: SimNode;
  readonly network: Network;
  readonly tables: Tables;
  readonly hasBatches: boolean;
  /** The secrets that it has had, and whether it has seen each go. */
  readonly secrets: Map<string, 'present' | 'gone'>;
}

/** The machines of a run, whose programs check what they read. */
export class Cluster extends Stage {
  readonly traits: Traits;
  readonly machines: Machine[] = [];
  readonly tenants = new Map<string, Tenant>();
  /** The machines on the smaller side of the partition. */
  cutOff: readonly Machine[] = [];
  readonly #programs: readonly Program[];
  /** The first promise that a listener or a flush has found broken. It cannot throw into the run. */
  #breach: [promise: string, text: string] | null = null;

  constructor(world: World, settings: Settings, programs: readonly Program[]) {
    super(world, settings, programs.at(-1) as Program);
    this.traits = settings.batches as Traits;
    this.#programs = programs;
  }

  get views(): View[] {
    return this.machines.flatMap(({ view }) => view ?? []);
  }

  get promisesWhole(): boolean {
    return !this.traits.hasWrongClocks && this.#programs.length === 1;
  }

  below(count: number): number {
    return this.world.random.uint32() % count;
  }

  oneOf<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  drawDateOffsetMs(): number {
    const minutes = this.traits.hasWrongClocks ? [0, 4, 7, 20, 120] : [0];
    return this.oneOf([60_000, -60_000]) * this.oneOf(minutes) || 0;
  }

  addMachine(isMember: boolean): Machine {
    const number = this.machines.length + 1;
    const machine = {
      name: `m${number}`,
      host: `10.9.0.${number}`,
      disk: this.traits.hasFiles ? new MemoryFiles({ syncMs: this.oneOf([1, 8, 40]) }) : null,
      isMember,
      isFull: this.traits.hasFullMember && number === 2,
      dateOffsetMs: this.drawDateOffsetMs(),
      node: null,
      view: null,
    };
    this.machines.push(machine);
    return machine;
  }

  /** Starts a process, of either release in a mixed run. Its program reads at once, also while it is joining. */
  async start(machine: Machine, program = this.oneOf(this.#programs)): Promise<void> {
    const { name, host, disk, dateOffsetMs, isFull } = machine;
    const { batchMs, route, wire } = this.settings;
    const limits = {
      ...(isFull && { maxEntries: FEW_ENTRIES }),
      ...(this.traits.evictsTombstones && { maxTombstones: FEW_TOMBSTONES }),
    };
    const tables = { batchMs, route, ...(disk !== null && { file: TABLES_FILE }) };
    this.world.createDb = program.create;
    const node = await this.world.spawn({
      ...{ name, host, dateOffsetMs, join: false, config: { limits, tables, wire } },
      ...(disk !== null && { files: disk }),
    });
    machine.node = node;
    this.count(`batches: processes of ${program.release}`);
    await this.introduce(machine);
    if (machine.isMember) await this.join(machine, program.release === TODAY);
  }

  /** Tells a process of the others on its side. */
  async introduce(machine: Machine): Promise<void> {
    const side = this.cutOff.includes(machine);
    const hosts = this.machines
      .filter((it) => it !== machine && it.node !== null && this.cutOff.includes(it) === side)
      .map(({ host }) => host);
    if (hosts.length > 0) await machine.node?.db.join(hosts).catch(expecting('ERR_JOIN_FAILED'));
  }

  async join(machine: Machine, hasBatches: boolean, waitForSync = false): Promise<View> {
    const node = machine.node as SimNode;
    const network = await node.db.joinNetwork(NETWORK, { waitForSync });
    const tables = tablesOn(network);
    const view = { machine, node, network, tables, hasBatches, secrets: new Map() };
    machine.view = view;
    const heard = (key: string): void => {
      if (machine.view !== view) return;
      const tenant = this.tenants.get(key.split(':')[0] as string);
      // Counting a large tenant at each of its changes would take most of a run's time.
      if (tenant === undefined || !/:\d*[1-9]$/.test(key)) this.#inspect(view, tenant);
    };
    for (const name of ['accounts', 'keys', 'trials', 'secrets'] as const)
      tables[name].subscribe((it) => 'key' in it && heard(it.key), { overflow: 'resync' });
    this.inspectAll();
    return view;
  }

  /** Notes that a machine's process has ended. @param isLost - whether it may have taken its entries with it */
  ended(machine: Machine, isLost: boolean): void {
    machine.node = machine.view = null;
    if (!isLost || machine.disk !== null) return;
    this.inspectAll();
    for (const { copies, revocation } of this.tenants.values())
      for (const holders of [copies, revocation]) holders?.delete(machine.name);
  }

  /** Lets every program read everything. @throws BrokenPromise, also for what was found since the last call */
  inspectAll(): void {
    for (const view of this.views) {
      this.#inspect(view, undefined);
      for (const tenant of this.tenants.values()) this.#inspect(view, tenant);
      const names: readonly string[] = TABLE_NAMES;
      const foreign = [...view.network.tables().keys()].filter((it) => !names.includes(it));
      if (view.hasBatches && foreign.length > 0)
        this.report('hidden', `${view.node.name} lists ${JSON.stringify(foreign)}`);
    }
    if (this.#breach !== null) this.check(this.#breach[0], false, this.#breach[1]);
  }

  report(promise: (typeof BATCH_PROMISES)[number], text: string): void {
    if (!this.settings.variant.skip.includes(promise))
      this.#breach ??= [promise, `at ${this.world.now} ms, ${text}`];
  }

  /** @param tenant - undefined for the plans */
  #inspect({ machine: { name }, secrets, tables }: View, tenant: Tenant | undefined): void {
    this.count('batches: reads');
    if (tenant === undefined) {
      for (const values of PLANS.map((plan) => planIn(tables, plan)))
        if (this.promisesWhole && new Set(values).size > 1)
          this.report('whole', `${name} has a plan as ${JSON.stringify(values)}`);
      return;
    }
    const share = shareOf(tables, tenant);
    const hasSecret = tables.secrets.has(tenant.name);
    const isSecretAmiss = hasSecret ? share === 'none' : share === 'all' && !tenant.revocation;
    if (this.promisesWhole && (share === 'a part' || isSecretAmiss))
      this.report('whole', `${name} has ${share} of ${tenant.name}, and its secret: ${hasSecret}`);
    if (share === 'all' && tenant.copies.size > 0) tenant.copies.add(name);
    if (hasSecret && secrets.get(tenant.name) === 'gone')
      this.report('revoked', `the secret of ${tenant.name} has returned to ${name}`);
    if (hasSecret || secrets.has(tenant.name))
      secrets.set(tenant.name, hasSecret ? 'present' : 'gone');
  }
}

/** Returns a handler that ignores these errors. They may be of an earlier release, and so not of today's class. */
export function expecting(...codes: readonly string[]): (error: unknown) => null {
  return (error) => {
    if (!codes.includes((error as GossipError).code)) throw error;
    return null;
  };
}

import type { joinCluster, JoinedCluster, Network, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import { TODAY } from '../../../testkit/released-program.ts';
import { TABLES_FILE } from '../run/disk.ts';
import type { Stage } from '../run/episodic.ts';
import type { Step } from '../run/script.ts';
import { codeOf } from '../service/caller.ts';

/**
 * The promises to pods that have no option for their safety:
 *
 *   elsewhere  while a healthy pod runs on another machine, each flush has a holder on one
 *   survives   after a fault, a join finds what that fault's row in `docs/use/durability.md` says
 *   resumes    that join needs no operator, and waits for long only if its only copy is from a file that may be old
 */
export const MACHINE_PROMISES = ['elsewhere', 'survives', 'resumes'] as const;

export const MACHINES = ['a', 'b', 'c'] as const;

/** The default's room is used up by 54,000 tombstones, which are slow to simulate. This one is by about 200. */
const MAX_KEPT_BYTES = 65_536;
/** The longest wait of a start, for seeds or for a file, and some. */
const START_MS = 300_000;

const ignore = (): void => undefined;
const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

/** Where a process runs. A restart keeps all of it. */
export interface Slot {
  readonly name: string;
  readonly host: string;
  readonly machine: string;
  /** Null if it has no tables file. */
  readonly files: MemoryFiles | null;
}

export interface Pod extends Slot {
  readonly db: JoinedCluster['db'];
  readonly process: SimProcess;
}

/** A network with lasting entries, and what has been written there. Null stands for a delete. */
export interface Tenant {
  readonly name: string;
  /** The first one writes. */
  readonly members: Pod[];
  readonly written: Map<string, string | null>;
  confirmed: ReadonlyMap<string, string | null>;
  /** Those of its latest flush. */
  holders: readonly string[];
}

export function tableOf(network: Network): Table<string> {
  return network.table('settings', utf8(), { lifetime: 'network' });
}

/** One cluster on three machines. All its pods are on the network `hosts`, and some on those of tenants. */
export class Site {
  readonly stage: Stage;
  readonly world: World;
  readonly hasFiles: boolean;
  /** The pods that run, but for jobs and crash loops. */
  readonly pods: Pod[] = [];
  /** The pods that were stopped before the fault, and whose disks may count. */
  readonly stopped: Slot[] = [];
  readonly tenants: Tenant[] = [];
  /** Whether a pod with a tables file has stopped since the latest flushes. For 30 s, its file is the second copy. */
  countsOnStoppedFile = false;
  readonly #join: typeof joinCluster;
  readonly #random: SeededRandom;
  readonly #id: number;
  readonly #machineOf = new Map<string, string>();
  /** What the name of the seeds lists. */
  readonly #listed = new Set<string>();
  #slots = 0;
  #rounds = 0;

  constructor(stage: Stage, join: typeof joinCluster, step: Step, hasFiles: boolean) {
    this.stage = stage;
    this.world = stage.world;
    this.hasFiles = hasFiles;
    this.#join = join;
    this.#random = new SeededRandom(step.key);
    this.#id = step.id;
  }

  below(count: number): number {
    return randomBelow(this.#random, count);
  }

  oneOf<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  /** Starts the pods, and gives two tenants one member each, and `shop` two. Neighbours by name share a machine. */
  async open(): Promise<void> {
    const { nodes } = this.stage.settings;
    const slots = Array.from({ length: nodes }, (_, at) =>
      this.newSlot(MACHINES[Math.floor((at * MACHINES.length) / nodes)] as string),
    );
    await this.startAll(slots);
    for (const name of ['queue', 'tokens', 'shop']) {
      const members = [this.oneOf(this.pods)];
      if (name === 'shop') members.push(this.oneOf(this.pods.filter((it) => it !== members[0])));
      for (const { db } of members) await db.joinNetwork(name);
      this.tenants.push({ name, members, written: new Map(), confirmed: new Map(), holders: [] });
    }
    await this.round();
  }

  tenant(name: string): Tenant {
    return this.tenants.find((it) => it.name === name) as Tenant;
  }

  newSlot(machine: string, name?: string): Slot {
    this.#slots += 1;
    return {
      name: name ?? `pod-${machine}-${this.#slots}`,
      host: `10.${100 + this.#id}.0.${this.#slots}`,
      machine,
      files: this.hasFiles ? new MemoryFiles() : null,
    };
  }

  /** Starts a process, which no seed lists and which is none of `pods`, and waits until it is ready. */
  async run(slot: Slot): Promise<Pod> {
    const { files, host, machine, name } = slot;
    const { settings } = this.stage;
    this.#machineOf.set(name, machine);
    const options = {
      nodeName: name,
      bindAddress: host,
      seeds: [this.#seeds],
      allowUnencrypted: true,
      timeoutMs: START_MS,
      limits: { maxKeptBytes: MAX_KEPT_BYTES },
      tables: files === null ? {} : { file: TABLES_FILE },
      // This stands for the kernel's boot id, which the last release does not read.
      ...(settings.variant.releases === TODAY && { machine }),
    };
    const started = Promise.withResolvers<JoinedCluster>();
    const main = ({ runtime }: SimProcess): Promise<void> =>
      this.#join('hosts', { ...options, runtime: { ...runtime, logger } }).then(
        started.resolve,
        started.reject,
      );
    const id = `${name} #${this.world.processes.length}`;
    const process = this.world.start(id, main, { host, ...(files !== null && { files }) });
    const { db } = await started.promise;
    return { name, host, machine, files, db, process };
  }

  async start(slot: Slot): Promise<Pod> {
    this.list([slot], true);
    const pod = await this.run(slot);
    this.pods.push(pod);
    return pod;
  }

  /** Starts pods in any order. @param spreadMs - the time within which they do */
  async startAll(slots: readonly Slot[], spreadMs = 1): Promise<void> {
    this.list(slots, true);
    await Promise.all(
      slots.map((slot) => this.world.sleep(this.below(spreadMs)).then(() => this.start(slot))),
    );
  }

  /** Ends a pod. The seeds go on listing it. */
  async end(pod: Pod, how: 'stop' | 'kill'): Promise<void> {
    for (const pods of [this.pods, ...this.tenants.map(({ members }) => members)])
      if (pods.includes(pod)) pods.splice(pods.indexOf(pod), 1);
    if (how === 'stop') await pod.db.stop();
    pod.process.crash();
  }

  list(slots: readonly Slot[], isListed: boolean): void {
    for (const { host } of slots) this.#listed[isListed ? 'add' : 'delete'](host);
    this.world.names.set(this.#seeds, [...this.#listed]);
  }

  /** Writes an entry, or deletes it if the value is null. */
  write(tenant: Tenant, key: string, value: string | null, writer = tenant.members[0]): void {
    const table = tableOf((writer as Pod).db.network(tenant.name) as Network);
    if (value === null) table.delete(key);
    else table.set(key, value);
    tenant.written.set(key, value);
  }

  /** Changes each network. Every other change of `tokens` deletes its only entry. */
  change(): void {
    const round = (this.#rounds += 1);
    const tokens = this.tenant('tokens');
    this.write(tokens, 'api', tokens.written.get('api') ? null : `secret ${round}`);
    for (const tenant of this.tenants.filter((it) => it !== tokens)) {
      this.write(tenant, 'plan', `plan ${round}`);
      this.write(tenant, `order-${round}`, 'paid');
      if (round > 1) this.write(tenant, `order-${round - 1}`, null);
    }
  }

  /** Changes each network, and flushes. */
  async round(): Promise<void> {
    this.change();
    this.countsOnStoppedFile = false;
    await Promise.all(this.tenants.map((tenant) => this.#confirm(tenant)));
  }

  /**
   * Has a pod join each network, and compares what it finds with the writes that are due. The others may be there.
   *
   * @param withinMs - how long the joins may take
   */
  async expect(
    due: 'written' | 'confirmed',
    withinMs: number,
    pod = this.oneOf(this.pods),
  ): Promise<void> {
    const read = async (tenant: Tenant): Promise<void> => {
      const { name, written } = tenant;
      const network = await pod.db
        .joinNetwork(name, { timeoutMs: withinMs })
        .catch((error: unknown) => {
          if (codeOf(error) !== 'ERR_TIMEOUT') throw error;
          this.stage.check(
            'resumes',
            false,
            `${pod.name} cannot join: ${(error as Error).message}`,
          );
        });
      if (network === undefined) return;
      for (const [key, latest] of written) {
        const found = tableOf(network).get(key) ?? null;
        const least = tenant[due].get(key) ?? null;
        const breach = `on ${name}, ${pod.name} has ${key} as ${found}, but ${least} was ${due}`;
        this.stage.check('survives', found === latest || found === least, breach);
      }
    };
    await Promise.all(this.tenants.map(read));
  }

  get #seeds(): string {
    return `members-${this.#id}.internal`;
  }

  async #confirm(tenant: Tenant): Promise<void> {
    const { db, machine, name } = tenant.members[0] as Pod;
    const { holders } = await (db.network(tenant.name) as Network).flush();
    tenant.confirmed = new Map(tenant.written);
    tenant.holders = holders;
    this.stage.count('machines: flushes');
    const isElsewhere = holders.some((it) => this.#machineOf.get(it) !== machine);
    const breach = `a flush of ${tenant.name} on ${name} has only the holders [${holders.join()}]`;
    this.stage.check('elsewhere', isElsewhere, breach);
  }
}

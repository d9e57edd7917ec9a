import type { NetworkDBOptions } from '../../../src/networkdb/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { TABLES_FILE } from '../run/disk.ts';
import { BrokenPromise } from '../run/episodic.ts';
import type { Program, Release } from '../../../testkit/released-program.ts';
import type { Settings } from '../run/settings.ts';
import type { Contents } from './member.ts';
import { Member } from './member.ts';

/**
 * The promises to services and tenants:
 *
 *   successors  a service's new replica is ready only with its settings, whichever other services run
 *   unhindered  a frozen service delays no other service, and no new tenant
 *   copies      a join of a tenant's network resolves with its entries, however many joins run at once
 *   contents    once all agree, each member of a network holds exactly what was written there
 *   forgotten   a network that was left with `forget` takes no room, not even after a restart
 *   parked      a network that was left without it returns from the tables file
 *   moves       a tenant's next member has its entries, whenever the last one left, and whatever fault or deploy came
 *               between. If that one forgot them beside a joiner, a warning may say that they are lost
 *   second      with a healthy spare host in reach, a flush that has resolved is on two hosts
 *   losses      while one host is lost at a time, no flushed write is lost, no delete is undone, and no join waits for long
 *   absences    a keeper that stalls is replaced, and one that has missed a delete does not bring the entry back in silence
 *   wipes       a network that its last member forgot is empty for the next
 *   claims      the writer of a `create()` that loses is told once, also if it has left the network, and nobody else is
 *   leavers     no message with `afterWrites` waits for a member that has left its network
 *   wildcard    a watch of all networks ends with the contents of each
 */
export const TENANT_PROMISES = [
  'successors',
  'unhindered',
  'copies',
  'contents',
  'forgotten',
  'parked',
  'moves',
  'second',
  'losses',
  'absences',
  'wipes',
  'claims',
  'leavers',
  'wildcard',
] as const;

type Promised = (typeof TENANT_PROMISES)[number];

/** The services that join tenants' networks. Their replicas have tables files. */
export const [HUB, WORKER] = ['hub', 'worker'] as const;

/** After this long a lost member no longer counts, so that the last living one can wipe a network. */
export const OUTLASTED_MS = 150_000;

/** Lists every process that should run, as a headless service of Kubernetes does. */
const SEEDS = 'cluster.internal';
const AGREEMENT_MS = 300_000;

/** The processes of a run with tenants, and what has been written on each network. */
export class Platform {
  readonly world: World;
  readonly members: Member[] = [];
  /** The networks that the hubs are on. */
  readonly tenants: string[] = [];
  readonly counts: Record<string, number> = {};
  readonly #settings: Settings;
  readonly #programs: readonly Program[];
  readonly #written = new Map<string, Contents>();
  readonly #hosts = new Set<string>();
  /** The networks on which a skipped promise was broken. Their losses are not reported again under another name. */
  readonly #damaged = new Set<string>();
  #starts = 0;
  #names = 0;

  constructor(world: World, settings: Settings, programs: readonly Program[]) {
    this.world = world;
    this.#settings = settings;
    this.#programs = programs;
  }

  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times;
  }

  replicasOf(service: string): readonly Member[] {
    return this.members.filter((member) => member.service === service);
  }

  /** Returns a name that the run has not used. */
  newName(prefix: string): string {
    return `${prefix}-${(this.#names += 1)}`;
  }

  /** Starts a replica on a new machine, and waits until it is ready on the network of its service. The releases take turns. */
  async start(service: string, release?: Release): Promise<Member> {
    const number = (this.#starts += 1);
    const program = this.#use(
      release ?? (this.#programs[number % this.#programs.length] as Program).release,
    );
    const host = `10.0.1.${number}`;
    const hasFile = service === HUB || service === WORKER || this.#settings.hasDisk;
    const config: NetworkDBOptions = hasFile ? { tables: { file: TABLES_FILE } } : {};
    const join = this.#hosts.size > 0 && [SEEDS];
    this.world.names.set(SEEDS, [...this.#hosts.add(host)]);
    return this.#run(
      await this.world.spawn({ name: `${service}${number}`, host, config, join }),
      service,
      program.release,
    );
  }

  async restart(member: Member, downMs: number): Promise<Member> {
    this.kill(member);
    await this.world.sleep(downMs);
    return this.revive(member);
  }

  /** Kills a replica that the seeds go on listing. */
  kill(member: Member): void {
    this.members.splice(this.members.indexOf(member), 1);
    member.node.crash();
  }

  /** Starts a killed replica again with its name and its disk. It is then on no tenant's network. */
  async revive(member: Member): Promise<Member> {
    const { release } = this.#use(member.release);
    return this.#run(
      await this.world.restart(member.node, { join: [SEEDS] }),
      member.service,
      release,
    );
  }

  async end(member: Member, how: 'stop' | 'crash'): Promise<void> {
    this.members.splice(this.members.indexOf(member), 1);
    this.#hosts.delete(member.node.host);
    this.world.names.set(SEEDS, [...this.#hosts]);
    await member.node[how]();
  }

  /** Lets each member join all the networks at once, and checks what each join has brought. */
  async join(
    members: readonly Member[],
    networks: readonly string[],
    promise: Promised = 'copies',
  ): Promise<void> {
    const joins = members.flatMap((member) =>
      networks.map(async (network) => {
        await member.node.db.joinNetwork(network);
        this.expect(promise, member, network);
      }),
    );
    this.count('tenants: joins', joins.length);
    await Promise.all(joins);
  }

  /** Writes an entry, or deletes it if the value is null. No two members write one key without a flush between. */
  write(member: Member, network: string, key: string, value: string | null): void {
    const written = this.#written.getOrInsert(network, new Map());
    if (value === null) {
      member.settingsOf(network).delete(key, { ifPresent: true });
      written.delete(key);
    } else {
      member.settingsOf(network).set(key, value);
      written.set(key, value);
    }
  }

  /** Flushes while a healthy spare host is in reach. @returns the holders */
  async flush(member: Member, network: string): Promise<readonly string[]> {
    const { holders } = await member.on(network).flush();
    if (holders.length === 0)
      this.breach('second', `a flush of ${network} is only on ${member.name}`);
    return holders;
  }

  /** Lets members leave networks for good. */
  forget(members: readonly Member[], networks: readonly string[]): void {
    for (const member of members) for (const network of networks) member.forget(network);
    this.count('tenants: networks forgotten', members.length * networks.length);
  }

  /** Lets the last member of some networks forget them. */
  wipe(member: Member, networks: readonly string[]): void {
    this.forget([member], networks);
    for (const network of networks) this.#written.delete(network);
  }

  /** Returns how a member's copy of a network differs from what was written there, or null. */
  differenceAt(member: Member, network: string): string | null {
    return differenceOf(member.contentsOf(network), this.#written.get(network));
  }

  expect(promise: Promised, member: Member, network: string): void {
    const difference = this.differenceAt(member, network);
    if (difference === null || this.#damaged.has(network)) return;
    this.breach(promise, `on ${network}, ${member.name} ${difference}`);
    this.#damaged.add(network);
  }

  /** Waits until the members agree, and compares what they hold with what was written. */
  async check(): Promise<void> {
    await this.world.converge({ withinMs: AGREEMENT_MS });
    await this.world.sleep(100);
    for (const member of this.members) {
      for (const network of member.node.db.networks()) {
        this.expect('contents', member, network);
        const unseen = differenceOf(member.watched.get(network), member.contentsOf(network));
        if (unseen !== null)
          this.breach('wildcard', `on ${network}, the watch of ${member.name} ${unseen}`);
      }
      const idle = member.keptNetworks().find((it) => member.node.db.peers(it).length === 0);
      if (idle !== undefined) this.breach('forgotten', `${member.name} keeps ${idle}`);
      const leftovers = member.countLeftovers();
      if (leftovers > 0)
        this.breach('forgotten', `${member.name} holds ${leftovers} entries of left networks`);
    }
  }

  /** @throws BrokenPromise unless the run skips that promise */
  breach(promise: Promised, text: string): void {
    if (!this.#settings.variant.skip.includes(promise)) throw new BrokenPromise(promise, text);
  }

  /** Chooses the release of the next process. */
  #use(release: Release): Program {
    const program = this.#programs.find((it) => it.release === release) as Program;
    this.world.createDb = program.create;
    return program;
  }

  async #run(node: SimNode, service: string, release: Release): Promise<Member> {
    const member = new Member(node, service, release);
    member.watch().catch((error: unknown) => {
      if (node.isRunning) this.world.fail(error);
    });
    await (await node.db.joinNetwork(service)).ready();
    this.expect('successors', member, service);
    this.members.push(member);
    return member;
  }
}

/** Names the first key in which some entries differ from the expected ones, or returns null. */
export function differenceOf(
  found: Contents = new Map(),
  expected: Contents = new Map(),
): string | null {
  const key = [...expected.keys(), ...found.keys()].find(
    (one) => found.get(one) !== expected.get(one),
  );
  if (key === undefined) return null;
  return `has ${found.get(key) ?? 'nothing'} for ${key}, and not ${expected.get(key) ?? 'nothing'}`;
}

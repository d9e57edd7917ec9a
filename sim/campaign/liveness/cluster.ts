import { always } from '../../../src/coordination/discovery/index.ts';
import type { Clock } from '../../../src/runtime/index.ts';
import { randomBelow } from '../../../src/runtime/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { Sidecar } from '../../../testkit/peers/sidecar.ts';
import type { Fleet, Start, Instance } from '../run/fleet.ts';
import type { Liveness, Sickness, Stalls } from './settings.ts';
import { Replica } from './replica.ts';
import type { Contents } from './without-tcp.ts';
import { MemberWithoutTcp } from './without-tcp.ts';

/** A process that the core must drop. */
export interface Dead {
  readonly since: number;
  /** False if its machine refuses connections to it. */
  readonly isSilent: boolean;
}

type Of<Kind> = Extract<Sickness, { readonly kind: Kind }>;

/** For how many probe intervals a resetting proxy runs between two restarts. */
const PROXY_UP_INTERVALS = 8;
const SPARE_STEPS = 8;
const FOR_EVER_MS = 24 * 3_600_000;

/** The processes of a liveness run after its random faults: a healthy core, and sick members. */
export class LivenessCluster {
  readonly fleet: Fleet;
  readonly plan: Liveness;
  readonly core: Instance[] = [];
  /** The applications that have started. */
  readonly replicas = new Map<Instance, Replica>();
  /** By name. */
  readonly dead = new Map<string, Dead>();
  /** The names of the sick members that answer every probe in time. */
  readonly answering = new Set<string>();
  /** The members that stutter. */
  readonly stuttering = new Map<SimNode, Stalls>();
  /** When a member that is not dead last ran the scheduled task. */
  taskRanAt = 0;
  /** How many processes it has started. */
  starts = 0;
  readonly #withoutTcp = new Map<Instance, MemberWithoutTcp>();
  readonly #intervalMs: number;
  readonly #others: Instance[] = [];
  /** Each cuts a sick member off from a host. */
  readonly #cuts: ((host: string) => void)[] = [];
  #isOver = false;

  constructor(fleet: Fleet, plan: Liveness, intervalMs: number) {
    this.fleet = fleet;
    this.plan = plan;
    this.#intervalMs = intervalMs;
  }

  /** The applications of the core. */
  get healthy(): readonly Replica[] {
    return this.core.flatMap((instance) => this.replicas.get(instance) ?? []);
  }

  /** The size of one copy of the tables. Only the memory estimate counts tombstones, which can keep their values. */
  get tableBytes(): number {
    return Math.max(
      ...this.core.map(({ node }) => node.db.stats().tables.limits.memoryBytes?.used ?? 0),
    );
  }

  /** Brings the fleet to the planned size, picks the core at random, and starts the applications. */
  async pickCore(): Promise<void> {
    const { fleet, plan } = this;
    const size = plan.core + plan.sick.length;
    for (const extra of fleet.instances.slice(size)) fleet.crash(extra);
    for (const instance of fleet.instances) {
      instance.node.setDateOffset(0);
      instance.node.db.resume();
      fleet.enter(instance, fleet.networks[0] as string, 0);
      fleet.begin(this.#serve(instance));
    }
    while (fleet.instances.length < size) await this.#start();
    this.#others.push(...fleet.instances);
    while (this.core.length < plan.core) {
      const at = randomBelow(fleet.world.random, this.#others.length);
      this.core.push(...this.#others.splice(at, 1));
    }
  }

  /** Starts a healthy process. It is as busy as the core, or it would notice failures on the core's behalf. */
  async startNewcomer(): Promise<Instance> {
    const instance = await this.#start();
    instance.node.note('is the newcomer');
    if (this.plan.busy !== null) this.#stall(instance.node, this.plan.busy);
    return instance;
  }

  /**
   * All others, sick or not. But a member waits while its silent seeds outnumber the ready ones, because that looks like
   * the smaller side of a partition. The operator then takes them off the list.
   */
  #seedsFor(instance: Instance): string[] {
    const others = this.fleet.instances.filter((it) => it !== instance);
    const heard = others.filter(({ node }) => !this.dead.has(node.name));
    const isOutnumbered = others.length > 2 * heard.length;
    return (isOutnumbered ? heard : others).map(({ node }) => node.host);
  }

  /** Starts a process, which joins and runs the application. */
  async #start(start: Start = {}): Promise<Instance> {
    const { fleet } = this;
    const instance = await fleet.start(start);
    this.starts += 1;
    this.dead.delete(instance.node.name);
    for (const cut of this.#cuts) cut(instance.node.host);
    fleet.begin(this.#serve(instance));
    return instance;
  }

  /** Makes the core busy, if the plan says so, and all others sick. */
  sicken(): void {
    const { fleet, plan } = this;
    if (plan.busy !== null) {
      fleet.count('liveness: busy cores');
      for (const { node } of this.core) this.#stall(node, plan.busy);
    }
    for (const [at, sickness] of plan.sick.entries()) {
      const instance = this.#others[at] as Instance;
      fleet.count(`liveness: ${sickness.kind}`);
      instance.node.note(`falls sick: ${JSON.stringify(sickness)}`);
      this.#infect(instance, sickness);
    }
  }

  /** Ends the crash loops, and lets a start finish that is under way. */
  async end(): Promise<void> {
    this.#isOver = true;
    await this.fleet.world.sleep(100);
  }

  /** Whether a member that others reach is cut off from this one, for packets and streams alike. */
  hasBrokenPath(node: SimNode): boolean {
    const isBroken = (it: Sickness): boolean =>
      it.kind === 'cut one way' && it.isOnePath && it.mode === 'all';
    return node === this.core[0]?.node && this.plan.sick.some(isBroken);
  }

  /** A rotation is documented to pause while its caller cannot reach a live member. */
  canRotate(caller: SimNode): boolean {
    return !this.hasBrokenPath(caller);
  }

  /** The members whose firewall passes no TCP at all. No packet carries a key, so they can get none. */
  get namesWithoutTcp(): string[] {
    const blocked = this.#others.filter((_, at) => this.plan.sick.slice(at, at + 1).some(lacksTcp));
    return blocked.map(({ node }) => node.name);
  }

  /** Each holder confirms directly and needs every write. Where one cannot, a flush to all is documented to time out. */
  canAllConfirm(writer: SimNode): boolean {
    const blocked = [...this.#withoutTcp.values()];
    return !this.hasBrokenPath(writer) && blocked.every((it) => it.canConfirm(writer.name));
  }

  /** Call it before the core begins to write. Finds the members that need a repair, and lack TCP now or soon. */
  compareContents(): void {
    const { fleet, plan } = this;
    const { faults } = fleet.settings;
    // A large value can be missing only if it was on its way when the member fell sick.
    const fitsPacket = !faults.includes('mtu') && !(faults.includes('large') && plan.isEarly);
    const contentsOf = ({ node, service }: Instance): Contents => ({
      tables: service.site(fleet.networks[0])?.tables.read(),
      tombstones: node.db.stats().tables.tombstones,
    });
    for (const [at, sickness] of plan.sick.entries()) {
      if (!lacksTcp(sickness)) continue;
      const instance = this.#others[at] as Instance;
      this.#follow(instance).compare(contentsOf(instance), this.core.map(contentsOf), fitsPacket);
    }
  }

  #follow(instance: Instance): MemberWithoutTcp {
    const known = this.#withoutTcp.get(instance);
    if (known !== undefined) return known;
    const { db } = instance.node;
    const member = new MemberWithoutTcp(db.members().map(({ name }) => name));
    db.on('join', ({ name }) => member.lists(name));
    this.#withoutTcp.set(instance, member);
    return member;
  }

  async #serve(instance: Instance): Promise<void> {
    const { fleet, plan } = this;
    const { node } = instance;
    const name = fleet.networks[0] as string;
    const seeds = this.#seedsFor(instance);
    const size = plan.core + plan.sick.length + 1;
    try {
      // As `joinCluster()` does, give the seeds two seconds, and go on calling them in the background.
      await node.db.join(always(seeds), { timeoutMs: 2_000 }).catch(() => undefined);
      const network = node.db.network(name) ?? (await node.db.joinNetwork(name));
      await network.ready();
      const replica = new Replica(instance, network, {
        everyMs: 2 * this.#intervalMs,
        majorityOf: 2 * plan.core > size ? size : undefined,
        onRun: () => {
          if (!this.dead.has(node.name)) this.taskRanAt = fleet.world.now;
        },
      });
      this.replicas.set(instance, replica);
    } catch (error) {
      if (node.isRunning) throw error;
    }
  }

  #infect(instance: Instance, sickness: Sickness): void {
    const { node } = instance;
    switch (sickness.kind) {
      case 'frozen':
        node.pause(FOR_EVER_MS);
        return this.#noteDead(instance, true);
      case 'vanished':
        this.fleet.crash(instance, true);
        return this.#noteDead(instance, true);
      case 'killed':
        return this.fleet.begin(this.#kill(instance, sickness));
      case 'resetting proxy':
        this.answering.add(node.name);
        return this.fleet.begin(this.#resetConnections(node, sickness));
      case 'stuttering':
        if (2 * sickness.forMs < this.#intervalMs) this.answering.add(node.name);
        this.stuttering.set(node, sickness);
        return this.#stall(node, sickness);
      case 'crash loop':
        return this.fleet.begin(this.#crashLoop(instance, sickness));
      case 'cut one way':
        if (lacksTcp(sickness)) this.#follow(instance);
        return this.#cut(instance, sickness);
    }
  }

  #stall(node: SimNode, { everyMs, forMs }: Stalls): void {
    grantSpareTime(node.runtime.clock);
    const phase = node.sleep(randomBelow(this.fleet.world.random, everyMs));
    this.fleet.begin(phase.then(() => node.every(everyMs, () => node.pause(forMs))));
  }

  /** A container's host resets its links, and refuses connections until the address goes. */
  async #kill(instance: Instance, { addressGoesAfterMs }: Of<'killed'>): Promise<void> {
    const { world } = this.fleet;
    const { host } = instance.node;
    const cut = (other: string): void => {
      if (other !== host) world.network.cut(other, host, 'oneWay');
    };
    this.fleet.crash(instance);
    // A member that is busy or far away dials too late to be refused.
    this.#noteDead(instance, true);
    await world.sleep(addressGoesAfterMs);
    for (const other of world.processes) cut(other.host);
    this.#cuts.push(cut);
  }

  async #resetConnections(node: SimNode, { downMs, turnMs }: Of<'resetting proxy'>): Promise<void> {
    const { world } = this.fleet;
    const sidecar = new Sidecar(node);
    let count = 0;
    sidecar.resets = () => (count += 1) % 5 === 0;
    if (turnMs > 0) this.#stall(node, { forMs: turnMs, everyMs: turnMs });
    while (!this.#isOver) {
      await sidecar.restart(world.sleep(downMs));
      await world.sleep(PROXY_UP_INTERVALS * this.#intervalMs);
    }
  }

  async #crashLoop(first: Instance, { downMs, keeps, upMs }: Of<'crash loop'>): Promise<void> {
    const { fleet } = this;
    // The times are those of a probe interval of a second. A run with a longer one lasts longer, and needs no more restarts.
    const scale = this.#intervalMs / 1_000;
    for (let instance = first; ;) {
      const { name, host, disk } = fleet.crash(instance);
      this.#noteDead(instance, false);
      await fleet.world.sleep(scale * downMs);
      if (this.#isOver) return;
      const kept = {
        address: { host, disk },
        'address and name': { name, host, disk },
        nothing: {},
      };
      instance = await this.#start(kept[keeps]);
      await fleet.world.sleep(scale * upMs);
    }
  }

  #cut(instance: Instance, { direction, isOnePath, mode }: Of<'cut one way'>): void {
    const { network, processes } = this.fleet.world;
    const { host } = instance.node;
    const cut = (other: string): void => {
      if (other === host) return;
      if (direction === 'inbound') network.cut(other, host, 'oneWay', mode);
      else network.cut(host, other, 'oneWay', mode);
    };
    if (isOnePath) return cut((this.core[0] as Instance).node.host);
    for (const other of processes) cut(other.host);
    this.#cuts.push(cut);
    if (mode === 'all') this.#noteDead(instance, true);
  }

  #noteDead({ node }: Instance, isSilent: boolean): void {
    this.dead.set(node.name, { since: this.fleet.world.now, isSilent });
  }
}

/** The fingerprint of the key with which a process encrypts. */
export function primaryOf({ db }: SimNode): string | undefined {
  return db.keyring.list()[0]?.fingerprint;
}

/** Lets long work take a few steps in each turn, as Node's clock does on a busy loop. The simulator's allows one. */
function grantSpareTime(clock: Clock): void {
  let [turnAt, steps] = [0, 0];
  clock.hasSpareTime = () => {
    if (clock.now() !== turnAt) [turnAt, steps] = [clock.now(), 0];
    return (steps += 1) < SPARE_STEPS;
  };
}

function lacksTcp(it: Sickness): boolean {
  return it.kind === 'cut one way' && it.mode === 'streams' && !it.isOnePath;
}

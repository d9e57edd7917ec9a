import { keyFingerprint } from '../../../src/codec/index.ts';
import type { JoinAttempt, Memberlist } from '../../../src/cluster/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { losing } from '../../framework/loss.ts';
import type { Told } from '../history/events.ts';
import { TODAY } from '../../../testkit/released-program.ts';
import { History } from '../history/history.ts';
import { arrive } from '../service/acts.ts';
import { nth } from '../service/caller.ts';
import { Service } from '../service/service.ts';
import { Disk } from './disk.ts';
import { LockServer } from './lock-server.ts';
import { networksOf, optionsOf, workloadOf } from './options.ts';
import type { Step } from './script.ts';
import type { Fault, Settings } from './settings.ts';
import { NO_MTU } from './plan.ts';
import type { Program } from '../../../testkit/released-program.ts';

/** A node and its service. */
export interface Instance {
  readonly node: SimNode;
  readonly service: Service;
  readonly disk: Disk;
  /** Addresses of members that failed and were not heard of since. */
  readonly lost: Map<string, string>;
  /** The names of the failed members that have returned, once for each return. */
  readonly returned: string[];
  seeds: readonly string[];
  /** Whether its `join()` has resolved. */
  isMember: boolean;
  pausedUntilMs: number;
}

/** What a process leaves behind for a later one. */
export interface Former {
  readonly name: string;
  /** Null if the machine has vanished. */
  readonly host: string | null;
  readonly disk: Disk;
}

/** How to start a process. What is left out is new. */
export interface Start {
  readonly name?: string | undefined;
  readonly host?: string | null | undefined;
  readonly disk?: Disk | undefined;
  /** @defaultValue the operator's configuration */
  readonly keys?: readonly Uint8Array[];
  readonly dateOffsetMs?: number;
}

/** The name under which nodes look each other up. */
const SEED_NAME = 'cluster.sim';
const JOIN_AGAIN_MS = 1_000;
/** Once partitions have ended for good, the seeds may refuse a process's keys for this long. */
const MAX_REFUSED_MS = 300_000;
const NARROW_BYTES_PER_SECOND = 1_000_000;

/** The processes of a run, their history, and what was exercised. */
export class Fleet {
  readonly world: World;
  readonly settings: Settings;
  readonly programs: readonly Program[];
  readonly networks: readonly string[];
  readonly history: History;
  /** The processes that run and have not begun to stop. */
  readonly instances: Instance[] = [];
  readonly former: Former[] = [];
  /** Coverage counts, by name. */
  readonly counts: Record<string, number> = {};
  /** The old peer that forges tombstones; null where there is none. */
  forger: Memberlist | null = null;
  /** The keys in the operator's configuration, the primary first. */
  keys: readonly Uint8Array[];
  /** The keys that were in it before a revocation. */
  revoked: readonly Uint8Array[] = [];
  /** The step of the latest revocation, if that has failed. Members may still finish it, so nobody knows which key admits. */
  failedRevocation: Step | null = null;
  /** The hosts that a partition may have separated from any host that is added. */
  cutOffFromNewHosts: readonly string[] = [];
  readonly #lockServer: LockServer;
  readonly #hosts: string[] = [];
  /** The machines that have vanished, with the names of their members. */
  readonly #vanished = new Map<string, string>();
  /** The processes that ran when the first of those machines vanished. */
  #witnesses: readonly Instance[] = [];
  #brokenPath: [string, string] | null = null;
  #started = 0;
  #ending = 0;
  #keysMade = 0;
  readonly #slowHosts: string[] = [];
  #isCalm = false;

  constructor(world: World, settings: Settings, programs: readonly Program[]) {
    this.world = world;
    this.settings = settings;
    this.programs = programs;
    this.networks = networksOf(settings);
    const { reapEntryMs, pushPullMs, isPrompt } = settings;
    const [hasLinks, isCramped] = [!this.has('noLinks'), this.has('tight')];
    this.history = new History({ reapEntryMs, pushPullMs, isPrompt, hasLinks, isCramped });
    this.#lockServer = new LockServer(world, settings, this.history);
    this.keys = settings.isEncrypted ? [this.nextKey()] : [];
  }

  /** Nodes that are not paused, and so can be called. */
  get awake(): readonly Instance[] {
    return this.instances.filter(({ pausedUntilMs }) => pausedUntilMs <= this.world.now);
  }

  /** Whether no process is stopping, and no call to join a cluster or a network is waiting. */
  get isSettled(): boolean {
    return (
      this.#ending === 0 && this.instances.every((one) => one.isMember && one.service.isSettled)
    );
  }

  has(fault: Fault): boolean {
    return this.settings.faults.includes(fault);
  }

  count(what: string, by = 1): void {
    if (by > 0) this.counts[what] = (this.counts[what] ?? 0) + by;
  }

  /** Adds an event to the history. @param instance - whom it is about, if anybody */
  record(told: Told, instance?: Instance): void {
    this.#record(instance?.service.caller.life ?? '', told);
  }

  /** How often a member was declared failed and returned, according to the member that saw it most often. */
  falseDeathsOf(name: string): number {
    return Math.max(
      ...this.instances.map(({ returned }) => returned.filter((it) => it === name).length),
    );
  }

  nextHost(): string {
    const host = `10.4.${this.#hosts.length >> 7}.${1 + (this.#hosts.length & 127)}`;
    this.#hosts.push(host);
    for (const gone of this.#vanished.keys()) this.world.network.cut(gone, host);
    return host;
  }

  /** A cluster key that was never used. */
  nextKey(): Uint8Array {
    this.#keysMade += 1;
    const n = this.settings.seed * 7 + this.#keysMade;
    return new Uint8Array(32).map((_, i) => (n * 31 + i * 7) & 255);
  }

  /** Starts a process; it is a cluster of its own until it joins. */
  async start(start: Start = {}): Promise<Instance> {
    const { world, settings } = this;
    this.#started += 1;
    const { name = `n${this.#started}`, keys = this.keys, dateOffsetMs = 0 } = start;
    const life = name === `n${this.#started}` ? name : `${name}~${this.#started}`;
    const host = start.host ?? this.nextHost();
    const disk = start.disk ?? new Disk(life);
    disk.renewTypedKeys(keys);
    const program = nth(this.programs, (settings.seed >> 2) + this.#started) as Program;
    const { release, cronCoordinator, rateLimiter, sessionStore, registry } = program;
    // In half of the runs with files, one process in three has none.
    const isSpared = settings.seed % 2 === 0 && this.#started % 3 === 0;
    const hasFile = this.has('file') && !isSpared;
    // Give some large runs zones, which change the forwarding groups (from 34 members on) and the order of the gossip
    // ring.
    const hasZone = settings.nodes >= 20 && settings.seed % 4 === 1;
    const zone = `z${this.#started % 3}`;
    const tags = hasZone ? { tags: { zone } } : {};
    const config = { ...optionsOf(settings, { keys, hasFile }), ...tags };
    world.createDb = program.create;
    const date = dateOffsetMs === 0 ? {} : { dateOffsetMs };
    const node = await world.spawn({ name, host, join: false, config, files: disk, ...date });
    const promised = settings.variant.releases === 'mixed' ? release : TODAY;
    this.#record(life, { kind: 'start', name, release: promised, disk: hasFile ? disk.id : null });
    if (hasZone) this.#record(life, { kind: 'tagged', tag: zone });
    const service = new Service({
      ...{
        db: node.db,
        life,
        release,
        cronCoordinator,
        rateLimiter,
        sessionStore,
        registry,
        lockStore: this.has('locks') ? this.#lockServer.storeFor(node) : undefined,
        workload: workloadOf(settings),
      },
      record: (told) => this.#record(life, told),
      sleep: async (ms) => {
        if (node.isRunning) await world.sleep(ms);
        while (node.isPaused) await world.sleep(ms);
      },
    });
    const state = { lost: new Map<string, string>(), seeds: [], isMember: false, pausedUntilMs: 0 };
    const instance: Instance = { node, service, disk, returned: [], ...state };
    this.instances.push(instance);
    if (dateOffsetMs !== 0) this.record({ kind: 'wrongClock' }, instance);
    this.give(instance, keys);
    this.#noteRelease(instance);
    this.#limitPaths(host);
    this.#hearMembers(instance);
    this.#noteMistakes(instance);
    return instance;
  }

  /** Notes that an operator has given keys to a process. */
  give(instance: Instance, keys: readonly Uint8Array[]): void {
    for (const key of keys) instance.disk.keys.add(keyFingerprint(key));
    if (keys.length > 0) this.record({ kind: 'given', keys: [...instance.disk.keys] }, instance);
  }

  /**
   * Joins the cluster, retrying until it succeeds or the process ends.
   *
   * @param from - chooses the seeds
   * @throws the last error, if the seeds still refuse the process's keys minutes after the faults have ended
   */
  async join(instance: Instance, from = 0): Promise<void> {
    const { world, settings, instances } = this;
    let refusedSince: number | null = null;
    for (let at = from; instances.includes(instance); at = 0) {
      const others = instances.filter((other) => other !== instance).map(({ node }) => node.host);
      instance.seeds = [...new Set([0, 1, 2].flatMap((i) => nth(others, at + i) ?? []))];
      world.names.set(SEED_NAME, others.slice(0, 3));
      try {
        if (others.length > 0)
          await instance.node.db.join(settings.usesNames ? [SEED_NAME] : instance.seeds);
        instance.isMember = true;
        this.record({ kind: 'member' }, instance);
        return;
      } catch (error) {
        this.count('joins that failed');
        if (this.#isCalm && isRefusedForKey(error)) {
          refusedSince ??= world.now;
          if (world.now - refusedSince > MAX_REFUSED_MS) throw error;
        }
        await world.sleep(JOIN_AGAIN_MS);
      }
    }
  }

  /** Lets a service join a network and start to work. */
  enter(instance: Instance, network: string, draw: number): void {
    if (this.instances.includes(instance)) this.begin(arrive(instance.service, network, draw));
  }

  /** Lets work go on beside the steps. An error fails the run. */
  begin(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.world.fail(error));
  }

  /** Lets every member read all that it has. */
  read(why: 'asked' | 'rest' = 'asked'): void {
    for (const { service } of this.instances) service.read(why);
  }

  /** Kills a process. @param vanishes - its machine goes too, so that no connection is reset */
  crash(instance: Instance, vanishes = false): Former {
    const { node, service, disk } = instance;
    this.#retire(instance);
    service.killed();
    if (vanishes) {
      if (this.#vanished.size === 0) this.#witnesses = [...this.instances];
      this.#vanished.set(node.host, node.name);
      this.#cutOff(node.host);
    }
    node.crash();
    return { name: node.name, host: vanishes ? null : node.host, disk };
  }

  /** Ends a process that is awake. @param leaves - whether it leaves the cluster before it closes */
  async stop(instance: Instance, leaves: boolean): Promise<Former> {
    const { node, service, disk } = instance;
    this.#retire(instance);
    this.#ending += 1;
    if (leaves) await service.leave();
    await service.close(() => node.close());
    this.#ending -= 1;
    return { name: node.name, host: node.host, disk };
  }

  /** Switches the vanished machines of some members on again. Nothing runs there, so their ports are closed. */
  switchOn(isWanted: (member: string, host: string) => boolean): void {
    for (const [host, member] of this.#vanished) {
      if (!isWanted(member, host)) continue;
      this.#vanished.delete(host);
      this.count('machines of silent holders switched on');
      this.heal();
    }
  }

  /** Whether the vanished machines are surely too few to block a revocation. Newcomers cannot outvote them. */
  get hasMajority(): boolean {
    const { size } = this.#vanished;
    const witnesses = this.instances.filter((it) => this.#witnesses.includes(it));
    return size === 0 || size < Math.min(this.instances.length / 2, witnesses.length);
  }

  /** Ends cuts and partitions. Vanished machines stay away. */
  heal(): void {
    this.world.heal();
    this.record({ kind: 'healed' });
    const usual = this.has('narrow') ? NARROW_BYTES_PER_SECOND : null;
    for (const host of this.#slowHosts.splice(0)) this.world.network.setBandwidth(host, usual);
    this.cutOffFromNewHosts = [];
    for (const host of this.#vanished.keys()) this.#cutOff(host);
    if (!this.#isCalm && this.#brokenPath !== null) this.world.network.cut(...this.#brokenPath);
  }

  /** Cuts the path between two hosts until all faults end. */
  breakPath(): void {
    const [a, b] = [0, 1].map((at) => nth(this.#hosts, this.settings.seed + at));
    if (a === undefined || b === undefined || this.#hosts.length < 3) return;
    this.count('lasting cuts');
    this.#brokenPath = [a, b];
    this.world.network.cut(a, b);
  }

  /** Limits what a host sends, until the next `heal`. */
  slowUplink(host: string, bytesPerSecond: number): void {
    this.#slowHosts.push(host);
    this.world.network.setBandwidth(host, bytesPerSecond);
  }

  /** Ends every fault of paths, names and clock rates, for good. */
  endFaults(): void {
    const { world, instances } = this;
    this.#isCalm = true;
    this.heal();
    world.names.setFailing(false);
    world.names.setDelay(0);
    world.setLinks({ ...losing(0), duplicateRate: 0, reorderRate: 0, jitterMs: 0 });
    for (const { node } of instances) {
      node.setClockRate(1);
      if (this.has('narrow')) world.network.setBandwidth(node.host, null);
      for (const other of this.has('mtu') ? instances : []) {
        world.network.setLink(node.host, other.node.host, { maxPacketBytes: NO_MTU });
      }
    }
  }

  #record(life: string, told: Told): void {
    this.history.add({ ...told, life, atMs: this.world.now });
    // Record what each member holds at the moment when a flush or a leave resolves.
    if ((told.kind === 'flushed' || told.kind === 'left') && told.error === null) this.read();
  }

  #retire(instance: Instance): void {
    const { membership, tables } = instance.node.db.stats();
    for (const [what, names] of Object.entries(NODE_COUNTERS)) {
      for (const name of names) {
        this.count(what, membership.counters[name] ?? tables.counters[name] ?? 0);
      }
    }
    this.instances.splice(this.instances.indexOf(instance), 1);
  }

  #cutOff(host: string): void {
    for (const other of this.#hosts) if (other !== host) this.world.network.cut(host, other);
  }

  #noteRelease({ node, service }: Instance): void {
    const { release } = service.caller;
    if (release === TODAY) return;
    this.count(`processes of ${release}`);
    this.world.note(`${node.name} runs ${release}`);
  }

  /** Keeps track of lost members, and fails the run if a stopped node emits an event. */
  #hearMembers({ node, lost, returned }: Instance): void {
    for (const event of ['join', 'update', 'suspect', 'fail', 'leave'] as const) {
      node.db.on(event, ({ name, host }) => {
        if (!node.isRunning) {
          this.world.fail(
            new Error(`${node.name} emitted '${event}' for ${name} after it stopped`),
          );
        }
        if (event === 'join' && lost.get(name) === host) {
          this.count('returns of the lost');
          returned.push(name);
        }
        if (event === 'join' || event === 'leave') lost.delete(name);
        if (event !== 'fail') return;
        this.count('members declared dead');
        lost.set(name, host);
      });
    }
  }

  #noteMistakes(instance: Instance): void {
    const mistaken = new Set<string>();
    instance.node.db.on('join', ({ name, host }) => {
      const isMistaken = this.instances.some(
        ({ node }) => node.name === name && node.host !== host,
      );
      if (isMistaken) mistaken.add(name);
      if (isMistaken || mistaken.delete(name))
        this.record({ kind: 'mistook', name, isMistaken }, instance);
    });
  }

  #limitPaths(host: string): void {
    const { network } = this.world;
    if (this.#isCalm) return;
    if (this.has('narrow')) network.setBandwidth(host, NARROW_BYTES_PER_SECOND);
    for (const { node } of this.has('mtu') ? this.instances : []) {
      if (node.host !== host)
        network.setLink(host, node.host, { maxPacketBytes: this.settings.mtu });
    }
  }
}

/** Whether a seed has refused the keys of a join. The class of the error differs between releases. */
function isRefusedForKey(error: unknown): boolean {
  const { fields } = error as { readonly fields?: { readonly attempts?: readonly JoinAttempt[] } };
  return fields?.attempts?.some(({ code }) => code === 'ERR_KEY_MISMATCH') === true;
}

/** Node counters, by their label in the report. */
const NODE_COUNTERS: Readonly<Record<string, readonly string[]>> = {
  suspicions: ['claims.suspect'],
  refutations: ['refutations'],
  'suspects asked': ['suspicions.asked'],
  'suspects that answered': ['suspicions.answered'],
  'bulk syncs': ['tables.sync.ok'],
  'bulk syncs that timed out': ['tables.sync.timedOut'],
  'entries reaped': ['tables.reaped'],
  'ghosts answered': ['tables.ghosts.entries', 'tables.ghosts.attachments'],
  'writes made anew': ['tables.rewrites.written'],
  'early events replayed': ['tables.early.replayed'],
  'broadcasts dropped at the cap': ['claims.dropped'],
  'name conflicts': ['claims.refused.conflict'],
};

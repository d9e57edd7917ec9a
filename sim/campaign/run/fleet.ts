import type { Memberlist } from '../../../src/memberlist/index.ts';
import type { Network, NetworkDBOptions, Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { MemoryFiles, SimNode, World } from '../../../src/simulator/index.ts';
import type { CreateDb } from '../../../src/simulator/process.ts';
import { Fold } from './fold.ts';
import { Model } from './model.ts';
import type { Settings } from './plan.ts';
import { NO_MTU } from './plan.ts';
import { judgeDelete } from './prompt.ts';

/** A network that a node is on, or about to be. */
interface Joined {
  /** When the join was requested, in virtual milliseconds. */
  readonly sinceMs: number;
  /** Whether the node knew no other member of the network at that time. */
  readonly wasAlone: boolean;
  /** Null until the join resolves. */
  handle: Network | null;
}

/** A node and the state of its simulated application. */
export interface Vessel {
  readonly node: SimNode;
  /** Whether it runs the first release. */
  readonly isReleased: boolean;
  readonly networks: Map<string, Joined>;
  /** Networks that it has left, perhaps to come back. */
  readonly exited: Set<string>;
  readonly folds: Map<string, Fold>;
  /** Addresses of members that failed and were not heard of since. */
  readonly lost: Map<string, string>;
  seeds: readonly string[];
  /** When it became a member, in virtual milliseconds; null before. */
  memberSinceMs: number | null;
  pausedUntilMs: number;
  writes: number;
}

/** A node that has stopped. */
export interface Former {
  readonly name: string;
  readonly host: string;
  readonly files: MemoryFiles;
}

/** Some names are prefixes of others, on purpose. */
const NETWORKS = ['prod', 'pro', 'prod2', 'p', 'x'];
/** The name under which nodes look each other up. */
const SEED_NAME = 'cluster.sim';
const JOIN_AGAIN_MS = 1_000;

/** The nodes of a run, and what was exercised. */
export class Fleet {
  readonly world: World;
  readonly settings: Settings;
  readonly vessels: Vessel[] = [];
  readonly former: Former[] = [];
  /** Names that a later process has taken over. */
  readonly returned = new Set<string>();
  /** Coverage counts, by name. */
  readonly counts: Record<string, number> = {};
  /** All writes of users. */
  readonly model = new Model();
  /** The old peer that forges tombstones; null where there is none. */
  forger: Memberlist | null = null;
  /** Keys of the cluster, the primary first. */
  keys: Uint8Array[];
  /** Watches that were opened and have not ended. */
  readonly open = new Set<Fold>();
  readonly #createReleased: CreateDb | undefined;
  #started = 0;
  #hosts = 0;
  #ending = 0;
  #keysMade = 0;

  constructor(world: World, settings: Settings, createReleased?: CreateDb) {
    this.#createReleased = createReleased;
    this.world = world;
    this.settings = settings;
    this.keys = settings.isEncrypted ? [this.nextKey()] : [];
  }

  get networkNames(): readonly string[] {
    return NETWORKS.slice(0, this.settings.networks);
  }

  get tableNames(): readonly string[] {
    return ['t0', 't1'].slice(0, this.settings.tables);
  }

  /** Nodes that are not paused, and so can be called. */
  get awake(): readonly Vessel[] {
    return this.vessels.filter(({ pausedUntilMs }) => pausedUntilMs <= this.world.now);
  }

  /** The number of leaves in progress. */
  get ending(): number {
    return this.#ending;
  }

  count(what: string, by = 1): void {
    if (by > 0) this.counts[what] = (this.counts[what] ?? 0) + by;
  }

  nextName(): string {
    return `n${this.#started + 1}`;
  }

  nextHost(): string {
    this.#hosts += 1;
    return `10.4.0.${this.#hosts}`;
  }

  /** A cluster key that was never used. */
  nextKey(): Uint8Array {
    this.#keysMade += 1;
    const n = this.settings.seed * 7 + this.#keysMade;
    return new Uint8Array(32).map((_, i) => (n * 31 + i * 7) & 255);
  }

  /** Starts a node; it is a cluster of its own until it joins. */
  async start(o: {
    readonly name: string;
    readonly host: string;
    readonly seeds: readonly string[];
    readonly files?: MemoryFiles;
  }): Promise<Vessel> {
    const { name, host, seeds, files } = o;
    this.#started += 1;
    const disk = files === undefined ? {} : { files };
    const { world, settings } = this;
    const isReleased = settings.isMixed && (settings.seed + this.#started) % 2 === 0;
    world.createDb = isReleased ? this.#createReleased : undefined;
    if (isReleased) {
      this.count('nodes of the first release');
      world.note(`${name} runs the first release`);
    }
    const node = await world.spawn({ name, host, join: false, config: this.options(), ...disk });
    if (isReleased)
      world.checks?.tables.departures.allowEarlyEviction(world.checks.lifeOf(node.db));
    const vessel: Vessel = {
      node,
      isReleased,
      networks: new Map(),
      exited: new Set(),
      folds: new Map(),
      lost: new Map(),
      seeds,
      memberSinceMs: seeds.length === 0 ? world.now : null,
      pausedUntilMs: 0,
      writes: 0,
    };
    this.vessels.push(vessel);
    this.#limitLinks(host);
    node.db.on('fail', (member) => {
      this.count('members declared dead');
      vessel.lost.set(member.name, member.host);
    });
    node.db.on('join', (member) => {
      if (vessel.lost.get(member.name) === member.host) this.count('returns of the lost');
      vessel.lost.delete(member.name);
    });
    node.db.on('leave', (member) => vessel.lost.delete(member.name));
    this.#hearTheDead(node);
    return vessel;
  }

  /** Joins the cluster, retrying until it succeeds or the process ends. */
  join(vessel: Vessel): void {
    const { world, settings } = this;
    const attempt = (): void => {
      if (!this.isUp(vessel)) return;
      this.#publishSeeds();
      const targets = settings.usesNames ? [SEED_NAME] : vessel.seeds;
      vessel.node.db.join(targets).then(
        () => {
          vessel.memberSinceMs = world.now;
        },
        () => {
          this.count('joins that failed');
          // A fresh seed lookup would return the nodes that are running now.
          vessel.seeds = this.someHosts(vessel, 0);
          void world.sleep(JOIN_AGAIN_MS).then(attempt);
        },
      );
    };
    attempt();
  }

  /** Hosts of up to three others. */
  someHosts(except: Vessel | null, from: number): readonly string[] {
    const others = this.vessels.filter((other) => other !== except);
    const some = [0, 1, 2].map((i) => others[(from + i) % Math.max(1, others.length)]?.node.host);
    return [...new Set(some.filter((host) => host !== undefined))];
  }

  isUp(vessel: Vessel): boolean {
    return this.vessels.includes(vessel);
  }

  /** Joins a network and calls `then`, either immediately or after the first sync. */
  enter(vessel: Vessel, network: string, waitForSync: boolean, then: () => void): void {
    if (vessel.networks.has(network)) return;
    const wasAlone = vessel.node.db.peers(network).length === 0;
    const joined: Joined = { sinceMs: this.world.now, wasAlone, handle: null };
    vessel.networks.set(network, joined);
    this.world.note(`${vessel.node.name} joins ${network}${waitForSync ? '' : ' at once'}`);
    void vessel.node.db.joinNetwork(network, { waitForSync }).then((handle) => {
      // The node may have stopped meanwhile. The resulting rejection is ignored too.
      if (!this.isUp(vessel)) return;
      joined.handle = handle;
      then();
    }, noop);
  }

  exit(vessel: Vessel, network: string): void {
    const handle = vessel.networks.get(network)?.handle ?? null;
    if (handle === null) return;
    this.world.note(`${vessel.node.name} leaves ${network}`);
    handle.leave();
    vessel.networks.delete(network);
    vessel.exited.add(network);
    this.model.left(vessel.node, network);
    this.count('networks left');
  }

  table(vessel: Vessel, network: string, name: string): Table<string> | null {
    return vessel.networks.get(network)?.handle?.table(name, utf8()) ?? null;
  }

  /** Opens a watch and rebuilds the table from its events. */
  watch(vessel: Vessel, network: string, name: string): void {
    const id = JSON.stringify([network, name]);
    const table = this.table(vessel, network, name);
    if (table === null || vessel.folds.has(id)) return;
    const deleted = (key: string, previous: string): void => {
      judgeDelete(this, vessel, { network, table: name, key }, previous);
    };
    const fold = new Fold(table, deleted, () => this.open.delete(fold));
    this.open.add(fold);
    vessel.folds.set(id, fold);
    this.count('watches');
  }

  crash(vessel: Vessel): void {
    this.#end(vessel);
    for (const fold of vessel.folds.values()) this.open.delete(fold);
    vessel.node.crash();
    this.former.push(vessel.node);
  }

  /** Leaves and stops. The name and address can be reused afterwards. */
  leave(vessel: Vessel): void {
    this.#end(vessel);
    this.#ending += 1;
    void vessel.node.stop().then(() => {
      this.#ending -= 1;
      this.former.push(vessel.node);
    });
  }

  /** Options of every node. */
  options(): NetworkDBOptions {
    const { settings, keys } = this;
    const { wire, profile, label, compression, retransmitMult, faults } = settings;
    const { pushPullMs, bulkSyncMs, bootstrapMs, reapEntryMs, hasDisk } = settings;
    return {
      wire,
      profile,
      label,
      ...(compression === null ? {} : { compression }),
      gossip: { retransmitMult },
      pushPull: { intervalMs: pushPullMs },
      tables: { bulkSyncIntervalMs: bulkSyncMs, bulkSyncTimeoutMs: 10_000, reapEntryMs },
      rejoin: { bootstrapIntervalMs: bootstrapMs, ...(hasDisk ? { peersFile: '/peers' } : {}) },
      ...(keys.length > 0 ? { encryption: { keys } } : {}),
      ...(faults.includes('tight') ? { limits: TIGHT } : {}),
    };
  }

  /** Adds a node's own counters to the coverage counts. */
  countNode({ node }: Vessel): void {
    const { membership, tables } = node.db.stats();
    for (const [what, names] of Object.entries(NODE_COUNTERS)) {
      for (const name of names) {
        this.count(what, membership.counters[name] ?? tables.counters[name] ?? 0);
      }
    }
  }

  #end(vessel: Vessel): void {
    this.countNode(vessel);
    this.vessels.splice(this.vessels.indexOf(vessel), 1);
    this.model.ended(vessel.node);
  }

  /** Fails the run if a stopped node emits an event. */
  #hearTheDead(node: SimNode): void {
    for (const event of ['join', 'update', 'suspect', 'fail', 'leave'] as const) {
      node.db.on(event, (member) => {
        if (node.isRunning) return;
        this.world.fail(
          new Error(`${node.name} emitted '${event}' for ${member.name} after it stopped`),
        );
      });
    }
  }

  #publishSeeds(): void {
    this.world.names.set(
      SEED_NAME,
      this.vessels.slice(0, 3).map(({ node }) => node.host),
    );
  }

  #limitLinks(host: string): void {
    const { mtu } = this.settings;
    if (mtu === NO_MTU) return;
    for (const { node } of this.vessels) {
      if (node.host === host) continue;
      this.world.network.setLink(host, node.host, { maxPacketBytes: mtu });
    }
  }
}

/** Limits low enough for runs to reach them. */
const TIGHT = {
  maxQueuedBroadcasts: 64,
  maxQueuedEvents: 1,
  maxEarlyEvents: 4,
  maxEarlyEventsPerOwner: 2,
  maxInboundStreams: 3,
} as const;

/** Node counters, by their label in the report. */
const NODE_COUNTERS: Readonly<Record<string, readonly string[]>> = {
  suspicions: ['claims.suspect'],
  'claims of death': ['claims.dead'],
  refutations: ['refutations'],
  'suspects asked': ['suspicions.asked'],
  'suspects that answered': ['suspicions.answered'],
  'bulk syncs': ['tables.sync.ok'],
  'bulk syncs that timed out': ['tables.sync.timedOut'],
  'write conflicts': ['tables.writeConflicts'],
  'entries reaped': ['tables.reaped'],
  'ghosts answered': ['tables.ghosts.entries', 'tables.ghosts.attachments'],
  'writes made anew': ['tables.rewrites.written'],
  'early events replayed': ['tables.early.replayed'],
  'broadcasts dropped at the cap': ['claims.dropped'],
  'name conflicts': ['claims.refused.conflict'],
  'loop stalls': ['loop.stalls'],
  'peers tried again': ['rejoin.attempts'],
};

function noop(): void {
  // The result is not needed.
}

import type { GossipError } from '../../../src/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { SHARDS } from '../history/events.ts';
import { nth } from '../service/caller.ts';
import type { LivenessCluster, Dead } from './cluster.ts';
import { primaryOf } from './cluster.ts';
import type { Referee } from './referee.ts';
import type { Replica } from './replica.ts';

/** The referee ends a wait, and not the call's own timeout. */
const PATIENT = { timeoutMs: 3_600_000 } as const;

/** A stall counts for a tenth of a probe interval at most, so this many make one. */
const STALLS_PER_INTERVAL = 10;

/** Gives the core its work, and has the referee time it. */
export class Duties {
  readonly #cluster: LivenessCluster;
  readonly #referee: Referee;
  readonly #beganAt: number;
  /** When each shard last had an owner that is not dead. */
  readonly #ownedAt = new Map<string, number>();
  /** The key of the latest write that all members have confirmed. */
  #flushed: string | undefined;
  #requests = 0;
  /** When a stuttering member last listed a process that had ended during the random faults. */
  leftoverListedAt = 0;

  constructor(cluster: LivenessCluster, referee: Referee) {
    this.#cluster = cluster;
    this.#referee = referee;
    this.#beganAt = cluster.fleet.world.now;
    for (const replica of cluster.healthy) this.#employ(replica);
  }

  /** Starts a process, which must become ready with the flushed writes. From then on it is part of the core. */
  admit(): void {
    const cluster = this.#cluster;
    const join = async (): Promise<void> => {
      const flushed = this.#flushed;
      const instance = await cluster.startNewcomer();
      const { name } = instance.node;
      const isAdmitted = (): boolean =>
        cluster.replicas.has(instance) &&
        cluster.healthy.every(
          ({ network, node }) =>
            network.peers().includes(name) &&
            cluster.replicas.get(instance)?.network.peers().includes(node.name),
        );
      while (!isAdmitted()) await cluster.fleet.world.sleep(50);
      const replica = cluster.replicas.get(instance) as Replica;
      if (flushed !== undefined && !replica.table.has(flushed))
        throw new Error(`${name} is ready without the flushed entry ${flushed}`);
      cluster.core.push(instance);
      this.#employ(replica);
    };
    this.#referee.time({ duty: 'admits', what: 'a join', needsEverybody: true }, join());
  }

  /** Rotates the key. Every healthy member must then encrypt with another one. */
  rotate(): void {
    const { healthy, fleet } = this.#cluster;
    const callers = healthy.filter(({ node }) => this.#cluster.canRotate(node));
    const node = nth(callers, fleet.settings.seed)?.node;
    if (node === undefined) return;
    const rotate = async (): Promise<void> => {
      await node.sleep(0);
      node.note('rotates the key');
      const before = healthy.map((it) => primaryOf(it.node));
      await node.db.rotateKey({ ...PATIENT, revoke: false });
      const late = healthy.find((replica, at) => primaryOf(replica.node) === before[at]);
      if (late !== undefined) throw new Error(`${late.node.name} still uses the old key`);
    };
    const what = `a rotation by ${node.name}`;
    const isBlocked = this.#cluster.namesWithoutTcp.length > 0;
    const work = { duty: 'rotates', what, needsEverybody: true, steps: 3 } as const;
    this.#referee.time(work, isBlocked ? this.#rotateBesideFirewall(node) : rotate());
  }

  /** Beside a member without TCP, a rotation may time out. It must then name that member, and change no key. */
  async #rotateBesideFirewall(node: SimNode): Promise<void> {
    const { healthy, namesWithoutTcp } = this.#cluster;
    await node.sleep(0);
    node.note('rotates the key beside a member without TCP');
    const before = primaryOf(node);
    try {
      await node.db.rotateKey({ revoke: false, timeoutMs: this.#referee.bounds.everybodyMs });
    } catch (error) {
      const missing = ((error as GossipError).fields['missing'] ?? []) as string[];
      const isBlamedRightly =
        missing.some((name) => namesWithoutTcp.includes(name)) &&
        !healthy.some((it) => missing.includes(it.node.name));
      if (!isBlamedRightly || primaryOf(node) !== before) throw error;
      this.#cluster.fleet.count('liveness: rotations that a firewall blocked');
    }
    const other = healthy.find((it) => primaryOf(it.node) !== primaryOf(node));
    if (other !== undefined) throw new Error(`${other.node.name} uses another key`);
  }

  /** Looks at the duties that are no calls: the lists of members, the shards and the scheduled task. */
  inspect(): void {
    const { dead, fleet, healthy, replicas, taskRanAt } = this.#cluster;
    for (const replica of healthy) this.#inspectMembers(replica);
    this.#inspectStutterers();
    const agreedAt = Math.max(this.#beganAt, this.leftoverListedAt);
    for (const { node, shards } of replicas.values()) {
      if (!node.isRunning || dead.has(node.name)) continue;
      for (const shard of shards) this.#ownedAt.set(shard, fleet.world.now);
    }
    const owned = { needsEverybody: true, extraMs: this.#referee.bounds.deafMs };
    for (const shard of SHARDS) {
      this.#referee.waited(
        { duty: 'shards', what: `${shard} to get an owner`, ...owned },
        Math.max(this.#ownedAt.get(shard) ?? 0, agreedAt),
      );
    }
    this.#referee.waited(
      { duty: 'tasks', what: 'the next run of the task', ...owned },
      Math.max(taskRanAt, agreedAt),
    );
  }

  #inspectMembers({ node }: Replica): void {
    const { fleet } = this.#cluster;
    const { world } = fleet;
    const { killedMs, silentMs } = this.#referee.bounds;
    for (const { name } of node.db.members()) {
      const dead = this.#deathOf(name);
      if (dead === undefined) continue;
      if (dead.isSilent) this.#referee.silentListedAt = world.now;
      // A member that was wrongly declared failed gets three, six and then nine times as long to refute.
      const leniency = Math.max(1, 3 * Math.min(3, fleet.falseDeathsOf(name)));
      const boundMs = dead.isSilent ? leniency * silentMs : killedMs;
      const ms = world.now - Math.max(dead.since, this.#beganAt);
      this.#referee.measure('drops', `ms for ${node.name} to drop ${name}`, ms, boundMs);
    }
  }

  /** The random faults can keep a verdict from a member. If that member stutters, its own verdict comes late. */
  #inspectStutterers(): void {
    const { dead, fleet, stuttering } = this.#cluster;
    const { intervalMs, silentMs } = this.#referee.bounds;
    for (const [node, { everyMs }] of stuttering) {
      for (const { name } of node.db.members()) {
        if (dead.has(name) || this.#deathOf(name) === undefined) continue;
        this.leftoverListedAt = fleet.world.now;
        const boundMs = silentMs * Math.max(1, (STALLS_PER_INTERVAL * everyMs) / intervalMs);
        const ms = fleet.world.now - this.#beganAt;
        this.#referee.measure('drops', `ms for ${node.name} to drop ${name}`, ms, boundMs);
      }
    }
  }

  #deathOf(name: string): Dead | undefined {
    const { dead, fleet } = this.#cluster;
    if (dead.has(name) || fleet.world.nodes.some((node) => node.name === name))
      return dead.get(name);
    // It ended during the random faults, perhaps with its machine.
    return { since: this.#beganAt, isSilent: true };
  }

  #employ(replica: Replica): void {
    const { node } = replica;
    node.every(this.#referee.bounds.intervalMs, () => this.#request(replica));
    node.db.on('fail', ({ host, name }) => {
      // A sick process can still be waiting for its name. The verdict is then on its predecessor, at another address.
      const isRunning = this.#cluster.fleet.instances.some(
        (instance) => instance.node.host === host,
      );
      if (this.#cluster.core.some((instance) => instance.node.name === name))
        this.#referee.breach('stays', `${node.name} declared the healthy ${name} failed`);
      else if (isRunning && this.#cluster.answering.has(name))
        this.#referee.breach('stays', `${node.name} declared ${name} failed, which answers`);
    });
  }

  /** What a request handler does: it writes, flushes and calls. */
  #request(replica: Replica): void {
    const { network, node, service, table } = replica;
    const { fleet } = this.#cluster;
    const others = this.#cluster.healthy.filter((it) => it !== replica);
    const key = `request ${(this.#requests += 1)}`;
    const time = (duty: 'flushes' | 'calls', what: string, call: Promise<unknown>): void =>
      this.#referee.time({ duty, what: `${what} by ${node.name}`, needsEverybody: false }, call);
    table.set(key, key.padEnd(100));
    if (this.#cluster.canAllConfirm(node)) {
      this.#referee.time(
        { duty: 'flushes', what: `a flush to all by ${node.name}`, needsEverybody: true },
        this.#flushToAll(replica, others, key),
      );
    }
    const { suspectMs } = this.#referee.bounds;
    if (suspectMs !== null) {
      const what = `a flush past suspects by ${node.name}`;
      this.#referee.time(
        { duty: 'skips', what, needsEverybody: false, extraMs: suspectMs },
        network.flush({ suspects: 'skip', ...PATIENT }),
      );
    }
    this.#referee.time(
      { duty: 'calls', what: `a call of any member by ${node.name}`, needsEverybody: true },
      this.#callAny(replica, key),
    );
    const other = nth(others, fleet.world.random.uint32())?.node.name;
    if (other === undefined) return;
    const members = others.length;
    time('flushes', `a flush to ${members} members`, network.flush({ members, ...PATIENT }));
    time('calls', `a call of ${other}`, service.call(other, key, PATIENT));
  }

  /**
   * A call that reaches a sick member may fail, so the handler repeats it, once for each of those. After a round of
   * other calls, a repeat can become the trial call of a server that has failed before. Such a repeat does not count.
   * Nor does the first failure at a process that a crash loop has started meanwhile, because that is one more sick member.
   */
  async #callAny(replica: Replica, request: string): Promise<string> {
    const wait = { timeoutMs: this.#referee.bounds.promptMs };
    const failedAfterCalls = new Map<unknown, number>();
    const { dead, fleet } = this.#cluster;
    const known = new Set([...fleet.world.nodes.map(({ name }) => name), ...dead.keys()]);
    for (let left = this.#cluster.plan.sick.length; ;) {
      const number = (replica.anyCallCount += 1);
      try {
        return await replica.service.callAny(request, wait);
      } catch (error) {
        const { member } = (error as { fields?: { member?: string } }).fields ?? {};
        const callsSince = number - (failedAfterCalls.get(member) ?? Infinity);
        // The shortest round has the healthy members and that server. Other sick members may no longer count as servers.
        const wasTrial = member !== undefined && callsSince >= this.#cluster.plan.core + 1;
        const isHealthy = this.#cluster.core.some(({ node }) => node.name === member);
        const isNew = member !== undefined && !known.has(member) && !isHealthy;
        if (isNew) known.add(member);
        failedAfterCalls.set(member, replica.anyCallCount);
        if (!wasTrial && !isNew && (left -= 1) < 0) throw error;
      }
    }
  }

  async #flushToAll({ network }: Replica, others: readonly Replica[], key: string): Promise<void> {
    await network.flush(PATIENT);
    const lacking = others.find(({ table }) => !table.has(key));
    if (lacking !== undefined) throw new Error(`${lacking.node.name} lacks the write`);
    this.#flushed = key;
  }
}

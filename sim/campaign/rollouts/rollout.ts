import { every } from '../../../src/coordination/discovery/index.ts';
import type { JoinClusterOptions } from '../../../src/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import type { Stage } from '../run/episodic.ts';
import type { Step } from '../run/script.ts';
import type { Hurdle } from './plan.ts';
import { HURDLES } from './plan.ts';
import type { Join } from './replica.ts';
import { Replica } from './replica.ts';

/*
 * One rollout, and its promises. An orchestrator stops an old replica only when all new ones are ready, so a holder of
 * the settings lives all the time.
 *
 *   copy       no replica is ready without the settings that were confirmed before its start
 *   kept       after the rollout, every replica has them
 *   explained  a replica that waits for 15 s has said why
 *   resumed    the rollout goes on by itself once its hurdle has gone
 */

export const ROLLOUT_PROMISES = ['copy', 'kept', 'explained', 'resumed'] as const;

/** A list of machines is replaced in place, one at a time. Under the other seeds, new hosts start beside the old ones. */
const SEED_KINDS = ['name', 'name', 'api', 'list'] as const;
const LAGS_MS = [1_000, 5_000, 30_000];
/** Only `existingNetworks` protects against a refusal of over two minutes. */
const MAX_REFUSAL_MS = 110_000;
const EXPLAINED_MS = 15_000;
/** After a hurdle: a lag of the seeds, the longest pause of a polled source, and a few timeouts of connections. */
const RESUMED_MS = 120_000;
const POLL_MS = 500;

export class Rollout {
  readonly #stage: Stage;
  readonly #step: Step;
  readonly #random: SeededRandom;
  readonly #hurdle: Hurdle;
  readonly #seedKind: (typeof SEED_KINDS)[number];
  readonly #oldHosts: readonly string[];
  readonly #name: string;
  readonly #lagMs: number;
  /** The replicas that run, oldest first. */
  #replicas: Replica[] = [];
  #listed: readonly string[] = [];
  #listedAt = -Infinity;
  /** When the hurdle ends. */
  #endsAt = Infinity;

  constructor(stage: Stage, step: Step) {
    this.#stage = stage;
    this.#step = step;
    this.#random = new SeededRandom(step.key);
    this.#hurdle = HURDLES[step.other] as Hurdle;
    // The closed ports of a fixed list are believed, and its addresses need no lookup.
    const needsDiscovery = this.#hurdle === 'refusal' || this.#hurdle === 'outage';
    this.#seedKind = this.#pick(SEED_KINDS.filter((it) => it !== 'list' || !needsDiscovery));
    const least = this.#seedKind === 'list' ? 2 : 1;
    const size = this.#hurdle === 'partition' ? this.#pick([3, 3, 5]) : least + this.#below(3);
    this.#oldHosts = Array.from({ length: size }, (_, at) => `10.${20 + step.id}.0.${at + 1}`);
    this.#name = `members-${step.id}`;
    this.#lagMs = this.#pick(LAGS_MS);
  }

  async play(oldJoin: Join, newJoin: Join): Promise<void> {
    const stage = this.#stage;
    const { world } = stage;
    const what = `${this.#oldHosts.length} replicas, seeds by ${this.#seedKind}, ${this.#hurdle}`;
    world.note(`rollout ${this.#step.id}: ${what}`);
    const old = this.#oldHosts.map((host) => this.#start(host, oldJoin, {}));
    await this.#untilReady(old, world.now + RESUMED_MS);
    await world.sleep(3_000);
    await this.#raiseHurdle(old);
    const options = {
      ...(this.#below(3) === 0 && { timeoutMs: 2_000 + this.#below(20_000) }),
      ...(this.#below(4) === 0 && { tables: { file: 'tables' } }),
    };
    const surge = this.#seedKind === 'list' ? 1 : 1 + this.#below(2);
    for (let at = 0; at < old.length; at += surge) {
      const replaced = old.slice(at, at + surge);
      const fresh = await this.#replace(replaced, (host) => this.#start(host, newJoin, options));
      for (const { host, keysWhenReady } of fresh)
        stage.check(
          'copy',
          keysWhenReady.includes('vat'),
          `${host} was ready without it (${what})`,
        );
    }
    this.#removeHurdle();
    await world.sleep(RESUMED_MS / 4);
    for (const { host, settings } of this.#replicas)
      stage.check('kept', settings.has('vat'), `${host} lacks the setting (${what})`);
    for (const { process } of this.#replicas) process.crash();
    stage.count(`rollouts: ${this.#hurdle}`);
  }

  async #replace(old: readonly Replica[], start: (host: string) => Replica): Promise<Replica[]> {
    const { world } = this.#stage;
    const isInPlace = this.#seedKind === 'list';
    if (isInPlace) await this.#stop(old);
    const fresh = old.map(({ host }) => start(isInPlace ? host : host.replace('.0.', '.1.')));
    const since = this.#endsAt === Infinity ? world.now : Math.max(world.now, this.#endsAt);
    await this.#untilReady(fresh, since + RESUMED_MS);
    if (!isInPlace) await this.#stop(old);
    return fresh;
  }

  #start(host: string, join: Join, options: JoinClusterOptions): Replica {
    const { world } = this.#stage;
    const find = (): readonly string[] => {
      if (world.names.isFailing) throw new Error('the API is down');
      return this.#listed;
    };
    const seeds = { name: [this.#name], api: every(30_000, find), list: this.#oldHosts };
    const replica = new Replica(world, host, join, {
      seeds: seeds[this.#seedKind],
      encryption: { keys: [new Uint8Array(32).fill(this.#step.id + 1)] },
      bindPorts: { from: 7946, to: 7948 },
      ...options,
    });
    this.#replicas.push(replica);
    return replica;
  }

  async #stop(replicas: readonly Replica[]): Promise<void> {
    await Promise.all(replicas.map((it) => it.stop()));
    this.#replicas = this.#replicas.filter((it) => !replicas.includes(it));
  }

  /** Also plays the platform meanwhile: it updates the list of hosts, and ends the hurdle. */
  async #untilReady(replicas: readonly Replica[], deadline: number): Promise<void> {
    const stage = this.#stage;
    const { world } = stage;
    for (let waiting = replicas; waiting.length > 0;) {
      if (world.now >= this.#endsAt) this.#removeHurdle();
      if (world.now - this.#listedAt >= this.#lagMs) {
        [this.#listed, this.#listedAt] = [this.#replicas.map(({ host }) => host), world.now];
        world.names.set(this.#name, this.#listed);
      }
      await world.sleep(POLL_MS);
      waiting = waiting.filter(({ joined }) => joined === null);
      for (const { explanation, host, startedAt } of waiting) {
        const isDue = world.now - startedAt > EXPLAINED_MS;
        stage.check(
          'explained',
          explanation !== null || !isDue,
          `${host} has not said why it waits`,
        );
        stage.check('resumed', world.now < deadline, `${host} is still joining`);
      }
    }
  }

  /** Confirms the setting, and begins the hurdle. The first old replica is the first to be replaced. */
  async #raiseHurdle(old: readonly Replica[]): Promise<void> {
    const { world } = this.#stage;
    const [hurdle, isInPlace] = [this.#hurdle, this.#seedKind === 'list'];
    const ms = hurdle === 'refusal' ? this.#step.ms % MAX_REFUSAL_MS : this.#step.ms;
    // The old replicas that the new ones cannot reach.
    const nearCount = hurdle === 'partition' ? Math.floor(old.length / 2) : Number(isInPlace);
    const far = old.slice(nearCount);
    const farHosts = far.map(({ host }) => host);
    const writer = old.at(-1) as Replica;
    if (hurdle === 'partition') world.partition([farHosts]);
    writer.settings.set('vat', '19');
    const members = hurdle === 'partition' ? 'majority' : 'all';
    await writer.joined?.network.flush({
      members,
      ...(members === 'majority' && { majorityOf: old.length }),
    });
    if (hurdle === 'partition') await world.sleep(this.#below(20_000));
    // Unlike the rules below, a partition also silences the connections that are open.
    if (hurdle === 'silence' && isInPlace) world.partition([farHosts]);
    if (hurdle === 'outage') world.names.setFailing(true);
    if (hurdle === 'freeze') for (const { process } of far) process.pause(ms);
    if (hurdle === 'silence' || hurdle === 'refusal') {
      const isCut = (from: string, to: string): boolean =>
        farHosts.includes(from) !== farHosts.includes(to);
      world.network.dropDial = (from, to) =>
        isCut(from, to.host) && (hurdle === 'silence' || 'refuse');
      world.network.dropPacket = (from, to) => isCut(from.host, to.host);
    }
    this.#endsAt = world.now + ms;
  }

  #removeHurdle(): void {
    const { world } = this.#stage;
    this.#endsAt = Infinity;
    world.heal();
    world.names.setFailing(false);
    world.network.dropDial = world.network.dropPacket = null;
  }

  #below(count: number): number {
    return randomBelow(this.#random, count);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#below(items.length)] as Item;
  }
}

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { randomBelow, SeededRandom } from '../../src/runtime/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../src/simulator/index.ts';
import { DAY_MS, Replica, TABLES_FILE } from './replica.ts';

/*
 * One long life of a small service. Each day has requests, a change of settings, a deploy and a quiet minute, and
 * each week a fault. A day's processes run for only some minutes, and then the date skips to the next morning.
 *
 * Sessions end by the date, so they last their real two days. What ends by running time, such as an owner's
 * tombstone, lasts as many minutes as in a real cluster, and so longer than a short day.
 */

export interface LifeOptions {
  readonly seed: number;
  readonly replicas: number;
  readonly days: number;
  /** For how long users send requests each day. */
  readonly minutes: number;
  readonly deployEveryDays: number;
  readonly maxTombstones: number;
}

/** The state at the end of a day. Sizes are those of the largest replica. */
export interface Day {
  readonly day: number;
  readonly fault: string;
  readonly entries: number;
  readonly tombstones: number;
  readonly memberRecords: number;
  /** The heap of this whole program, which holds all replicas, after a garbage collection. */
  readonly heapBytes: number;
  readonly fileBytes: number;
  /** What a replica sends in the quiet minute, on average. */
  readonly idleBytesPerSecond: number;
}

export interface LifeOutcome {
  readonly days: readonly Day[];
  readonly counts: ReadonlyMap<string, number>;
  readonly problems: readonly string[];
}

const FAULTS = ['partition', 'crash', 'freeze', 'old file'] as const;
const LOGINS_PER_DAY = 200;
/** These users come every day, so their sessions must outlive every process. */
const REGULARS = 20;
const SETTINGS = 20;
const FAULT_MS = 120_000;
const QUIET_MS = 60_000;

/** Plays one life. @param onDay - hears of each day as it ends */
export async function playLife(options: LifeOptions, onDay: () => void): Promise<LifeOutcome> {
  const maxVirtualMs = 2 * options.days * DAY_MS;
  const trace = { maxLines: 100 };
  const { value } = await simulate({ seed: options.seed, maxVirtualMs, trace }, async (world) => {
    const life = new ClusterLife(world, options);
    await life.begin();
    const days: Day[] = [];
    for (let day = 1; day <= options.days; day += 1) {
      days.push(await life.liveDay(day));
      onDay();
    }
    return { days, counts: life.counts, problems: life.problems };
  });
  return value;
}

class ClusterLife {
  readonly counts = new Map<string, number>();
  readonly problems: string[] = [];
  readonly #world: World;
  readonly #options: LifeOptions;
  readonly #random: SeededRandom;
  readonly #replicas: Replica[] = [];
  /** The disk of a spare replica that was switched off on the first day, and after each return. */
  readonly #spareDisk = new MemoryFiles();
  readonly #settings = new Set<string>();
  #started = 0;
  #skippedMs = 0;

  constructor(world: World, options: LifeOptions) {
    this.#world = world;
    this.#options = options;
    this.#random = new SeededRandom(options.seed);
  }

  async begin(): Promise<void> {
    for (let at = 0; at < this.#options.replicas; at += 1) await this.#start(new MemoryFiles());
    for (let at = 0; at < REGULARS; at += 1) await this.#any.logIn(`regular-${at}`);
    for (let at = 0; at < SETTINGS; at += 1) this.#addSetting(`first-${at}`);
    await this.#stop(await this.#start(this.#spareDisk));
  }

  async liveDay(day: number): Promise<Day> {
    const world = this.#world;
    const morning = world.now;
    const [oldest = ''] = this.#settings;
    this.#settings.delete(oldest);
    this.#any.settings.delete(oldest);
    this.#addSetting(`day-${day}`);
    await this.#serve(day);
    const fault = day % 7 === 0 ? FAULTS[(day / 7 - 1) % FAULTS.length] : undefined;
    if (fault !== undefined) await this.#suffer(fault, day);
    if (day % this.#options.deployEveryDays === 0) await this.#deploy();
    await world.sleep(QUIET_MS);
    await this.#check(day);
    const measured = { day, fault: fault ?? '', ...(await this.#measure()) };
    this.#skippedMs += Math.max(0, Math.round(DAY_MS - (world.now - morning)));
    for (const { process } of this.#replicas) process.setDateOffset(this.#skippedMs);
    return measured;
  }

  get #any(): Replica {
    return this.#replicas[randomBelow(this.#random, this.#replicas.length)] as Replica;
  }

  #count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  async #start(files: MemoryFiles): Promise<Replica> {
    this.#started += 1;
    const replica = await Replica.start(this.#world, {
      ...{ name: `pod-${this.#started}`, host: `10.6.0.${1 + (this.#started % 250)}`, files },
      seeds: this.#replicas.map(({ process }) => process.host),
      dateOffsetMs: this.#skippedMs,
      maxTombstones: this.#options.maxTombstones,
      onWarning: (code) => this.#count(code),
      onTask: () => this.#count('runs of the task'),
    });
    this.#count('processes');
    this.#replicas.push(replica);
    return replica;
  }

  async #stop(replica: Replica): Promise<void> {
    this.#replicas.splice(this.#replicas.indexOf(replica), 1);
    await replica.stop();
  }

  #addSetting(key: string, through: Replica = this.#any): void {
    this.#settings.add(key);
    through.settings.set(key, 'on');
  }

  /** New users log in, and every second one logs out again. The others let their sessions expire. */
  async #serve(day: number): Promise<void> {
    for (let at = 0; at < LOGINS_PER_DAY; at += 1) {
      const id = `user-${day}-${at}`;
      this.#any.limiter.hit(id);
      await this.#any.logIn(id);
      await this.#world.sleep((this.#options.minutes * 60_000) / LOGINS_PER_DAY);
      await this.#any.visit(id);
      if (at % 2 === 0) await this.#any.logOut(id);
      this.#count('logins');
    }
  }

  /** Replaces each replica. Every second one keeps its file, and the others start with an empty one. */
  async #deploy(): Promise<void> {
    for (const [at, old] of [...this.#replicas].entries()) {
      await this.#stop(old);
      const { files } = old.process;
      if (at % 2 === 1) files.set(TABLES_FILE, '');
      await this.#start(files);
    }
  }

  async #suffer(fault: (typeof FAULTS)[number], day: number): Promise<void> {
    const world = this.#world;
    const [victim, ...rest] = this.#replicas as [Replica, Replica, ...Replica[]];
    if (fault === 'partition') {
      world.partition([[victim.process], rest.map(({ process }) => process)]);
      victim.settings.set(`day-${day}`, 'apart');
    } else if (fault === 'freeze') victim.process.pause(FAULT_MS);
    else if (fault === 'crash') this.#replicas.shift()?.process.crash();
    const spare = fault === 'old file' ? await this.#start(this.#spareDisk) : null;
    await world.sleep(FAULT_MS);
    world.heal();
    if (fault === 'crash') await this.#start(victim.process.files);
    if (spare !== null) await this.#stop(spare);
    await world.sleep(FAULT_MS / 2);
  }

  async #check(day: number): Promise<void> {
    const expected = [...this.#settings].sort().join();
    const report = (problem: string): number => this.problems.push(`day ${day}: ${problem}`);
    for (const { db, network, settings } of this.#replicas) {
      const keys = [...settings.keys()].sort().join();
      if (keys !== expected) report(`${db.name} has the settings ${keys}`);
      if (network.peers().length !== this.#replicas.length) report(`${db.name} lacks a peer`);
    }
    for (let at = 0; at < REGULARS; at += 1)
      if (!(await this.#any.visit(`regular-${at}`))) report(`regular-${at} was logged out`);
    if (await this.#any.visit(`user-${day}-0`)) report('a session outlived its logout');
  }

  async #measure(): Promise<Omit<Day, 'day' | 'fault'>> {
    const world = this.#world;
    const largest = (of: (replica: Replica) => number): number =>
      Math.max(...this.#replicas.map(of));
    const sent = (): number => {
      const counters = world.network.counters();
      return (counters['packets.bytes'] ?? 0) + (counters['streams.bytes'] ?? 0);
    };
    await world.sleep(5_000);
    const before = sent();
    await world.sleep(QUIET_MS);
    return {
      idleBytesPerSecond: (sent() - before) / (QUIET_MS / 1_000) / this.#replicas.length,
      entries: largest(({ db }) => db.stats().tables.limits.maxEntries.used),
      tombstones: largest(({ db }) => db.stats().tables.tombstones),
      memberRecords: largest(({ db }) => db.stats().tables.limits.maxNodes.used),
      fileBytes: largest(({ process }) => process.files.get(TABLES_FILE)?.length ?? 0),
      heapBytes: heapAfterCollection(),
    };
  }
}

function heapAfterCollection(): number {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  return process.memoryUsage().heapUsed;
}

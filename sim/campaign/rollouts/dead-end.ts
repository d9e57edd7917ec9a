import type { JoinClusterOptions } from '../../../src/index.ts';
import { joinCluster } from '../../../src/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import type { Stage } from '../run/episodic.ts';
import type { Step } from '../run/script.ts';
import { DEAD_ENDS, HURDLES } from './plan.ts';
import { Replica } from './replica.ts';

/*
 * One start under a fault that never ends by itself. Beside `copy` and `explained` of `rollout.ts`, it promises:
 *
 *   bounded  a start with nothing to wait for ends within the time that the manual gives
 *   refused  a replica whose key most others have rejected from its start is never ready
 *   advised  every other start ends once the advice in its warning is followed
 */

export const DEAD_END_PROMISES = ['bounded', 'refused', 'advised'] as const;

/** The longest wait for silent seeds with a tables file, and on a network without lasting entries. */
const SAVED_WAIT_MS = 120_000;
const EMPTY_WAIT_MS = 300_000;
/** The longest pause between two searches, and a few timeouts of connections. */
const SLACK_MS = 45_000;
const FIRST_PORT = 7946;

export class DeadEnd {
  readonly #stage: Stage;
  readonly #step: Step;
  readonly #random: SeededRandom;
  readonly #kind: (typeof DEAD_ENDS)[number];
  readonly #name: string;
  readonly #hosts: readonly string[];
  readonly #replicas: Replica[] = [];

  constructor(stage: Stage, step: Step) {
    this.#stage = stage;
    this.#step = step;
    this.#random = new SeededRandom(step.key);
    this.#kind = DEAD_ENDS[step.other - HURDLES.length] as (typeof DEAD_ENDS)[number];
    this.#name = `members-${step.id}`;
    const length = this.#below(3) === 0 ? 5 : 3;
    this.#hosts = Array.from({ length }, (_, at) => `10.${20 + step.id}.0.${at + 1}`);
  }

  async play(): Promise<void> {
    const { world } = this.#stage;
    world.note(`start ${this.#step.id}: ${this.#hosts.length} hosts, ${this.#kind}`);
    world.names.set(this.#name, this.#hosts);
    if (this.#kind === 'old key') await this.#powerCutWithOldKey();
    else if (this.#kind === 'moved seed') await this.#reloadThenGrow();
    else await this.#replaceDeadPods(this.#kind === 'dead holders');
    for (const { process } of this.#replicas) if (process.isRunning) process.crash();
    world.heal();
    this.#stage.count(`rollouts: ${this.#kind}`);
  }

  /** All machines return in any order, and fewer than half of them with a key that the others do not have. */
  async #powerCutWithOldKey(): Promise<void> {
    const seeds = this.#below(2) === 0 ? this.#hosts : [this.#name];
    const options = { seeds, tables: { file: 'tables' } };
    const old = await this.#startService(this.#hosts, options, true);
    for (const { process } of old) process.crash();
    const oddCount = 1 + this.#below(Math.floor(old.length / 2));
    const oldKey = { encryption: { keys: [new Uint8Array(32).fill(255 - this.#step.id)] } };
    const again = await Promise.all(
      old.map(async (replica, at) => {
        await this.#stage.world.sleep(this.#below(20_000));
        return this.#start(replica.host, { ...options, ...(at < oddCount && oldKey) }, replica);
      }),
    );
    const odd = again.splice(0, oddCount);
    await this.#expectReady(again, 'bounded', SAVED_WAIT_MS + SLACK_MS, true);
    // The first to return finds closed ports, and starts from its file.
    const firstAt = Math.min(...again.map(({ startedAt }) => startedAt));
    const wereRefused = odd.every(({ startedAt }) => startedAt > firstAt + 1_000);
    for (const { host, joined, process } of odd) {
      this.#stage.check(
        'refused',
        joined === null || !wereRefused,
        `${host} is ready with an old key`,
      );
      process.crash();
    }
    const cured = odd.map((replica) => this.#start(replica.host, options, replica));
    await this.#expectReady(cured, 'advised', SLACK_MS, true);
  }

  /** The only replica is reloaded, and so leaves the port that the seeds name. Then a second machine is added. */
  async #reloadThenGrow(): Promise<void> {
    const [first, second] = this.#hosts as [string, string];
    this.#stage.world.names.set(this.#name, [first]);
    const options = { seeds: [`${this.#below(2) === 0 ? first : this.#name}:${FIRST_PORT}`] };
    const [old] = await this.#startService([first], options, true);
    await this.#expectReady([this.#start(first, options)], 'bounded', SLACK_MS, true);
    await old?.stop();
    await this.#stage.world.sleep(this.#below(60_000));
    await this.#expectReady([this.#start(second, options)], 'bounded', SLACK_MS, true);
  }

  /** Most machines vanish, and DNS goes on listing their pods. */
  async #replaceDeadPods(hasSetting: boolean): Promise<void> {
    const { world } = this.#stage;
    const options = { seeds: [this.#name] };
    const old = await this.#startService(this.#hosts, options, hasSetting);
    const dead = old.splice(Math.floor(old.length / 2));
    world.partition(dead.map(({ host }) => [host]));
    for (const { process } of dead) process.crash();
    await world.sleep(this.#below(60_000));
    const host = `10.${20 + this.#step.id}.1.1`;
    world.names.set(this.#name, [...this.#hosts, host]);
    const fresh = this.#start(host, options);
    if (!hasSetting) return this.#expectReady([fresh], 'bounded', EMPTY_WAIT_MS + SLACK_MS, false);
    // By then the dead count as failed, and a warning has named them.
    await world.sleep(2 * SLACK_MS + this.#step.ms);
    if (fresh.joined === null) await this.#forget(fresh, old);
    await this.#expectReady([fresh], 'advised', SLACK_MS, true);
  }

  /** Runs `networkdb forget` for the members that a replica's warning names. */
  async #forget(waiting: Replica, running: readonly Replica[]): Promise<void> {
    const [, names] = /networkdb forget for each of ([^;)]+)/.exec(waiting.explanation ?? '') ?? [];
    this.#stage.check('explained', names !== undefined, `${waiting.host} names nobody to forget`);
    const queries = running[0]?.joined?.db.queries;
    for (const name of names?.split(', ') ?? [])
      for (const { host } of [waiting, ...running])
        await Array.fromAsync(
          queries?.ask({ host, port: FIRST_PORT }, { ask: 'forget', name }) ?? [],
        );
  }

  async #startService(
    hosts: readonly string[],
    options: JoinClusterOptions,
    hasSetting: boolean,
  ): Promise<Replica[]> {
    const replicas = hosts.map((host) => this.#start(host, options));
    await this.#expectReady(replicas, 'bounded', SLACK_MS, false);
    if (hasSetting) replicas[0]?.settings.set('vat', '19');
    await this.#stage.world.sleep(5_000);
    return replicas;
  }

  /** @param predecessor - the replica whose disk the new one gets */
  #start(host: string, options: JoinClusterOptions, predecessor?: Replica): Replica {
    const all = {
      encryption: { keys: [new Uint8Array(32).fill(this.#step.id + 1)] },
      bindPorts: { from: FIRST_PORT, to: FIRST_PORT + 2 },
      ...options,
    };
    const replica = new Replica(this.#stage.world, host, joinCluster, all, predecessor?.files);
    this.#replicas.push(replica);
    return replica;
  }

  async #expectReady(
    replicas: readonly Replica[],
    promise: 'bounded' | 'advised',
    withinMs: number,
    hasSetting: boolean,
  ): Promise<void> {
    const stage = this.#stage;
    const deadline = stage.world.now + withinMs;
    while (stage.world.now < deadline && replicas.some(({ joined }) => joined === null))
      await stage.world.sleep(500);
    for (const { explanation, host, joined, keysWhenReady } of replicas) {
      stage.check(promise, joined !== null, `${host} is still joining (${explanation})`);
      const hasCopy = joined === null || !hasSetting || keysWhenReady.includes('vat');
      stage.check('copy', hasCopy, `${host} was ready without it (${this.#kind})`);
    }
  }

  #below(count: number): number {
    return randomBelow(this.#random, count);
  }
}

import { toHex } from '../../../src/codec/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { TODAY } from '../../../testkit/released-program.ts';
import { Disk, KEY_FILE } from '../run/disk.ts';
import { Stage } from '../run/episodic.ts';
import type { Settings } from '../run/settings.ts';
import { outcomeOf } from '../service/caller.ts';

/** How the list in the secret store reaches the members: at their start, or through a file that follows the store. */
const WAYS = ['a variable', 'a variable beside a file', 'a file', 'a read-only file'] as const;

/** A file follows the store within this time, and its member has then read it. */
export const SYNC_MS = 10_000;

/** A member's place, which outlasts its processes. */
export interface Pod {
  readonly name: string;
  readonly host: string;
  readonly disk: Disk;
  readonly program: Program;
  node: SimNode;
  /** What the operator last wrote into its key file. */
  typed: string | null;
}

/** A service whose members get their keys from one secret store. */
export class Service extends Stage {
  readonly pods: Pod[] = [];
  readonly way: (typeof WAYS)[number];
  /** The newest release. Only its members make calls. */
  readonly newest: Program;
  readonly #programs: readonly Program[];
  readonly #random: SeededRandom;
  #stored: readonly string[];
  /** The keys that the store has held alone since the last revocation, oldest first. */
  #unrevoked: readonly string[];
  #added = 0;

  constructor(world: World, settings: Settings, programs: readonly Program[]) {
    super(world, settings, programs[0] as Program);
    this.#programs = programs;
    this.newest = programs.at(-1) as Program;
    this.#random = new SeededRandom(settings.seed);
    this.#stored = [this.newKey()];
    this.#unrevoked = this.#stored;
    this.way = WAYS[this.#below(WAYS.length)] as Service['way'];
    this.count(`keys: through ${this.way}`);
  }

  /** The list in the secret store. */
  get stored(): readonly string[] {
    return this.#stored;
  }

  get unrevoked(): readonly string[] {
    return this.#unrevoked;
  }

  /** Notes that only the stored key admits from now on. @returns the others */
  endFormerKeys(): readonly string[] {
    const former = this.#unrevoked.filter((key) => !this.#stored.includes(key));
    this.#unrevoked = this.#stored;
    return former;
  }

  /** Whether no member runs the last release, which is not held to what this one has cured. */
  get isToday(): boolean {
    return this.#programs.every(({ release }) => release === TODAY);
  }

  get isTyped(): boolean {
    return this.way === 'a file' || this.way === 'a read-only file';
  }

  newKey(): string {
    return `hex:${toHex(Uint8Array.from({ length: 32 }, () => this.#below(256)))}`;
  }

  /** Writes the store. Each file gets the latest list some seconds later, in a partition too. */
  store(keys: readonly string[]): void {
    this.#stored = keys;
    if (keys.length === 1) this.#unrevoked = [...new Set([...this.#unrevoked, ...keys])];
    for (const pod of this.isTyped ? this.pods : []) {
      const sync = (): void => this.type(pod, this.#stored);
      this.world.network.clock.schedule(this.#below(SYNC_MS - 3000), sync);
    }
  }

  type(pod: Pick<Pod, 'disk' | 'typed'>, keys: readonly string[]): void {
    pod.typed = `# from the store\n${keys.join('\n')}\n`;
    pod.disk.set(KEY_FILE, pod.typed);
  }

  /** Starts one more member. @param beforeJoin - gets its address, and returns its seeds */
  async add(program?: Program, beforeJoin?: (host: string) => Pod[]): Promise<Pod> {
    const at = (this.#added += 1);
    const disk = new Disk(`disk ${at}`);
    disk.hasReadOnlyKeys = this.way === 'a read-only file';
    program ??= this.#programs[at % this.#programs.length] as Program;
    const place = { name: `api-${at}`, host: `10.1.0.${at}`, disk, program, typed: null };
    const pod = Object.assign(place, { node: await this.#start(place) });
    const seeds = beforeJoin?.(place.host);
    this.pods.push(pod);
    await this.#join(pod, seeds);
    return pod;
  }

  async remove(pod: Pod): Promise<void> {
    this.pods.splice(this.pods.indexOf(pod), 1);
    if (pod.node.isRunning) await pod.node.stop();
  }

  /** Replaces a member's process by one with the stored list. */
  async restart(pod: Pod, how: 'stop' | 'crash' = 'stop', seeds?: readonly Pod[]): Promise<void> {
    if (pod.node.isRunning) await pod.node[how]();
    pod.node = await this.#start(pod);
    await this.#join(pod, seeds);
  }

  /** Whether a process with only these keys can join. @param staysMs - how long it runs afterwards */
  async admits(keys: readonly string[], staysMs = 0): Promise<boolean> {
    const { pods, settings, world } = this;
    world.createDb = this.newest.create;
    const config = { wire: settings.wire, encryption: { keys } };
    const visitor = await world.spawn({ join: false, config });
    const error = await outcomeOf(visitor.db.join(pods.map(({ host }) => host)));
    if (staysMs > 0) await world.sleep(staysMs);
    await visitor.stop();
    return error === null;
  }

  async #start(pod: Omit<Pod, 'node'>): Promise<SimNode> {
    const { settings, way, world } = this;
    if (this.isTyped) this.type(pod, this.#stored);
    const encryption = {
      ...(!this.isTyped && { keys: this.#stored }),
      ...(way !== 'a variable' && { keyFile: KEY_FILE }),
    };
    const { disk: files, host, name } = pod;
    world.createDb = pod.program.create;
    return world.spawn({
      name,
      host,
      files,
      join: false,
      config: { wire: settings.wire, encryption },
    });
  }

  /** A member whose join fails stays up, and goes on asking its seeds. */
  async #join(pod: Pod, listed: readonly Pod[] = this.pods): Promise<void> {
    const seeds = listed.filter((other) => other !== pod).map(({ host }) => host);
    if (seeds.length > 0) await outcomeOf(pod.node.db.join(seeds));
    // Newcomers are told only of the failed members that were on a network, as every service's are.
    await outcomeOf(pod.node.db.joinNetwork('api', { waitForSync: false }));
  }

  #below(limit: number): number {
    return randomBelow(this.#random, limit);
  }
}

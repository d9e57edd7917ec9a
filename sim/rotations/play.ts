import { json } from '../../src/networkdb/index.ts';
import { randomBelow, randomFraction } from '../../src/runtime/index.ts';
import type { SimNode, World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { losing } from '../framework/loss.ts';

/**
 * Rotates one cluster's key repeatedly during writes and faults. Packets are lost, members pause for minutes, and new
 * members join with the configured key. Initiators crash mid-rotation and restart with the configured key.
 *
 * Afterwards, on the same lossy network, all running members must see each other, encrypt with the same key, and have
 * every member's last write.
 */

/** Parameters of a run. */
export interface RotationPlay {
  readonly members: number;
  readonly rotations: number;
  /** Share of packets that are lost. */
  readonly lossRate: number;
  readonly seed: number;
}

/** The outcome of a run. */
export interface RotationOutcome {
  readonly rotations: number;
  /** Rotations whose initiator crashed. */
  readonly crashes: number;
  readonly sleeps: number;
  readonly joins: number;
  readonly writes: number;
  /** How often a member was declared dead although it had neither paused nor crashed. */
  readonly wrongDeaths: number;
  /** Sorted durations of the rotations whose initiator survived, in virtual milliseconds. */
  readonly tookMs: readonly number[];
  readonly virtualMs: number;
  /** The final checks that failed. */
  readonly problems: readonly string[];
}

const CONFIGURED = new Uint8Array(32).fill(7);
const NETWORK = 'settings';
const TABLE = 'last';
/** Probability per rotation of an initiator crash, a pause and a member replacement. */
const CRASH_SHARE = 0.1;
const SLEEP_SHARE = 0.1;
const JOIN_SHARE = 0.2;
/** Share of the members that write before each rotation. */
const WRITE_SHARE = 0.05;
const LONGEST_SLEEP_MS = 180_000;
const SETTLE_MS = 600_000;

/** Runs the scenario. @param goesOn - called after each rotation; returns false to stop */
export async function playRotations(
  play: RotationPlay,
  goesOn: (rotation: number) => boolean = () => true,
): Promise<RotationOutcome> {
  const { lossRate, seed } = play;
  const config = { encryption: { keys: [CONFIGURED] } };
  const network = { latencyMs: 1, jitterMs: 2, ...losing(lossRate) };
  const { value, virtualMs } = await simulate(
    {
      seed,
      config,
      network,
      maxVirtualMs: 30 * 86_400_000,
      trace: { maxLines: 200, logLevel: 'none' },
    },
    async (world) => new RotatingCluster(world, play).run(goesOn),
  );
  return { ...value, virtualMs };
}

class RotatingCluster {
  readonly #world: World;
  readonly #play: RotationPlay;
  /** The last write of each member that runs, by name. */
  readonly #written = new Map<string, number>();
  /** Until when each member may be declared dead, by name. */
  readonly #excused = new Map<string, number>();
  readonly #counts = { crashes: 0, sleeps: 0, joins: 0, writes: 0, wrongDeaths: 0 };
  readonly #tookMs: number[] = [];

  constructor(world: World, play: RotationPlay) {
    this.#world = world;
    this.#play = play;
  }

  async run(goesOn: (rotation: number) => boolean): Promise<Omit<RotationOutcome, 'virtualMs'>> {
    const { members, rotations } = this.#play;
    for (let i = 0; i < members; i += 1) await this.#join();
    await this.#world.until(() => this.#world.hasOneView(), { withinMs: SETTLE_MS });
    let rotation = 0;
    do {
      await this.#rotate();
      rotation += 1;
    } while (goesOn(rotation) && rotation < rotations);
    const problems = await this.#problems();
    const tookMs = this.#tookMs.sort((a, b) => a - b);
    return { rotations: rotation, ...this.#counts, tookMs, problems };
  }

  async #rotate(): Promise<void> {
    const awake = this.#awake();
    const driver = this.#pick(awake);
    const others = awake.filter((each) => each !== driver);
    const isWhole = 2 * awake.length > this.#play.members;
    if (isWhole && this.#happens(SLEEP_SHARE)) this.#sleep(this.#pick(others));
    for (const node of awake) if (this.#happens(WRITE_SHARE)) this.#write(node);
    const began = this.#world.now;
    const rotated = driver.db.rotateKey({ revoke: false }).then(
      () => this.#tookMs.push(this.#world.now - began),
      () => undefined,
    );
    const joined = isWhole && this.#happens(JOIN_SHARE) ? this.#replaceOne(driver) : null;
    if (isWhole && this.#happens(CRASH_SHARE)) {
      await this.#world.sleep(this.#below(400));
      this.#counts.crashes += 1;
      await this.#restart(driver);
    }
    await Promise.all([rotated, joined]);
    await this.#world.sleep(this.#below(200));
  }

  /** A member leaves, and a new one comes with the configured key. */
  async #replaceOne(driver: SimNode): Promise<void> {
    await this.#world.sleep(this.#below(300));
    const leaver = this.#pick(this.#awake().filter((each) => each !== driver));
    this.#excused.set(leaver.name, Infinity);
    this.#written.delete(leaver.name);
    await leaver.stop();
    await this.#join();
    this.#counts.joins += 1;
  }

  async #restart(node: SimNode): Promise<void> {
    this.#excuse(node.name, 60_000);
    node.crash();
    await this.#world.sleep(this.#below(5000));
    const seeds = this.#seeds();
    await this.#settle(await this.#world.restart(node, { join: false }), seeds);
  }

  async #join(): Promise<void> {
    const seeds = this.#seeds();
    await this.#settle(await this.#world.spawn({ join: false }), seeds);
  }

  async #settle(node: SimNode, seeds: readonly string[]): Promise<void> {
    while (seeds.length > 0) {
      const isJoined = await node.db.join(seeds).then(
        () => true,
        () => false,
      );
      if (isJoined) break;
      await this.#world.sleep(1000);
    }
    node.db.on('fail', ({ name }) => {
      if (!this.#isExcused(name) && !this.#isExcused(node.name)) this.#counts.wrongDeaths += 1;
    });
    await node.db.joinNetwork(NETWORK, { waitForSync: false });
    this.#write(node);
  }

  #seeds(): readonly string[] {
    const awake = this.#awake();
    return awake.length === 0 ? [] : [1, 2, 3].map(() => this.#pick(awake).host);
  }

  /** Members that neither sleep nor have just come back. */
  #awake(): readonly SimNode[] {
    return this.#world.nodes.filter(({ name }) => !this.#isExcused(name));
  }

  #sleep(node: SimNode): void {
    const durationMs = 1000 + this.#below(LONGEST_SLEEP_MS);
    this.#excuse(node.name, durationMs + 60_000);
    this.#counts.sleeps += 1;
    node.pause(durationMs);
  }

  #write(node: SimNode): void {
    const value = (this.#counts.writes += 1);
    this.#written.set(node.name, value);
    node.db.network(NETWORK)?.table(TABLE, json<number>()).set(node.name, value);
  }

  async #problems(): Promise<readonly string[]> {
    const problems: string[] = [];
    const wait = async (what: string, holds: () => boolean): Promise<void> => {
      const options = { withinMs: SETTLE_MS, what };
      await this.#world.until(holds, options).catch(() => problems.push(`check failed: ${what}`));
    };
    await wait('all members see each other', () => this.#world.hasOneView());
    await wait('all members encrypt with the same key', () => this.#keys().size === 1);
    await wait("all members have every member's last write", () => this.#missingWrites() === 0);
    return problems;
  }

  #keys(): Set<string | undefined> {
    return new Set(this.#world.nodes.map(({ db }) => db.keyring.list()[0]?.fingerprint));
  }

  #missingWrites(): number {
    let missing = 0;
    for (const { db } of this.#world.nodes) {
      const table = db.network(NETWORK)?.table(TABLE, json<number>());
      for (const [name, value] of this.#written) if (table?.get(name) !== value) missing += 1;
    }
    return missing;
  }

  #excuse(name: string, durationMs: number): void {
    this.#excused.set(name, this.#world.now + durationMs);
  }

  #isExcused(name: string): boolean {
    return (this.#excused.get(name) ?? 0) > this.#world.now;
  }

  #happens(share: number): boolean {
    return randomFraction(this.#world.random) < share;
  }

  #below(limit: number): number {
    return randomBelow(this.#world.random, limit);
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#below(from.length)] as T;
  }
}

import { keyFingerprint, toHex } from '../../src/codec/index.ts';
import type { Clock, FileStore } from '../../src/runtime/index.ts';
import { GossipError, randomBelow, SeededRandom } from '../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryFiles } from '../../src/simulator/index.ts';
import type { MemberNode } from '../../testkit/memberlists.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { losing } from '../framework/loss.ts';
import { Wiretap } from '../../testkit/peers/wiretap.ts';

/*
 * Plays random events in the life of a cluster's keys, and checks the promises of `docs/internals/keys.md` after each.
 * A model knows which key must be current, which keys must admit a new member and which must not.
 */

/** Parameters of a run. */
export interface RulesPlay {
  readonly seed: number;
  readonly events: number;
  /** Share of packets that are lost. */
  readonly lossRate: number;
}

/** The outcome of a run. */
export interface RulesOutcome {
  /** The events, in the order they were played. The run ends at the first problem. */
  readonly events: readonly KeyEvent[];
  /** Key datagrams that were searched for operators' keys. */
  readonly datagrams: number;
  readonly problems: readonly string[];
}

/** What can happen. */
export const KEY_EVENTS = [
  'rotate',
  'revoke',
  'byFile',
  'byHand',
  'split',
  'loner',
  'pause',
  'restart',
] as const;

type KeyEvent = (typeof KEY_EVENTS)[number];

/** A disk on which the key file is a mounted secret. */
export class ReadOnlyFiles extends MemoryFiles {
  override store(clock: Clock): FileStore {
    const write: FileStore['write'] = (path, _, done) => {
      clock.schedule(0, () => done(new GossipError('ERR_FILE', `cannot write ${path}: EROFS`)));
    };
    return { ...super.store(clock), write };
  }
}

/** Runs the scenario. */
export async function playRules(play: RulesPlay): Promise<RulesOutcome> {
  return new Run(play).play();
}

interface Pod {
  node: MemberNode;
  readonly files: MemoryFiles;
}

class Run {
  readonly #play: RulesPlay;
  readonly #cluster: MemberCluster;
  readonly #random: SeededRandom;
  readonly #tap = new Wiretap();
  readonly #pods: Pod[] = [];
  readonly #problems: string[] = [];
  readonly #stopped = new WeakSet<object>();
  #made = 0;
  /** The model. */
  #current = '';
  #admitting: Uint8Array[] = [];
  readonly #revoked: Uint8Array[] = [];
  #hasRotated = false;

  constructor(play: RulesPlay) {
    this.#play = play;
    this.#random = new SeededRandom(play.seed);
    this.#cluster = new MemberCluster({ seed: play.seed, ...losing(play.lossRate) });
    this.#cluster.network.onPacket = (_from, _to, bytes) => this.#tap.hear(bytes);
  }

  async play(): Promise<RulesOutcome> {
    const original = this.#operatorsKey();
    this.#expectOnly(original);
    for (let i = 0; i < MEMBERS; i += 1) {
      const files = i < WRITABLE ? new MemoryFiles() : new ReadOnlyFiles();
      if (i >= WRITABLE) files.set(PATH, toHex(original));
      this.#pods.push({ files, node: await this.#start(original, files) });
    }
    const events: KeyEvent[] = [];
    while (events.length < this.#play.events && this.#problems.length === 0) {
      const event = this.#pick(KEY_EVENTS);
      events.push(event);
      await this[event]().catch((error: unknown) => this.#problems.push(String(error)));
      await this.#check();
    }
    await this.#cluster.close();
    return { events, datagrams: this.#tap.opened, problems: this.#problems };
  }

  async rotate(): Promise<void> {
    this.#current = await this.#rotateAt(this.#pick(this.#pods).node);
  }

  /** A member is down during a revocation, and returns with its old state and the new key, also in a typed file. */
  async revoke(): Promise<void> {
    const pod = this.#pods[1] as Pod;
    await this.#stop(pod.node);
    const key = this.#newKey();
    await this.#cluster.settle(this.#seed.member.rotateKey({ key, revoke: true }));
    this.#expectOnly(key);
    this.#hasRotated = true;
    if (pod.files.get(PATH)?.includes('networkdb-keys') === false) pod.files.set(PATH, toHex(key));
    pod.node = await this.#start(key, pod.files);
  }

  /** The files are replaced one by one, and some are read-only. */
  async byFile(): Promise<void> {
    const key = this.#operatorsKey();
    for (const { files } of this.#pods) {
      files.set(PATH, `${toHex(key)}\n`);
      await this.#wait(this.#below(8000));
    }
    this.#expectOnly(key);
    this.#hasRotated = true;
  }

  async byHand(): Promise<void> {
    const key = this.#operatorsKey();
    for (const step of ['add', 'use', 'replaceKeys'] as const) {
      for (const { node } of this.#pods) {
        if (step === 'replaceKeys') node.member.keyring.replaceKeys([key], key);
        else node.member.keyring[step](key);
        await this.#wait(this.#below(2000));
      }
    }
    this.#expectOnly(key);
  }

  /** Both sides of a partition rotate, the smaller one more often. */
  async split(): Promise<void> {
    const nodes = this.#pods.map(({ node }) => node);
    const [large, small] = [nodes.slice(0, 3), nodes.slice(3)];
    this.#cluster.network.partition([large, small].map((side) => side.map(({ host }) => host)));
    const isApart = (): boolean =>
      nodes.every(({ member }, i) => member.memberCount === (i < 3 ? 3 : 2));
    this.#cluster.runUntil(isApart, CALM_MS);
    for (let i = 0; i < 2; i += 1) await this.#rotateAt(this.#pick(small));
    this.#current = await this.#rotateAt(this.#pick(large));
    this.#cluster.network.heal();
  }

  /** A process rotates alone, with a revoked key among its own, and then finds the cluster. */
  async loner(): Promise<void> {
    if (!this.#hasRotated) await this.rotate();
    const keys = [this.#pick(this.#admitting), ...this.#revoked.slice(-1)];
    const node = await this.#cluster.spawn({ encryption: { keys } });
    for (let i = this.#below(20); i >= 0; i -= 1)
      await this.#cluster.settle(node.member.rotateKey({ revoke: false }));
    this.#require(await this.#joins(node), 'a process that rotated alone cannot join');
    await this.#wait(5000);
    await this.#stop(node);
  }

  /** A member that slept still counts everybody, but is behind. */
  async pause(): Promise<void> {
    this.#pick(this.#pods.slice(1)).node.runtime.pause(90_000);
    for (let i = this.#below(20); i >= 0; i -= 1)
      this.#current = await this.#rotateAt(this.#seed, false);
    await this.#wait(90_000);
  }

  /** A restart changes nothing, also with a revoked key in the configuration. */
  async restart(): Promise<void> {
    const pod = this.#pick(this.#pods.slice(0, WRITABLE));
    await this.#stop(pod.node);
    pod.node = await this.#start(this.#pick([...this.#admitting, ...this.#revoked]), pod.files);
  }

  async #check(): Promise<void> {
    const isCalm = (): boolean =>
      this.#pods.every(({ node: { member } }) => {
        const keys = member.keyring.list().map(({ fingerprint }) => fingerprint);
        return member.memberCount === MEMBERS && keys.join() === this.#current;
      });
    this.#require(
      this.#cluster.runUntil(isCalm, CALM_MS),
      'the members do not all use the expected key',
    );
    const admits = await this.#admits(this.#pick(this.#admitting));
    this.#require(admits, 'a key that nobody revoked admits no member');
    if (this.#revoked.length > 0) {
      this.#require(
        !(await this.#admits(this.#pick(this.#revoked))),
        'a revoked key admits a member',
      );
    }
    this.#require(this.#tap.leaked.size === 0, "an operator's key was sent");
    this.#cluster.runUntil(isCalm, CALM_MS);
  }

  /** Whether a new member with this key and a clock that is minutes off can join. */
  async #admits(key: Uint8Array): Promise<boolean> {
    const host = `10.7.${this.#made >> 8}.${(this.#made += 1) & 255}`;
    const runtime = createMemoryRuntime({
      network: this.#cluster.network,
      host,
      seed: this.#below(2 ** 30),
    });
    const real = runtime.clock;
    const skewMs = -this.#below(600_000);
    const clock: Clock = {
      now: () => real.now(),
      wallTime: () => (real.wallTime?.() ?? 0) + skewMs,
      schedule: (delayMs, run) => real.schedule(delayMs, run),
      afterPendingInput: (run) => real.afterPendingInput(run),
    };
    const options = {
      encryption: { keys: [key] },
      bindAddress: host,
      runtime: { ...runtime, clock },
    };
    const node = await this.#cluster.spawn(options);
    this.#tap.spyOn(node.runtime);
    const isJoined = await this.#joins(node);
    await this.#stop(node);
    return isJoined;
  }

  /** Rotates to a random or a given key. @returns its fingerprint */
  async #rotateAt({ member }: MemberNode, mayGive = true): Promise<string> {
    const key =
      mayGive && this.#admitting.length < 4 && this.#below(2) === 0 ? this.#newKey() : null;
    const { fingerprint } = await this.#cluster.settle(
      member.rotateKey({ ...(key !== null && { key }), revoke: false }),
    );
    if (key !== null) this.#admitting.push(key);
    this.#hasRotated = true;
    return fingerprint;
  }

  async #start(key: Uint8Array, files: MemoryFiles): Promise<MemberNode> {
    const node = await this.#cluster.spawn(
      { encryption: { keys: [key], keyFile: PATH } },
      { files },
    );
    if (this.#pods.length > 0) this.#require(await this.#joins(node), 'a member cannot return');
    const isKnown = (): boolean =>
      this.#running.every(({ member }) => member.memberCount === node.member.memberCount);
    this.#cluster.runUntil(isKnown, CALM_MS);
    return node;
  }

  async #joins({ member }: MemberNode): Promise<boolean> {
    const joined = member.join(this.#running.map(({ host }) => host));
    return this.#cluster.settle(
      joined.then(
        () => true,
        () => false,
      ),
    );
  }

  async #stop({ member }: MemberNode): Promise<void> {
    await this.#cluster.settle(member.leave().catch(() => undefined));
    await this.#cluster.settle(member.close());
    this.#stopped.add(member);
  }

  get #running(): readonly MemberNode[] {
    return this.#pods.map(({ node }) => node).filter(({ member }) => !this.#stopped.has(member));
  }

  get #seed(): MemberNode {
    return (this.#pods[0] as Pod).node;
  }

  #expectOnly(key: Uint8Array): void {
    this.#revoked.push(...this.#admitting);
    this.#admitting = [key];
    this.#current = keyFingerprint(key);
  }

  #operatorsKey(): Uint8Array {
    const key = this.#newKey();
    this.#tap.watch(key);
    return key;
  }

  #newKey(): Uint8Array {
    return Uint8Array.from({ length: 32 }, () => this.#below(256));
  }

  async #wait(durationMs: number): Promise<void> {
    this.#cluster.runFor(durationMs);
    await Promise.resolve();
  }

  #require(holds: boolean, problem: string): void {
    if (!holds) this.#problems.push(problem);
  }

  #below(limit: number): number {
    return randomBelow(this.#random, limit);
  }

  #pick<Item>(from: readonly Item[]): Item {
    return from[this.#below(from.length)] as Item;
  }
}

const MEMBERS = 5;
/** The first members can write their key files. */
const WRITABLE = 3;
const PATH = '/secrets/keys';
const CALM_MS = 300_000;

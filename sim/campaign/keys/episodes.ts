import { keyFingerprint } from '../../../src/codec/index.ts';
import type { GossipError } from '../../../src/index.ts';
import { randomBelow, sample, SeededRandom } from '../../../src/runtime/index.ts';
import { KEY_FILE } from '../run/disk.ts';
import type { Step } from '../run/script.ts';
import type { Trouble } from './plan.ts';
import { TROUBLES } from './plan.ts';
import type { Pod, Service } from './service.ts';
import { SYNC_MS } from './service.ts';

/**
 * The promises to an operator who follows `docs/run/keys.md`. The operator restarts only the members that a revocation
 * has named as missing, and repeats a call that has left two keys in the store.
 *
 *   resolved  after a call that resolved, the members have its key, and a key that it revoked admits nobody
 *   storable  however a change ends, a process can join with the stored list, also after a member has started with it
 *   together  after the partition has healed, all members are one cluster
 *   finished  without faults, an interrupted change can be finished
 *   visited   a process that comes and goes changes no key, whatever other keys its list has
 *   typed     a key file stays as the operator typed it
 */
export const KEY_PROMISES = [
  'resolved',
  'storable',
  'together',
  'finished',
  'visited',
  'typed',
] as const;

/** Every member has noticed a partition after this time. */
const NOTICED_MS = 30_000;
/** Newcomers pass for replacements after this time. */
const SETTLED_MS = 90_000;
const HEALING_MS = 300_000;
/** The manual's half a minute, after which a removed key is worthless. */
const WORTHLESS_MS = 30_000;
const FROZEN_MS = 120_000;
const RESUMES = 3;
const EXPECTED_ERRORS = [
  'ERR_ROTATION_BLOCKED',
  'ERR_TIMEOUT',
  'ERR_CLOSED',
  'ERR_LEFT',
  'ERR_STORE_FAILED',
];

/** Plays one change of key with its trouble, heals the cluster, and checks it. @throws BrokenPromise */
export async function playChange(service: Service, step: Step): Promise<void> {
  await new Episode(service, step).play();
}

class Episode {
  readonly #service: Service;
  readonly #step: Step;
  readonly #trouble: Trouble;
  readonly #random: SeededRandom;
  /** The members that the operator restarts when the partition is over. */
  readonly #missing = new Set<string>();
  /** The keys of the revocations that resolved. */
  readonly #promised: string[] = [];
  /** The hosts on one side of the partition. */
  #apart: string[] = [];
  /** The members that have started during the partition. They are stopped after it. */
  readonly #newcomers: Pod[] = [];
  /** The calls of `save` that are running. */
  #writes = 0;
  /** The fingerprint of the key that the members used when a call began beside a frozen one. */
  #overtaken = '';
  /** Whether the next write reaches the store, but its answer is lost. */
  #isStoreFailing: boolean;

  constructor(service: Service, step: Step) {
    this.#service = service;
    this.#step = step;
    this.#trouble = TROUBLES[step.other] as Trouble;
    this.#random = new SeededRandom(step.key);
    this.#isStoreFailing = this.#trouble === 'a store that fails';
  }

  async play(): Promise<void> {
    const [service, { id, kind }] = [this.#service, this.#step];
    const { pods, stored: before, world } = service;
    const elders = pods.map(({ node }) => node);
    world.note(`episode ${id}: ${kind} with keys through ${service.way}, and ${this.#trouble}`);
    service.count(`keys: ${this.#trouble}`);
    if (kind === 'changeKey') await this.#takeSteps();
    else await this.#meet(async (caller) => this.#call(caller));
    for (const pod of this.#newcomers) await service.remove(pod);
    service.check('storable', await service.admits(service.stored), 'the stored list is refused');
    await this.#startWithStoredList();
    for (const key of this.#promised) {
      const isLatest = key === this.#promised.at(-1) && service.stored.length === 1;
      const isKept = !isLatest || (await service.admits([key]));
      service.check('resolved', isKept, 'the key of a revocation that resolved is refused');
    }
    await this.#resume();
    await this.#awaitWhole();
    await world.sleep(WORTHLESS_MS);
    if (this.#promised.length > 0 || (kind !== 'rekey' && service.stored[0] !== before[0])) {
      const former = service.endFormerKeys();
      service.check('resolved', !(await service.admits(former)), 'an old key still admits');
    } else if (elders.some((node) => node.isRunning))
      service.check('resolved', await service.admits(before), 'a key is refused, but not revoked');
    await this.#visit();
    service.check('storable', await service.admits(service.stored), 'the last list is refused');
    for (const { disk, name, typed } of pods) {
      const isKept = typed === null || disk.get(KEY_FILE) === typed;
      service.check('typed', isKept, `${name} has overwritten its key file`);
    }
  }

  /** Lets something happen during the trouble, and then ends the trouble. */
  async #meet(act: (caller: Pod) => Promise<void>): Promise<void> {
    const [service, trouble] = [this.#service, this.#trouble];
    const { pods, world } = service;
    let caller = this.#pick(this.#callers());
    if (trouble.startsWith('a partition') && trouble !== 'a partition meanwhile') {
      this.#split();
      await world.sleep(this.#pick([0, NOTICED_MS, NOTICED_MS]));
    }
    if (trouble === 'a partition and newcomers') caller = await this.#addNewcomers(caller);
    if (trouble === 'a partition and a deploy') caller = await this.#deployBeside(caller);
    const disturb = async (): Promise<void> => {
      if (trouble === 'a freeze of the caller') return this.#freeze(caller);
      await world.sleep(this.#step.ms * this.#pick([0.1, 1, 30]));
      if (trouble === 'a partition meanwhile') this.#split();
      if (trouble === 'a crash of the caller') await service.restart(caller, 'crash');
      if (trouble.endsWith('a restart'))
        await service.restart(this.#pick(pods), this.#pick(['stop', 'crash'] as const));
    };
    await Promise.all([act(caller), disturb()]);
    await world.sleep(SYNC_MS + this.#pick([0, NOTICED_MS]));
    world.heal();
    this.#apart = [];
    await this.#restartMissing();
    await world.sleep(NOTICED_MS);
  }

  /**
   * Starts members on one side, as a job, a scale-up or replacements would. Their seeds may follow the partition.
   *
   * @returns the member of that side that makes the call
   */
  async #addNewcomers(beside: Pod): Promise<Pod> {
    const { newest, pods, world } = this.#service;
    const side = this.#sideOf(beside);
    for (let count = this.#pick([1, 1, 2, pods.length]); count > 0; count -= 1) {
      const pod = await this.#service.add(newest, (host) => {
        if (this.#apart.includes(beside.host)) this.#apart.push(host);
        world.partition([this.#apart]);
        return this.#pick([side, pods]);
      });
      this.#newcomers.push(pod);
    }
    await world.sleep(this.#pick([0, 0, SETTLED_MS]));
    return this.#pick([beside, ...this.#newcomers]);
  }

  /** Restarts each member of one side, so that none of them has seen the partition begin. */
  async #deployBeside(beside: Pod): Promise<Pod> {
    const side = this.#sideOf(beside);
    // The last process that knew of the other side would take that knowledge with it.
    for (const pod of side.length > 1 && this.#service.isToday ? side : []) {
      await this.#service.restart(pod, 'stop', side);
      await this.#service.world.sleep(SYNC_MS);
    }
    return beside;
  }

  /** Freezes a controller during its call, while another one changes the key without it. */
  async #freeze(caller: Pod): Promise<void> {
    const service = this.#service;
    const others = this.#callers().filter((pod) => pod !== caller);
    await service.world.sleep(this.#step.ms * this.#pick([0.1, 1, 3]));
    // A write that has begun lands whenever its process wakes, which only the store could prevent.
    if (this.#writes > 0 || this.#step.kind !== 'revoke' || !service.isToday) return;
    service.count('keys: frozen controllers');
    const thawed = service.world.sleep(FROZEN_MS);
    caller.node.pause(FROZEN_MS);
    await service.world.sleep(NOTICED_MS);
    const other = this.#pick(others);
    this.#overtaken = primaryOf(other);
    await this.#revoke(other, service.newKey());
    await thawed;
  }

  /** A failed change leaves several keys in the store, and a process may start with them before anybody notices. */
  async #startWithStoredList(): Promise<void> {
    const service = this.#service;
    if (service.stored.length === 1 || !service.isToday) return;
    service.count('keys: starts with an unfinished list');
    const pod = await service.add(service.newest);
    await service.world.sleep(WORTHLESS_MS);
    service.check('storable', await service.admits(service.stored), 'a start has spoilt the list');
    await service.remove(pod);
  }

  /** Starts and stops processes with the lists of a canary, of a deploy that is rolled back, and of an outdated store. */
  async #visit(): Promise<void> {
    const service = this.#service;
    const { pods, unrevoked, world } = service;
    const [stranger, first, last] = [service.newKey(), unrevoked[0]!, unrevoked.at(-1)!];
    const lists = [
      [first, stranger],
      [stranger, first],
      [last, stranger],
      [stranger, last],
      [...unrevoked, stranger],
      [stranger, ...unrevoked.toReversed()],
    ];
    const before = pods.map(primaryOf).join();
    const count = this.#step.kind === 'rekey' ? 3 : 1;
    for (const list of sample(this.#random, lists, count)) {
      service.count('keys: visits with a further key');
      const isAdmitted = await service.admits(list, SYNC_MS);
      service.check('visited', isAdmitted || !list.includes(last), 'a valid list is refused');
      await world.sleep(SYNC_MS);
      service.check('visited', pods.map(primaryOf).join() === before, 'the key has changed');
    }
  }

  #sideOf({ host }: Pod): Pod[] {
    const isApart = this.#apart.includes(host);
    return this.#service.pods.filter((pod) => this.#apart.includes(pod.host) === isApart);
  }

  async #call(caller: Pod): Promise<void> {
    const { kind } = this.#step;
    if (kind === 'rekey') return this.#rotate(caller);
    const callers = kind === 'race' ? [caller, this.#pick(this.#callers())] : [caller];
    await Promise.all(callers.map(async (pod) => this.#revoke(pod, this.#service.newKey())));
  }

  async #rotate({ node }: Pod): Promise<void> {
    const service = this.#service;
    const running = service.pods.map((pod) => pod.node);
    // A key of the caller's own replaces the stored one, although that still admits.
    const isSaved =
      service.isToday && service.way.startsWith('a variable') && this.#pick([true, false]);
    const result = await node.db
      .rotateKey({
        revoke: false,
        ...(isSaved && { key: service.newKey(), save: this.#saver(node) }),
      })
      .catch((error: unknown) => this.#failed(error));
    // A finished rotation resolves even if its caller ends during the last write of its key file.
    if (result === null || !node.isRunning) return;
    service.count('keys: rotations');
    for (const { db, isRunning, name } of running) {
      if (!isRunning || result.missing.includes(name) || db.members().length === 1) continue;
      const has = db.keyring.list().some(({ fingerprint }) => fingerprint === result.fingerprint);
      // Without `revoke`, `missing` leaves out a failed member that seems replaced. It fetches the key when it returns.
      const isListed = node.db.members().some((member) => member.name === name);
      service.check('resolved', has || !isListed, `${name} lacks the key, but is not missing`);
    }
  }

  async #revoke(caller: Pod, key: string): Promise<void> {
    const [service, { node }] = [this.#service, caller];
    const save = this.#saver(node);
    const result = await node.db
      .rotateKey({ revoke: true, key, save })
      .catch((error: unknown) => this.#failed(error));
    if (result === null) return;
    service.count('keys: revocations');
    // The others may have finished a frozen call, which then resolves after the change that has followed it.
    if (keyFingerprint(key) === this.#overtaken) this.#promised.unshift(key);
    else this.#promised.push(key);
    const isOurs = result.fingerprint === keyFingerprint(key);
    service.check('resolved', isOurs, 'a revocation resolved with another key');
    const older = service.pods.filter((pod) => !this.#newcomers.includes(pod));
    // A member that was cut off after it had begun to use the key is missing too, but is not shut out.
    const spared = older.filter((it) => it.node.isRunning && primaryOf(it) === result.fingerprint);
    const shutOut = result.missing.filter((name) => !spared.some((it) => it.name === name));
    const isMost = 2 * shutOut.length > older.length;
    service.check('together', !isMost, 'a revocation has shut most of the members out');
    const beside = this.#sideOf(caller).filter((pod) => older.includes(pod));
    const hasWon = this.#newcomers.length === 0 || 2 * beside.length > older.length;
    service.check('together', hasWon, 'newcomers have given their side a majority');
    for (const name of result.missing) this.#missing.add(name);
  }

  #saver(node: Pod['node']): (keys: string[]) => Promise<void> {
    return async (keys) => {
      this.#writes += 1;
      await node.sleep(this.#pick([1, 20, 2000]));
      this.#writes -= 1;
      this.#service.store(keys);
      if (!this.#isStoreFailing) return;
      this.#isStoreFailing = false;
      throw new Error('the store has not answered');
    };
  }

  #failed(error: unknown): null {
    const { code, message } = error as GossipError;
    if (!EXPECTED_ERRORS.includes(code)) throw error;
    this.#service.world.note(`a call fails: ${message}`);
    this.#service.count(`keys: ${code}`);
    return null;
  }

  /** The three steps in the store, of which one meets the trouble. Each is finished on all members before the next. */
  async #takeSteps(): Promise<void> {
    const service = this.#service;
    const [old, next] = [service.stored[0] as string, service.newKey()];
    const troubled = randomBelow(this.#random, 3);
    for (const [at, list] of [[old, next], [next, old], [next]].entries()) {
      const store = (): Promise<void> => {
        service.store(list);
        return Promise.resolve();
      };
      await (at === troubled ? this.#meet(store) : store());
      for (const pod of service.isTyped ? [] : service.pods) await service.restart(pod);
      await service.world.sleep(SYNC_MS);
      if (service.isTyped) await this.#slip(list, old);
      await this.#awaitWhole();
    }
    service.count('keys: changes in three steps');
  }

  /** One member's file is written again with its text, or for a while with that from before the change. */
  async #slip(list: readonly string[], old: string): Promise<void> {
    const service = this.#service;
    const pod = this.#pick(service.pods);
    for (const keys of [this.#pick([list, [old]]), list]) {
      service.type(pod, keys);
      await service.world.sleep(SYNC_MS);
    }
    service.count('keys: slips in a file');
  }

  /** Finishes a change that has left two keys in the store, as the example `key-rotation` does. */
  async #resume(): Promise<void> {
    const service = this.#service;
    for (let tries = 0; service.stored.length > 1 && tries < RESUMES; tries += 1) {
      service.count('keys: resumed changes');
      await this.#revoke(this.#pick(this.#callers()), service.stored.at(-1) as string);
      await this.#restartMissing();
      await service.world.sleep(NOTICED_MS);
    }
    service.check('finished', service.stored.length === 1, 'a revocation keeps failing');
  }

  async #restartMissing(): Promise<void> {
    for (const pod of this.#service.pods) {
      if (!this.#missing.delete(pod.name)) continue;
      this.#service.count('keys: restarts of missing members');
      await this.#service.restart(pod);
    }
  }

  async #awaitWhole(): Promise<void> {
    const { pods, world } = this.#service;
    const sizes = (): number[] => pods.map(({ node }) => node.db.members().length);
    const isWhole = (): boolean => sizes().every((size) => size === pods.length);
    for (const end = world.now + HEALING_MS; !isWhole() && world.now < end;)
      await world.sleep(1000);
    this.#service.check(
      'together',
      isWhole(),
      `the members see ${sizes().join()} of ${pods.length}`,
    );
  }

  #split(): void {
    const { pods, world } = this.#service;
    const count = 1 + randomBelow(this.#random, pods.length >> 1);
    this.#apart = sample(this.#random, pods, count).map(({ host }) => host);
    world.partition([this.#apart]);
  }

  #callers(): Pod[] {
    return this.#service.pods.filter(({ program }) => program === this.#service.newest);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[randomBelow(this.#random, items.length)] as Item;
  }
}

function primaryOf({ node }: Pod): string {
  return node.db.keyring.list()[0]?.fingerprint ?? '';
}

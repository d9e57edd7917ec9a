import type { World } from '../../../src/simulator/index.ts';
import { BrokenPromise } from '../run/episodic.ts';
import type { Program } from '../../../testkit/released-program.ts';
import type { Settings } from '../run/settings.ts';
import { codeOf } from '../service/caller.ts';
import { Ledger } from './ledger.ts';
import { FLAGS, Replica } from './replica.ts';

/**
 * The promises to a shop's clients:
 *
 *   toggles   once all agree, a flag has the value of its last confirmed call, or of a later call
 *   repeats   no watch reports a repeated value, and each still ends with the table's contents
 *   order     a write beats a burst that ended a few milliseconds before it
 *   logins    a session that all replicas have got is served until its logout
 *   logouts   a replica that can reach the others serves no session whose logout has resolved
 */
export const SHOP_PROMISES = ['toggles', 'repeats', 'order', 'logins', 'logouts'] as const;

/** Enough for `wan` to redial failed members, and to compare tables with them. */
const AGREEMENT_MS = 300_000;

/** The replicas of a shop, and what their clients have been told. */
export class Shop {
  readonly world: World;
  readonly replicas: Replica[] = [];
  readonly counts: Record<string, number> = {};
  readonly #settings: Settings;
  readonly #program: Program;
  readonly #ledger = new Ledger();
  readonly #requests: Promise<void>[] = [];
  readonly #loggedIn: string[] = [];
  readonly #loggedOut: string[] = [];
  #logins = 0;

  constructor(world: World, settings: Settings, program: Program) {
    this.world = world;
    this.#settings = settings;
    this.#program = program;
    world.createDb = program.create;
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  async start(): Promise<void> {
    const { sessionStore } = this.#program;
    const { options = {}, waitMs } = this.#settings.shop ?? {};
    const node = await this.world.spawn({ config: options });
    const network = await node.db.joinNetwork('shop');
    await network.ready();
    this.replicas.push(new Replica(node, network, sessionStore(network, { waitMs })));
  }

  /** Takes a replica out of the load balancer, lets the running requests end, and ends it. */
  async end(replica: Replica, how: 'stop' | 'crash'): Promise<void> {
    this.replicas.splice(this.replicas.indexOf(replica), 1);
    await this.#answered();
    await replica.node[how]();
  }

  put(replica: Replica, flag: string, value: string | undefined): void {
    const text = `${replica.node.name} made ${flag} ${value ?? 'absent'} at ${this.world.now.toFixed(0)} ms`;
    const put = { value, text, isConfirmed: false };
    const isRepeat = replica.owns(flag) && replica.get(flag) === value;
    this.world.note(text);
    this.#ledger.add(flag, put);
    this.#request(replica.put(flag, value), () => {
      put.isConfirmed = true;
      if (isRepeat) this.count('shop: confirmed repeats');
      if (value === undefined) this.count('shop: confirmed deletes');
    });
  }

  /** Logs visitors in until there are this many. */
  async logIn(replica: Replica, count: number): Promise<void> {
    while (this.#loggedIn.length < count) {
      const id = `visitor-${(this.#logins += 1)}`;
      await replica.logIn(id);
      this.#loggedIn.push(id);
    }
    await replica.network.flush();
  }

  logOut(replica: Replica): void {
    const id = this.#loggedIn.shift();
    if (id !== undefined) this.#request(replica.logOut(id), () => this.#loggedOut.push(id));
  }

  /** Presents the cookies of this episode's visitors to a replica. @returns how many had logged out */
  async visit(replica: Replica): Promise<number> {
    const { name } = replica.node;
    const ended = this.#loggedOut.map(async (id) => {
      if (await replica.serves(id)) this.breach('logouts', `${name} served ${id} after its logout`);
    });
    const live = this.#loggedIn.map(async (id) => {
      if (!(await replica.serves(id))) this.breach('logins', `${name} did not serve ${id}`);
    });
    await Promise.all([...ended, ...live]);
    return ended.length;
  }

  /** Waits until the replicas agree, and compares what they hold with what they have confirmed. */
  async check(): Promise<void> {
    await this.#answered();
    await this.world.converge({ withinMs: AGREEMENT_MS });
    await this.world.sleep(100);
    for (const replica of this.replicas) {
      for (const flag of FLAGS) {
        const value = replica.get(flag);
        const found = `${flag} is ${value ?? 'absent'} on ${replica.node.name}`;
        const lost = this.#ledger.lost(flag, value);
        if (lost !== undefined)
          this.breach('toggles', `${lost.text} and confirmed that, but ${found}`);
        if (replica.watched.get(flag) !== value)
          this.breach('repeats', `${found}, but not by its watch`);
      }
      await this.visit(replica);
    }
    this.#loggedOut.length = 0;
  }

  /** @throws BrokenPromise unless the run skips that promise */
  breach(promise: (typeof SHOP_PROMISES)[number], text: string): void {
    if (!this.#settings.variant.skip.includes(promise)) throw new BrokenPromise(promise, text);
  }

  /** A request may time out, and then promises nothing. */
  #request(call: Promise<void>, confirmed: () => void): void {
    const failed = (error: unknown): void => {
      if (codeOf(error) !== 'ERR_TIMEOUT') this.world.fail(error);
    };
    this.#requests.push(call.then(confirmed, failed));
  }

  async #answered(): Promise<void> {
    await Promise.all(this.#requests.splice(0));
  }
}

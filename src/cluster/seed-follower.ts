import {
  messageOf,
  GossipError,
  randomFraction,
  sample,
  sleep,
  StateError,
} from '../runtime/index.ts';
import type { Clock, Random, Waiter } from '../runtime/index.ts';
import type { JoinTarget } from './join/join-targets.ts';
import { parseJoinTarget } from './join/join-targets.ts';
import { seedsKey } from './join/seed-loop.ts';
import type { SeedWait } from './join/seed-pauses.ts';
import { LEAST_PAUSE_MS, seedPauseMs } from './join/seed-pauses.ts';
import type { Seeds, Seeker } from './join/seed-source.ts';
import { originOf } from './join/seed-source.ts';
import { SeedWarnings } from './join/seed-warnings.ts';
import type { Memberlist } from './memberlist.ts';

/** Contacts all targets. @returns how many answered */
type Join = (targets: readonly JoinTarget[], signal: AbortSignal) => Promise<number>;

/** This node's waits to become ready. */
interface Waits {
  readonly isAnyJoining: boolean;
  readonly seedWait: SeedWait | null;
}

/**
 * Follows a seed source for the lifetime of the node.
 *
 * Each list that the source yields replaces the seeds, but never removes a member. The first node of a cluster finds no
 * peers, which is not an error. `join/seed-loop.ts` asks those seeds again. While the node is alone or joining, a source
 * that polls does so as often.
 *
 * A source that fails before its first list is misconfigured, so the join fails. Later failures
 * produce a warning and restart the source.
 */
export class SeedFollower {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #memberlist: Memberlist;
  readonly #join: Join;
  readonly #waits: Waits;
  readonly #warn: SeedWarnings;
  readonly #stop = new AbortController();
  #first: Waiter<number> | null = null;
  #ended: Promise<unknown> = Promise.resolve();
  #latest: readonly JoinTarget[] | null = null;
  #failure: unknown = undefined;

  constructor(
    { clock, random }: { readonly clock: Clock; readonly random: Random },
    memberlist: Memberlist,
    join: Join,
    waits: Waits,
  ) {
    this.#clock = clock;
    this.#random = random;
    this.#memberlist = memberlist;
    this.#join = join;
    this.#waits = waits;
    this.#warn = new SeedWarnings(clock, (...warning) => {
      if (!this.#stop.signal.aborted) memberlist.internals.warn(...warning);
    });
  }

  get #isAlone(): boolean {
    return this.#memberlist.memberCount <= 1;
  }

  /** Whether the node lists no other member, not even one that has failed or left. */
  get #knowsNobody(): boolean {
    return this.#isAlone && this.#memberlist.nodes().length <= 1;
  }

  /**
   * Starts following. Call once per instance.
   *
   * @param first - receives how many seeds of the first list answered, or 0 if no list arrives in time
   * @param former - resolves when the previous source has ended. The new source starts only then
   */
  start(seeds: Seeds, first: Waiter<number>, former?: Promise<void>): void {
    this.#first = first;
    this.#memberlist.internals.followSeedSource(true);
    this.#memberlist.internals.setSeedOrigin({ missing: 'its seed source has not answered' });
    const follow = async (): Promise<void> => {
      await former;
      while (await this.#follow(seeds, first)) await this.#sleep(RESTART_MS);
    };
    // Each of these tasks either finishes or rejects with the abort reason, so their rejections can be ignored.
    this.#ended = Promise.allSettled([follow(), this.#keepDeadlines(first)]);
  }

  /**
   * Stops the source.
   *
   * @param isNodeStopped - whether the node is leaving or closing. The source finds this in the reason of its signal
   * @returns once the source has cleaned up, or after one second
   */
  async end(isNodeStopped = false): Promise<void> {
    const text = isNodeStopped ? 'the node has stopped' : 'this seed source is no longer in use';
    const reason = new StateError('ERR_CLOSED', text, { isNodeStopped });
    if (!this.#stop.signal.aborted) this.#memberlist.internals.followSeedSource(false);
    this.#stop.abort(reason);
    this.#first?.reject(reason);
    await new Promise<void>((resolve) => {
      const timer = this.#clock.schedule(MAX_CLEANUP_MS, resolve);
      void this.#ended.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** Consumes the source's lists. @returns whether the source must be restarted */
  async #follow(seeds: Seeds, first: Waiter<number>): Promise<boolean> {
    const { signal } = this.#stop;
    try {
      for await (const list of listsOf(seeds, this.#seeker(), signal)) {
        if (signal.aborted) return false;
        const usable = sample(this.#random, this.#usable(list), Infinity);
        const former = this.#latest;
        this.#latest = usable.slice(0, MAX_SEEDS);
        const spare = usable.slice(MAX_SEEDS);
        this.#memberlist.internals.setSeedOrigin({ ...originOf(list), spare });
        // The loop of a lone node is asking these very seeds.
        if (this.#isAlone && isSameList(former, this.#latest)) continue;
        if (first.isOpen || this.#isAlone) first.resolve(await this.#contact(this.#latest));
        else this.#memberlist.setBootstrap(this.#latest);
      }
      if (this.#latest === null && !signal.aborted) this.#memberlist.internals.setSeedOrigin({});
      first.resolve(0);
      return false;
    } catch (error) {
      if (signal.aborted) return false;
      if (first.isOpen) {
        this.#memberlist.internals.setSeedOrigin({});
        first.reject(error);
        void this.end();
        return false;
      }
      this.#warn.seedSourceFailed(error);
      return true;
    }
  }

  async #contact(targets: readonly JoinTarget[]): Promise<number> {
    try {
      return await this.#join(targets, this.#stop.signal);
    } catch (error) {
      if (!(error instanceof GossipError)) throw error;
      // A seed that is too old fails the call of `join()`. Later it is tried again, like any seed that refuses.
      const isLate = error.code === 'ERR_MEMBER_TOO_OLD' && this.#first?.isOpen !== true;
      if (error.code !== 'ERR_JOIN_FAILED' && !isLate) throw error;
      this.#failure = error;
      return 0;
    } finally {
      if (!this.#stop.signal.aborted) this.#reportRejections();
    }
  }

  /**
   * Warns if seeds have rejected this node. Seeds that are merely down get no warning here, because that is normal for
   * the first node of a cluster.
   */
  #reportRejections(): void {
    const { refusedBy } = this.#memberlist.stats();
    const [first] = refusedBy;
    if (first === undefined) return;
    const text = `this node is alone because its seeds refuse it: ${first.message}; compare its key and label with those of your other members`;
    this.#warn.seeds(text, { refusedBy });
  }

  async #keepDeadlines(first: Waiter<number>): Promise<void> {
    await this.#sleep(FIRST_LIST_MS);
    if (this.#latest === null) first.resolve(0);
    await this.#sleep(ALONE_WARNING_MS - FIRST_LIST_MS);
    // Delay the warning while the node is joining. `WARN_JOINING` and the node's status already say why it waits, and
    // DNS may be about to list it as the only replica.
    while (this.#waits.isAnyJoining) await this.#sleep(LEAST_PAUSE_MS);
    // Do not warn if DNS lists only this node, because a service with one replica is meant to be alone.
    const { readiness } = this.#memberlist.internals;
    if (!this.#knowsNobody || readiness.isOnlySeed()) return;
    const fields = { seeds: this.#latest?.slice(0, MAX_SHOWN) ?? [], error: this.#failure };
    this.#warn.alone(ALONE_WARNING_MS, readiness.bootstrapBlockers()[0]?.text, fields);
  }

  #seeker(): Seeker {
    const memberlist = this.#memberlist;
    let tries = 0;
    return Object.freeze({
      name: memberlist.name,
      clock: this.#clock,
      get host() {
        return memberlist.localMember.host;
      },
      get port() {
        return memberlist.localMember.port;
      },
      pause: async (ms: number) => {
        if (!this.#isAlone && !this.#waits.isAnyJoining) return this.#sleep(ms);
        const pauseMs = seedPauseMs({ reason: 'alone', tries }, randomFraction(this.#random));
        tries += 1;
        const dueMs = Math.max(LEAST_PAUSE_MS, this.#waits.seedWait?.leftMs ?? Infinity);
        return this.#sleep(Math.min(ms, pauseMs, dueMs));
      },
      warn: (message: string, fields: Readonly<Record<string, unknown>> = {}) => {
        this.#warn.seeds(message, fields);
        // A source such as etcd retries by itself, and yields nothing until its server answers. Its warning is then the
        // only word on why the node waits.
        if (this.#latest === null && !this.#stop.signal.aborted && fields['error'] !== undefined)
          memberlist.internals.setSeedOrigin({
            missing: `seed discovery has failed: ${messageOf(fields['error'])}`,
          });
      },
    });
  }

  #sleep(ms: number): Promise<void> {
    return sleep(this.#clock, ms, this.#stop.signal);
  }

  /** Warns about invalid targets and skips them, so that the valid ones are still used. */
  #usable(list: unknown): readonly JoinTarget[] {
    if (!Array.isArray(list)) {
      const text = 'a seed source must yield lists of addresses, even for a single address';
      throw new StateError('ERR_ARGUMENT_INVALID', text, { yielded: list });
    }
    return (list as readonly JoinTarget[]).filter((target) => {
      try {
        parseJoinTarget(target, ANY_PORT);
        return true;
      } catch (error) {
        this.#warn.seeds((error as Error).message, { target });
        return false;
      }
    });
  }
}

function isSameList(former: readonly JoinTarget[] | null, list: readonly JoinTarget[]): boolean {
  return former !== null && seedsKey(former, 1) === seedsKey(list, 1);
}

function listsOf(seeds: Seeds, ...args: Parameters<Seeds>): AsyncIterable<readonly JoinTarget[]> {
  const lists: unknown = seeds(...args);
  if (typeof lists === 'object' && lists !== null && Symbol.asyncIterator in lists) {
    return lists as AsyncIterable<readonly JoinTarget[]>;
  }
  const text =
    'join takes a function that yields lists: an async generator, or every() of networkdb/discovery';
  throw new StateError('ERR_ARGUMENT_INVALID', text, { returned: lists });
}

/**
 * The most seeds of one list that are asked at first. They are chosen at random, because a registry may list far more
 * than a node needs.
 */
const MAX_SEEDS = 64;
const MAX_SHOWN = 8;
/** How long a join waits for the first list. The source keeps running afterwards. */
const FIRST_LIST_MS = 5_000;
const ALONE_WARNING_MS = 30_000;
const RESTART_MS = 10_000;
const MAX_CLEANUP_MS = 1_000;
const ANY_PORT = 7946;

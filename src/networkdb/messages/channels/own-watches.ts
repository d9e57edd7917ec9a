import type { LaneId, WatchListChanges } from '../../../codec/index.ts';
import { encodeWatchListMessage } from '../../../codec/index.ts';
import type { Waiter } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Links } from '../../links/links.ts';
import { stallTimeoutMs, DEFAULT_STALL_TIMEOUT_MS } from '../../replica/peers/stall-timeout.ts';
import { tally } from '../../store/map-keys.ts';
import { listLane } from './watch-keys.ts';

/*
 * The list of what this node watches in one network. Its keys name channels and topics (`watch-keys.ts`). Members that
 * publish with `route: 'watchers'` subscribe to the list, and get all of it and then each change. If no member
 * publishes that way, opening a watch sends nothing.
 *
 * A watch is ready when all subscribers have applied the version that lists it. It does not wait for a subscriber that
 * has failed or is silent. Such a subscriber is told later that its copy was out of date, and then reports the messages
 * that it did not send here as lost.
 */

type Context = Uses<'life' | 'membership' | 'nodes' | 'waiters'>;

interface Subscriber {
  /** The newest version that it has confirmed. */
  applied: number;
  /**
   * A `current` subscriber gets each change, and new watches wait for it to confirm. A `recovering` subscriber may have
   * missed changes, so it has been sent the whole list again, and has yet to confirm. A subscriber that is `away` has
   * failed or left, and gets the whole list when it returns.
   */
  state: 'current' | 'recovering' | 'away';
}

/** One network's list, and the members that follow it. */
export class OwnWatches {
  readonly #state: Context;
  readonly #links: Links;
  readonly #lane: LaneId;
  readonly #onEmpty: () => void;
  /** How many watches list each key. */
  readonly #counts = new Map<string, number>();
  /** Keys that were added or removed since `#version`. */
  readonly #changed = new Set<string>();
  readonly #subscribers = new Map<string, Subscriber>();
  /** The callers of `known()`, by the version of the list that they wait for, lowest first. */
  readonly #waiters = new Map<number, Waiter<void>>();
  #version = 1;
  /** The newest version that adds a key. */
  #grownIn = 0;

  /** @param onEmpty - called when the last watch has closed */
  constructor(state: Context, links: Links, network: string, onEmpty: () => void) {
    this.#onEmpty = onEmpty;
    this.#state = state;
    this.#links = links;
    this.#lane = listLane(network);
  }

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }

  get isUnused(): boolean {
    return this.isEmpty && this.#subscribers.size === 0;
  }

  /** Adds or removes one watch of a key, and tells the subscribers if that changes the list. */
  count(key: string, change: 1 | -1): void {
    const wasListed = this.#counts.has(key);
    tally(this.#counts, key, change);
    if (this.isEmpty) this.#onEmpty();
    if (wasListed === this.#counts.has(key) || this.#subscribers.size === 0) return;
    if (!wasListed) this.#grownIn = this.#version + 1;
    this.#changed.add(key);
    this.#links.beforeFlush(this.#sendChanges);
  }

  /** Resolves when the subscribers know of all keys that are listed now. */
  known(): Promise<void> {
    const version = this.#grownIn;
    if (this.#isKnown(version)) return Promise.resolve();
    let waiter = this.#waiters.get(version);
    if (waiter === undefined) {
      waiter = this.#state.waiters.create('members to learn of a watch');
      // Few callers await it, and closing must not raise an unhandled rejection.
      waiter.promise.catch(() => undefined);
      this.#waiters.set(version, waiter);
      if (stallTimeoutMs(this.#state) > DEFAULT_STALL_TIMEOUT_MS) this.#skipSilentLater(version);
    }
    return waiter.promise;
  }

  subscribe(member: string): void {
    // Count a new subscriber as up to date. No watch needs to wait for it, because it sends this node every message
    // until it has the list.
    const subscriber = this.#subscribers.get(member) ?? {
      applied: this.#version,
      state: 'current',
    };
    if (subscriber.state === 'away') subscriber.state = 'recovering';
    this.#subscribers.set(member, subscriber);
    this.#send(member, subscriber, null);
  }

  applied(member: string, version: number): void {
    const subscriber = this.#subscribers.get(member);
    if (subscriber === undefined || version > this.#version) return;
    subscriber.applied = version;
    if (subscriber.state === 'recovering') subscriber.state = 'current';
    this.#resolveWaiters();
  }

  /**
   * Sends the whole list to a subscriber that may have missed changes. If it has gone, it gets the list on its return.
   */
  resync(member: string): void {
    const { life, nodes } = this.#state;
    const subscriber = this.#subscribers.get(member);
    if (life.isClosed || subscriber === undefined) return;
    if (nodes.isActive(member) && this.#links.supports(member)) {
      subscriber.state = 'recovering';
      this.#send(member, subscriber, null);
    } else subscriber.state = 'away';
    this.#resolveWaiters();
  }

  memberBack(member: string): void {
    if (this.#subscribers.get(member)?.state === 'away') this.resync(member);
  }

  /** Drops the subscribers that pass a test. */
  forget(isOver: (member: string, isAway: boolean) => boolean): void {
    for (const [member, { state }] of this.#subscribers) {
      if (isOver(member, state === 'away')) this.#subscribers.delete(member);
    }
    this.#resolveWaiters();
  }

  readonly #sendChanges = (): void => {
    const keys = [...this.#changed];
    this.#changed.clear();
    this.#version += 1;
    if (this.#state.life.isClosed) return;
    for (const [member, subscriber] of this.#subscribers) {
      if (subscriber.state !== 'away') this.#send(member, subscriber, keys);
    }
  };

  /** @param changed - the keys that were added or removed, or null to send the whole list */
  #send(member: string, { applied, state }: Subscriber, changed: readonly string[] | null): void {
    const keys = changed ?? [...this.#counts.keys()];
    for (let at = 0; at === 0 || at < keys.length; at += KEYS_PER_ITEM) {
      const isLast = at + KEYS_PER_ITEM >= keys.length;
      const changes: WatchListChanges = {
        kind: 'changes',
        version: isLast ? this.#version : 0,
        startsList: changed === null && at === 0,
        endsList: changed === null && isLast,
        isLate: isLast && state !== 'current' && applied < this.#grownIn,
        keys: keys.slice(at, at + KEYS_PER_ITEM).map((key) => [key, this.#counts.has(key)]),
      };
      this.#links.send(member, this.#lane, [encodeWatchListMessage(changes)]);
    }
  }

  /**
   * Stops waiting for silent subscribers after the default timeout, even where links are configured to wait longer.
   * Applications await `ready` at startup and in requests, which must not be delayed for so long.
   */
  #skipSilentLater(version: number): void {
    this.#state.life.after(DEFAULT_STALL_TIMEOUT_MS, () => {
      for (const [member, { applied, state }] of this.#subscribers) {
        const isAwaited = state === 'current' && applied < version;
        if (isAwaited && !this.#links.isOpen(member)) this.resync(member);
      }
      if (this.#waiters.has(version)) this.#skipSilentLater(version);
    });
  }

  #isKnown(version: number): boolean {
    for (const { applied, state } of this.#subscribers.values()) {
      if (state === 'current' && applied < version) return false;
    }
    return true;
  }

  #resolveWaiters(): void {
    for (const [version, waiter] of this.#waiters) {
      if (!this.#isKnown(version)) return;
      this.#waiters.delete(version);
      waiter.resolve();
    }
  }
}

const KEYS_PER_ITEM = 512;

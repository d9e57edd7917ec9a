/*
 * The counts of one window. Each process adds only to its own share of a key, and shares only grow, so members
 * merge them by taking the larger, in any order and any number of times. A reset starts a new round of the key,
 * which beats all shares of earlier rounds.
 *
 * Past `maxKeys`, a new key goes to one of a fixed number of shared counters, chosen by its hash. Members fill up
 * with different keys, so one may count a key by itself that another puts into a shared counter. Therefore:
 *
 *   A process's hits of a key are its share of the key if it has one, and else its share of the shared counter.
 *
 * That is never too low, because a share of a key starts at the process's share of the shared counter. It stays
 * exact for early keys, because a process takes a share of 0 in them before it first adds to their shared counter.
 */

/** One process's share of a counter, as it travels. */
export type Row = readonly [
  counter: string,
  round: number,
  process: string,
  hits: number,
  refunds: number,
];

interface Share {
  readonly process: string;
  hits: number;
  refunds: number;
  /** In a shared counter: the most that the process has in one of the keys that found no room here. */
  least?: number;
}

interface Count {
  readonly name: string;
  round: number;
  shares: Share[];
  /** The key before this one that has the same shared counter. */
  readonly sibling: Count | undefined;
}

const SHARED_COUNTERS = 65_536;
/** Starts the name of a shared counter. No key starts like this. */
const SHARED_MARK = '\ud800';
const SHARED_NAME = /^\ud800(?:0|[1-9]\d{0,4})$/;
/** Processes that can count one key in one window. */
export const MAX_SHARES = 4_096;
/** How many keys in shared counters can have their hits taken back. */
const MAX_REFUNDABLE = 4_096;

/** The counts of all keys in one window. */
export class Counts {
  /** Counters whose local share has changed and has not been sent. */
  changed: Set<string> = new Set();
  readonly #keys = new Map<string, Count>();
  /** By name. */
  readonly #shared = new Map<string, Count>();
  /** The latest key of each shared counter, by its number. */
  readonly #latest = new Map<number, Count>();
  /** Local hits of the most recent keys in shared counters. A refund beyond them would lower other keys. */
  readonly #refundable = new Map<string, number>();
  readonly #maxKeys: number;

  constructor(maxKeys: number) {
    this.#maxKeys = maxKeys;
  }

  /** Whether new keys go to shared counters. */
  get isFull(): boolean {
    return this.#keys.size >= this.#maxKeys;
  }

  /** Whether the key has, or would get, a counter of its own. */
  hasRoomFor(key: string): boolean {
    return !this.isFull || this.#keys.has(key);
  }

  total(key: string): number {
    return Math.max(0, this.#balanceOf(key));
  }

  hit(key: string, process: string, cost: number): void {
    // Members that refunded the same hits at once leave no credit for later ones.
    const credit = Math.max(0, -this.#balanceOf(key));
    this.#localShare(key, process).hits += cost + credit;
    if (this.#keys.has(key)) return;
    const known = this.#refundable.get(key) ?? 0;
    if (this.#refundable.size >= MAX_REFUNDABLE && known === 0) this.#refundable.clear();
    this.#refundable.set(key, known + cost);
  }

  refund(key: string, process: string, cost: number): void {
    const known = this.#keys.has(key) ? undefined : (this.#refundable.get(key) ?? 0);
    const taken = Math.min(cost, known ?? cost, this.total(key));
    if (taken === 0) return;
    if (known !== undefined) this.#refundable.set(key, known - taken);
    const isOwn = known === undefined;
    (isOwn ? this.#localShare(key, process) : this.#sharedShare(key, process)).refunds += taken;
  }

  /** Starts a new round of a key. That takes a counter of its own: a shared one also holds other keys. */
  reset(key: string, process: string): void {
    const isAllowed = this.hasRoomFor(key) || (this.total(key) > 0 && this.#canTakeKeys);
    if (!isAllowed) return;
    const count = this.#keyCount(key);
    count.round += 1;
    count.shares = [{ process, hits: 0, refunds: 0 }];
    this.changed.add(key);
  }

  /** Merges a share from another member. @returns false if too many processes count its key */
  merge([name, round, process, hits, refunds]: Row): boolean {
    const isShared = SHARED_NAME.test(name);
    const hasRoom = isShared || this.#keys.has(name) || this.#canTakeKeys;
    const count = isShared
      ? this.#sharedCount(name)
      : hasRoom
        ? this.#keyCount(name)
        : this.#sharedCount(sharedNameOf(name));
    if (hasRoom && round < count.round) return true;
    if (hasRoom && round > count.round) Object.assign(count, { round, shares: [] });
    if (count.shares.length >= MAX_SHARES && shareIn(count, process) === undefined) return false;
    const share = shareIn(count, process) ?? addShare(count, process, 0);
    if (hasRoom) {
      share.hits = Math.max(share.hits, hits);
      share.refunds = Math.max(share.refunds, refunds);
    } else share.least = Math.max(share.least ?? 0, hits - refunds);
    return true;
  }

  /** The shares of some processes in a counter. */
  rowsOf(counter: string, isWanted: (process: string) => boolean): Row[] {
    const { round = 0, shares = [] } = this.#keys.get(counter) ?? this.#shared.get(counter) ?? {};
    return shares
      .filter(({ process }) => isWanted(process))
      .map(({ process, hits, refunds }) => [counter, round, process, hits, refunds]);
  }

  *counters(): Generator<string, void> {
    yield* this.#keys.keys();
    yield* this.#shared.keys();
  }

  /** Members fill up with different keys, so there is room for more than the limit. */
  get #canTakeKeys(): boolean {
    return this.#keys.size < 2 * this.#maxKeys + 1_024;
  }

  #balanceOf(key: string): number {
    const own = this.#keys.get(key);
    let balance = 0;
    for (const share of own?.shares ?? []) balance += valueOf(share);
    const shared = this.#sharedBeside(key, own);
    if (shared === undefined) return balance;
    const counted = new Set(own?.shares.map(({ process }) => process));
    for (const share of shared.shares) if (!counted.has(share.process)) balance += valueOf(share);
    return balance;
  }

  /** The shared counter that may hold hits of a key. A reset has ended those. */
  #sharedBeside(key: string, own: Count | undefined): Count | undefined {
    if (this.#shared.size === 0 || (own?.round ?? 0) > 0) return undefined;
    return this.#shared.get(sharedNameOf(key));
  }

  /** The share that takes this process's hits of a key, noted as changed. */
  #localShare(key: string, process: string): Share {
    if (!this.hasRoomFor(key)) return this.#sharedShare(key, process);
    const count = this.#keyCount(key);
    this.changed.add(key);
    const share = shareIn(count, process);
    if (share !== undefined) return share;
    const shared = this.#sharedBeside(key, count);
    const before = shared && shareIn(shared, process);
    return addShare(count, process, before === undefined ? 0 : valueOf(before));
  }

  #sharedShare(key: string, process: string): Share {
    const shared = this.#sharedCount(sharedNameOf(key));
    const share = shareIn(shared, process);
    const first = share === undefined ? this.#latest.get(numberOf(key)) : undefined;
    for (let early = first; early !== undefined; early = early.sibling) {
      if (shareIn(early, process) === undefined) this.#localShare(early.name, process);
    }
    this.changed.add(shared.name);
    return share ?? addShare(shared, process, 0);
  }

  #keyCount(name: string): Count {
    let count = this.#keys.get(name);
    if (count !== undefined) return count;
    const number = numberOf(name);
    count = { name, round: 0, shares: [], sibling: this.#latest.get(number) };
    this.#keys.set(name, count);
    this.#latest.set(number, count);
    return count;
  }

  #sharedCount(name: string): Count {
    const count = this.#shared.get(name) ?? { name, round: 0, shares: [], sibling: undefined };
    this.#shared.set(name, count);
    return count;
  }
}

/** FNV-1a. All members must compute the same. */
function numberOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at += 1)
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return ((hash ^ (hash >>> 16)) >>> 0) % SHARED_COUNTERS;
}

function sharedNameOf(key: string): string {
  return SHARED_MARK + String(numberOf(key));
}

function valueOf({ hits, refunds, least }: Share): number {
  return Math.max(hits - refunds, least ?? -Infinity);
}

function shareIn(count: Count, process: string): Share | undefined {
  return count.shares.find((each) => each.process === process);
}

function addShare(count: Count, process: string, hits: number): Share {
  const share = { process, hits, refunds: 0 };
  // `push` would reserve room for sixteen more.
  count.shares = count.shares.concat(share);
  return share;
}

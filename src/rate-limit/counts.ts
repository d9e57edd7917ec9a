/*
 * The counts of one window. Each process adds only to its own share of a key, and shares only grow, so members
 * merge them by taking the larger, in any order and any number of times. A reset starts a new round of the key,
 * which beats all shares of earlier rounds.
 */

/** One process's share of a key, as it travels. */
export type Row = readonly [
  key: string,
  round: number,
  process: string,
  hits: number,
  refunds: number,
];

interface Share {
  readonly process: string;
  hits: number;
  refunds: number;
}

interface Count {
  round: number;
  shares: Share[];
}

/** Keys beyond the limit share this many counters. */
const SHARED_COUNTERS = 65_536;
/** Starts the name of a shared counter. Users' keys are well-formed text, so none starts like this. */
const SHARED_MARK = '\ud800';
/** Processes that can count one key in one window. */
const MAX_SHARES = 1_024;

/** The counts of all keys in one window. */
export class Counts {
  readonly #counts = new Map<string, Count>();
  readonly #maxKeys: number;

  constructor(maxKeys: number) {
    this.#maxKeys = maxKeys;
  }

  get size(): number {
    return this.#counts.size;
  }

  /** The counter for a key: its own, or once the window is full, one that it shares with other late keys. */
  counterOf(key: string): string {
    if (this.#counts.size < this.#maxKeys || this.#counts.has(key)) return key;
    let hash = 0x811c9dc5;
    for (let at = 0; at < key.length; at += 1)
      hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
    return SHARED_MARK + String(((hash ^ (hash >>> 16)) >>> 0) % SHARED_COUNTERS);
  }

  total(counter: string): number {
    return Math.max(0, balanceOf(this.#counts.get(counter)?.shares ?? []));
  }

  /** Adds to a process's share. Members that refunded the same hits at once leave no credit for later ones. */
  add(counter: string, process: string, hits: number, refunds: number): void {
    const count = this.#countOf(counter);
    const share = shareOf(count, process);
    share.hits += hits + Math.max(0, -balanceOf(count.shares));
    share.refunds += refunds;
  }

  /** Starts a new round of a counter. */
  reset(counter: string, process: string): void {
    const count = this.#countOf(counter);
    count.round += 1;
    count.shares = [{ process, hits: 0, refunds: 0 }];
  }

  /**
   * Merges a share from another member. Members fill up with slightly different keys, so there is room for twice
   * the limit.
   *
   * @returns false if there was no room
   */
  merge([counter, round, process, hits, refunds]: Row): boolean {
    const isFull = this.#counts.size >= 2 * this.#maxKeys + SHARED_COUNTERS;
    if (isFull && !this.#counts.has(counter)) return false;
    const count = this.#countOf(counter);
    if (round < count.round) return true;
    if (round > count.round) Object.assign(count, { round, shares: [] });
    if (count.shares.length >= MAX_SHARES) return false;
    const share = shareOf(count, process);
    share.hits = Math.max(share.hits, hits);
    share.refunds = Math.max(share.refunds, refunds);
    return true;
  }

  /** The shares of some processes in a counter. */
  rowsOf(counter: string, isWanted: (process: string) => boolean): Row[] {
    const { round = 0, shares = [] } = this.#counts.get(counter) ?? {};
    return shares
      .filter(({ process }) => isWanted(process))
      .map(({ process, hits, refunds }) => [counter, round, process, hits, refunds]);
  }

  counters(): IterableIterator<string> {
    return this.#counts.keys();
  }

  #countOf(counter: string): Count {
    let count = this.#counts.get(counter);
    if (count === undefined) this.#counts.set(counter, (count = { round: 0, shares: [] }));
    return count;
  }
}

function balanceOf(shares: readonly Share[]): number {
  let balance = 0;
  for (const { hits, refunds } of shares) balance += hits - refunds;
  return balance;
}

function shareOf(count: Count, process: string): Share {
  let share = count.shares.find((each) => each.process === process);
  if (share !== undefined) return share;
  share = { process, hits: 0, refunds: 0 };
  // `push` would reserve room for sixteen more.
  count.shares = count.shares.concat(share);
  return share;
}

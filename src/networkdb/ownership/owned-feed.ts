import { Feed, SKIPPED } from '../../runtime/index.ts';
import { firstFor } from './members-for.ts';

/** How this member's share of the keys has changed since the watch last yielded a change. */
export interface OwnedChange {
  /** Keys that this member now owns, in the order given. */
  readonly gained: readonly string[];
  /** Keys that it no longer owns. */
  readonly lost: readonly string[];
}

/** Rendezvous hashes, one for each key and member, in one step of a scan. The reader yields after 128 steps. */
const SCORES_PER_STEP = 512;

/** Who may own keys now, and whether this member may gain any. */
export interface Eligibility {
  readonly members: readonly string[];
  readonly mayGain: boolean;
}

export const NOT_ELIGIBLE: Eligibility = { members: [], mayGain: false };

interface Scan {
  readonly eligibility: Eligibility;
  readonly gained: string[];
  readonly lost: string[];
  at: number;
}

/**
 * Compares the keys that a member owns with those that its reader was told about. It queues nothing: a slow
 * reader gets the net change when it asks.
 */
export class OwnedFeed extends Feed<OwnedChange> {
  readonly #name: string;
  readonly #keys: readonly string[];
  readonly #eligibility: () => Eligibility;
  readonly #owned = new Set<string>();
  #isFirst = true;
  #isStale = true;
  #mustLoseAll = false;
  #scan: Scan | null = null;

  constructor(name: string, keys: readonly string[], eligibility: () => Eligibility) {
    super();
    this.#name = name;
    this.#keys = keys;
    this.#eligibility = eligibility;
  }

  get bufferedCount(): number {
    return 0;
  }

  /** Call when the members may have changed. */
  review(): void {
    this.#isStale = true;
    this.onReadable();
  }

  /** Reports all keys as lost, even if the member owns them again before the reader asks. */
  loseAll(): void {
    this.#mustLoseAll = !this.#isFirst || this.#scan !== null;
    this.review();
  }

  take(): OwnedChange | typeof SKIPPED | null {
    if (this.#scan === null) {
      if (!this.#isStale) return null;
      this.#scan = {
        eligibility: this.#mustLoseAll ? NOT_ELIGIBLE : this.#eligibility(),
        gained: [],
        lost: [],
        at: 0,
      };
      this.#isStale = this.#mustLoseAll;
      this.#mustLoseAll = false;
    }
    const scan = this.#scan;
    const { eligibility, gained, lost } = scan;
    const { mayGain, members } = eligibility;
    const end = scan.at + Math.ceil(SCORES_PER_STEP / (1 + members.length));
    for (const key of this.#keys.slice(scan.at, end)) {
      const mayOwn = mayGain || this.#owned.has(key);
      const isOurs = mayOwn && firstFor(key, members) === this.#name;
      if (!isOurs && this.#owned.delete(key)) lost.push(key);
      if (isOurs && !this.#owned.has(key)) gained.push(key);
      if (isOurs) this.#owned.add(key);
    }
    scan.at = end;
    if (end < this.#keys.length) return SKIPPED;
    this.#scan = null;
    if (!this.#isFirst && gained.length + lost.length === 0) return SKIPPED;
    this.#isFirst = false;
    return Object.freeze({ gained, lost });
  }

  clear(): void {
    this.#scan = null;
    this.#isStale = false;
  }
}

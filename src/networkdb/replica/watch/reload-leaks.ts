import type { TableWarnings } from '../../warnings.ts';

/** A channel or table that is watched. */
export interface WatchTarget {
  readonly kind: 'channel' | 'table';
  readonly network: string;
  readonly name: string;
}

/** Two modules may well call `joinCluster()` and read the same table, so the third round is the first suspicious one. */
const SUSPICIOUS_ROUNDS = 3;

/**
 * Notices listeners that a hot reload has left running.
 *
 * A reloaded module calls `joinCluster()` again and subscribes again, while the node and the old listener live on. So each
 * call under a development server begins a round, and the node warns, once, if one channel or table has watches without a
 * signal from several rounds. A route that subscribes for each client looks the same at first, but closes its watches.
 */
export class ReloadLeaks {
  readonly #warn: TableWarnings;
  /** For each target, the rounds of its watches. A target is forgotten as soon as one of them is closed. */
  readonly #open = new Map<string, Set<number>>();
  #round = 0;
  #hasWarned = false;

  constructor(warn: TableWarnings) {
    this.#warn = warn;
  }

  /** Says that `joinCluster()` has been called. */
  nextRound(): void {
    this.#round += 1;
  }

  /** Notes a new watch, and follows its feed to its end. */
  opened(target: WatchTarget, feed: { onEnd: () => void }, signal: AbortSignal | undefined): void {
    const round = this.#round;
    if (signal !== undefined || round === 0 || this.#hasWarned) return;
    const key = JSON.stringify([target.kind, target.network, target.name]);
    const rounds = this.#open.get(key) ?? new Set<number>();
    this.#open.set(key, rounds.add(round));
    const { onEnd } = feed;
    feed.onEnd = () => {
      onEnd();
      this.#open.delete(key);
    };
    if (rounds.size < SUSPICIOUS_ROUNDS) return;
    this.#hasWarned = true;
    this.#warn.subscribersGrow(target);
  }
}

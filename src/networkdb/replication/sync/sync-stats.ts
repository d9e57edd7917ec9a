/*
 * Bulk sync results per peer. Unlike the overall counters, they show which peer is not answering. Only
 * the most recent peers are kept, so churn does not grow memory.
 */

/** Maximum number of peers tracked. */
export const MAX_PEER_SYNCS = 1_024;

/** Bulk sync results for one peer. They reset if the peer is evicted from the statistics. */
export interface PeerSyncStats {
  /** Our requests that the peer answered. */
  readonly ok: number;
  /** Our requests that failed because the peer was unreachable or went away. */
  readonly failed: number;
  /** Our requests that timed out (`tables.bulkSyncTimeoutMs`). */
  readonly timedOut: number;
  /** The peer's requests that we answered. */
  readonly answered: number;
  /** The peer's requests whose answer could not be sent. */
  readonly answerFailed: number;
  /** Total duration of our last successful request in milliseconds, or null if there was none. */
  readonly lastMs: number | null;
}

const NONE = { ok: 0, failed: 0, timedOut: 0, answered: 0, answerFailed: 0, lastMs: null };

/** Statistics for all peers, least recently synced first. */
export class PeerSyncs {
  readonly #byPeer = new Map<string, PeerSyncStats>();

  /**
   * Records the result of a sync.
   *
   * @param tookMs - the duration of our successful request, otherwise null
   */
  note(peer: string, end: Exclude<keyof PeerSyncStats, 'lastMs'>, tookMs: number | null): void {
    const before = this.#byPeer.get(peer) ?? NONE;
    this.#byPeer.delete(peer);
    const lastMs = tookMs ?? before.lastMs;
    this.#byPeer.set(peer, Object.freeze({ ...before, [end]: before[end] + 1, lastMs }));
    if (this.#byPeer.size <= MAX_PEER_SYNCS) return;
    const [oldest = peer] = this.#byPeer.keys();
    this.#byPeer.delete(oldest);
  }

  /** Returns a copy of the current statistics. */
  snapshot(): Readonly<Record<string, PeerSyncStats>> {
    return Object.fromEntries(this.#byPeer);
  }
}

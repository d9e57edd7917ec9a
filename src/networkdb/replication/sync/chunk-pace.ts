import type { Uses } from '../../replica/context.ts';

/*
 * Fits bulk syncs to the uplink that they share. A peer waits `bulkSyncTimeoutMs` for each chunk, and then starts the
 * whole sync over. So several syncs that overload the uplink together would never end.
 *
 * A chunk is therefore sized by the time that the one before it took. A large value cannot be divided, so its chunk may
 * still come close to the timeout. If that happens while other answers are running, the node answers one peer at a time
 * until the uplink has recovered.
 */

type Context = Uses<'clock' | 'membership' | 'options'>;

/** Size of the first chunk. The peer applies it while the next one is in transit. */
export const FIRST_CHUNK_BYTES = 262_144;
const MIN_CHUNK_BYTES = 32_768;
/** Chunks grow up to this size. Larger chunks are more efficient, because each chunk costs a round trip or two. */
const MAX_CHUNK_BYTES = 4_194_304;

/** A chunk that takes more than this share of `bulkSyncTimeoutMs` is slow. */
const SLOW_SHARE = 1 / 12;
/** A chunk that takes more than this share of `bulkSyncTimeoutMs` shows that the answers overload the uplink. */
const OVERLOAD_SHARE = 1 / 2;

const ANSWERS_AT_ONCE = 8;

/** Chooses the sizes of chunks, and how many answers run at once. */
export class ChunkPace {
  readonly #state: Context;
  #overloadedUntil = -Infinity;

  constructor(state: Context) {
    this.#state = state;
  }

  get answersAtOnce(): number {
    return this.#isOverloaded ? 1 : ANSWERS_AT_ONCE;
  }

  /**
   * Returns the size of a sync's first chunk. It is halved for each further answer that is running, because the speed
   * of the uplink is not known yet.
   */
  firstBytes(answerCount: number): number {
    return this.#bounded(FIRST_CHUNK_BYTES >> Math.max(0, answerCount - 1));
  }

  /**
   * Returns the size of the next chunk: half the last size after a slow chunk, and twice that size if even such a chunk
   * should not be slow.
   */
  nextBytes(lastBytes: number, tookMs: number): number {
    if (this.#isSlow(tookMs)) return this.#bounded(lastBytes / 2);
    return this.#isSlow(2 * tookMs) ? lastBytes : this.#bounded(2 * lastBytes);
  }

  /** Notes how long a chunk took to arrive or to fail. @param answerCount - how many answers are running */
  sent(tookMs: number, answerCount: number): void {
    const { clock, options } = this.#state;
    const isOverloaded = this.#isOverloaded
      ? this.#isSlow(tookMs)
      : answerCount > 1 && tookMs > OVERLOAD_SHARE * options.bulkSyncTimeoutMs;
    // Stay in this state until all waiting requests have timed out, so that their retries do not all start together
    // again.
    if (isOverloaded) this.#overloadedUntil = clock.now() + 2 * options.bulkSyncTimeoutMs;
  }

  get #isOverloaded(): boolean {
    return this.#state.clock.now() < this.#overloadedUntil;
  }

  /**
   * Keeps a chunk size within its bounds. A chunk is one stream message, and its last entry may take it beyond the
   * planned size. So the size is at most half the limit for a stream message.
   */
  #bounded(bytes: number): number {
    const mostBytes = Math.min(MAX_CHUNK_BYTES, this.#state.membership.maxStreamMessageBytes >> 1);
    return Math.max(MIN_CHUNK_BYTES, Math.min(bytes, mostBytes));
  }

  #isSlow(tookMs: number): boolean {
    return tookMs > SLOW_SHARE * this.#state.options.bulkSyncTimeoutMs;
  }
}

import type { Uses } from '../../replica/context.ts';

/*
 * Fits bulk syncs to the uplink that they share with this node's probes. Behind a chunk that takes many seconds to leave,
 * members count this node as failed. And a peer waits `bulkSyncTimeoutMs` for each chunk, and then starts the sync over.
 *
 * A chunk is therefore sized by the time that the one before it took. A large value cannot be divided, so its chunk may
 * still come close to the timeout. If that happens while other answers are running, the node answers one peer at a time
 * until the uplink has recovered.
 */

type Context = Uses<'clock' | 'membership' | 'options'>;

/** The first chunk measures the uplink. One of 100 kbit/s carries it before members give up on this node. */
const FIRST_CHUNK_BYTES = 32_768;
/** A fast uplink goes on with this size. */
export const SECOND_CHUNK_BYTES = 262_144;
const MIN_CHUNK_BYTES = 16_384;
/** Chunks grow up to this size. Larger chunks are more efficient, because each chunk costs up to three round trips. */
const MAX_CHUNK_BYTES = 4_194_304;
/** How many times larger than the last one a chunk may be. For a distant member, each chunk waits for a handshake. */
const GROWTH = { near: 2, distant: 8 };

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

  /** Returns the size of the next chunk: the most that should not be slow, as far as chunks may grow. */
  nextBytes(lastBytes: number, tookMs: number, distance: keyof typeof GROWTH): number {
    const grownBytes = Math.max(GROWTH[distance] * lastBytes, SECOND_CHUNK_BYTES);
    const fittingBytes = Math.floor((lastBytes * this.#slowMs) / Math.max(1, tookMs));
    return this.#bounded(Math.min(fittingBytes, grownBytes));
  }

  /** Notes how long a chunk took to arrive or to fail. @param answerCount - how many answers are running */
  sent(tookMs: number, answerCount: number): void {
    const { clock, options } = this.#state;
    const isOverloaded = this.#isOverloaded
      ? tookMs > this.#slowMs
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

  get #slowMs(): number {
    return SLOW_SHARE * this.#state.options.bulkSyncTimeoutMs;
  }
}

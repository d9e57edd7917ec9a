/** Bytes per stream that are exempt from the shared limit: enough for a join with a few hundred members. */
export const ADMITTED_BYTES = 65_536;

/** Limits shared by all inbound streams. */
export interface StreamAdmissionLimits {
  /** Above this many open streams, unauthenticated ones are evicted. */
  readonly maxStreams: number;
  /** Total bytes of open requests (the larger of received and decompressed size), excluding exempt bytes. */
  readonly maxBytes: number;
}

/**
 * Admission control for inbound streams.
 *
 * A peer proves that it has a key with a fresh handshake, or else with its first frame. Near the stream
 * limit, the oldest stream without that proof is evicted. An outsider that holds streams open therefore evicts only its
 * own, and members can still connect.
 */
export class StreamAdmission<Stream> {
  readonly #limits: StreamAdmissionLimits;
  /** The bytes that each open stream adds to `#heldBytes`. */
  readonly #usage = new Map<Stream, number>();
  /** Streams without a valid frame so far, oldest first. */
  readonly #unproven = new Set<Stream>();
  /** Bytes that all requests together hold beyond the first {@link ADMITTED_BYTES} of each. */
  #heldBytes = 0;

  constructor(limits: StreamAdmissionLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#usage.size;
  }

  /** Registers a new stream. @returns the stream to evict, or null */
  enter(stream: Stream): Stream | null {
    this.#usage.set(stream, 0);
    this.#unproven.add(stream);
    if (this.#usage.size <= this.#limits.maxStreams) return null;
    const [oldest = stream] = this.#unproven;
    if (oldest === stream) return null;
    this.leave(oldest);
    return oldest;
  }

  /** Records that the stream sent a valid frame. */
  proved(stream: Stream): void {
    this.#unproven.delete(stream);
  }

  /**
   * Counts a stream's request against the shared byte limit, at the largest size reported for it so far. The first
   * {@link ADMITTED_BYTES} are always allowed. On the memberlist wire a stream is authenticated only once it is
   * complete, so a few large unfinished streams could otherwise block every join.
   *
   * @returns whether there is room for the request
   */
  hold(stream: Stream, sizeBytes: number): boolean {
    const growth = sizeBytes - ADMITTED_BYTES - (this.#usage.get(stream) ?? Infinity);
    if (growth > 0) {
      this.#usage.set(stream, sizeBytes - ADMITTED_BYTES);
      this.#heldBytes += growth;
    }
    return sizeBytes <= ADMITTED_BYTES || this.#heldBytes <= this.#limits.maxBytes;
  }

  /** Releases a stream that has closed, or is kept open under another limit. */
  leave(stream: Stream): void {
    this.#heldBytes -= this.#usage.get(stream) ?? 0;
    this.#usage.delete(stream);
    this.#unproven.delete(stream);
  }
}

/** Bytes per stream that are exempt from the shared limit: enough for a join with a few hundred members. */
export const ADMITTED_BYTES = 65_536;

/** Limits shared by all inbound streams. */
export interface StreamAdmissionLimits {
  /** Above this many open streams, unauthenticated ones are evicted. */
  readonly maxStreams: number;
  /** Total bytes of open requests (the larger of received and decompressed size), excluding exempt bytes. */
  readonly maxBytes: number;
}

interface Usage {
  readBytes: number;
  heldBytes: number;
}

/**
 * Admission control for inbound streams.
 *
 * A peer proves that it has a key with its first frame. Near the stream limit, the oldest stream without
 * that proof is evicted. An outsider that holds streams open therefore evicts only its own, and
 * members can still connect.
 */
export class StreamAdmission<Stream> {
  readonly #limits: StreamAdmissionLimits;
  readonly #usage = new Map<Stream, Usage>();
  /** Streams without a valid frame so far, oldest first. */
  readonly #unproven = new Set<Stream>();
  #heldBytes = 0;

  constructor(limits: StreamAdmissionLimits) {
    this.#limits = limits;
  }

  /** Bytes that all requests together hold beyond the first {@link ADMITTED_BYTES} of each. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Registers a new stream. @returns the stream to evict, or null */
  enter(stream: Stream): Stream | null {
    this.#usage.set(stream, { readBytes: 0, heldBytes: 0 });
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

  /** Adds to the stream's count of plaintext bytes. */
  read(stream: Stream, bytes: number): void {
    const usage = this.#usage.get(stream);
    if (usage === undefined) return;
    usage.readBytes += bytes;
    this.#raise(usage, usage.readBytes);
  }

  /**
   * Records the total bytes received on a stream. The first {@link ADMITTED_BYTES} are always allowed. On the
   * memberlist wire a stream is authenticated only once it is complete, so a few large unfinished
   * streams could otherwise block every join.
   *
   * @returns whether there is room for them
   */
  hold(stream: Stream, arrivedBytes: number): boolean {
    const usage = this.#usage.get(stream);
    if (usage !== undefined) this.#raise(usage, arrivedBytes);
    return arrivedBytes <= ADMITTED_BYTES || this.#heldBytes <= this.#limits.maxBytes;
  }

  /** Releases a closed stream. */
  leave(stream: Stream): void {
    this.#heldBytes -= this.#usage.get(stream)?.heldBytes ?? 0;
    this.#usage.delete(stream);
    this.#unproven.delete(stream);
  }

  #raise(usage: Usage, bytes: number): void {
    const heldBytes = bytes - ADMITTED_BYTES;
    if (heldBytes <= usage.heldBytes) return;
    this.#heldBytes += heldBytes - usage.heldBytes;
    usage.heldBytes = heldBytes;
  }
}

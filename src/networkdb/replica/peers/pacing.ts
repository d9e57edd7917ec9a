import type { Clock } from '../../../runtime/index.ts';
import { TokenBucket } from '../../../runtime/index.ts';

/*
 * Limits a node's total send rate for table events with a token bucket. Its tokens are bytes, and the balance is called
 * credit. The bucket holds up to 100 ms worth. Any positive credit allows a send, even one that overdraws it, so a
 * large message goes out at once and later sends wait until it is paid for. The packets to each destination are also
 * limited within a short window, so as not to overflow its socket buffer.
 */

/** Packets that one destination may get within {@link PACKET_WINDOW_MS}. */
export const PACKETS_PER_WINDOW = 32;

/** The length of the window in which packets to one destination are counted. */
export const PACKET_WINDOW_MS = 10;

/** Send budget of a node. */
export class TablePacing extends TokenBucket {
  /** The most credit that it holds. */
  readonly burstBytes: number;
  readonly #clock: Clock;
  readonly #packetsTo = new Map<string, number>();
  #windowStartedAt: number;

  /** @param bytesPerSecond - above 0 */
  constructor(clock: Clock, bytesPerSecond: number) {
    super(clock, { perSecond: bytesPerSecond });
    this.burstBytes = bytesPerSecond / 10;
    this.#clock = clock;
    this.#windowStartedAt = clock.now();
  }

  /**
   * Whether retransmissions may be sent now. They need a bucket that is half full, because the rest is reserved for new
   * events.
   */
  hasSpareCredit(): boolean {
    return this.hasCredit(0.5);
  }

  /** Whether every peer can take another packet in this window. */
  hasRoomFor(peers: readonly string[]): boolean {
    const now = this.#clock.now();
    if (now - this.#windowStartedAt >= PACKET_WINDOW_MS) {
      this.#packetsTo.clear();
      this.#windowStartedAt = now;
    }
    return peers.every((peer) => (this.#packetsTo.get(peer) ?? 0) < PACKETS_PER_WINDOW);
  }

  /** Counts a packet sent to a peer. */
  notePacket(peer: string): void {
    this.#packetsTo.set(peer, (this.#packetsTo.get(peer) ?? 0) + 1);
  }
}

import type { Clock } from '../../../runtime/index.ts';
import { TokenBucket } from '../../../runtime/index.ts';

/*
 * Limits a node's total send rate for table events. Credit accumulates up to 100 ms worth. Any positive
 * credit allows a send, which may overdraw it, so a large stream goes out and is paid for afterwards.
 * Packets per destination are also limited within a short window, so as not to overflow its socket buffer.
 *
 * A Go node also queues at most 1,024 packet messages and drops the rest. It drains that queue slowly
 * under load, because it compares each relayed event with every pending one. So it gets bursts of at most
 * an eighth of the queue, and that many packets per second. A large backlog goes by stream.
 */

/** Packets that one destination may get within {@link PACKET_WINDOW_MS}. */
export const PACKETS_PER_WINDOW = 32;

/** Milliseconds of that window. */
export const PACKET_WINDOW_MS = 10;

/** Burst size, and packets per second, for a Go node. */
export const GO_PACKETS = 128;

const GO_BURST_MS = 1_000;
const GO_PACKET_MS = GO_BURST_MS / GO_PACKETS;

/** Send budget of a node. */
export class TablePacing extends TokenBucket {
  readonly #clock: Clock;
  readonly #isGo: (peer: string) => boolean;
  readonly #packetsTo = new Map<string, number>();
  /** When each Go node's budget is full again, least recently used first. */
  readonly #goDueAt = new Map<string, number>();
  #windowStartedAt: number;

  /**
   * @param bytesPerSecond - above 0
   * @param isGo - whether a peer is a Go node
   */
  constructor(clock: Clock, bytesPerSecond: number, isGo: (peer: string) => boolean = () => false) {
    super(clock, { perSecond: bytesPerSecond });
    this.#clock = clock;
    this.#isGo = isGo;
    this.#windowStartedAt = clock.now();
  }

  /** Whether there is credit for retransmissions. Half is reserved for new events. */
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
    const goLimit = now + GO_BURST_MS - GO_PACKET_MS;
    return peers.every((peer) => {
      if ((this.#goDueAt.get(peer) ?? now) > goLimit) return false;
      return (this.#packetsTo.get(peer) ?? 0) < PACKETS_PER_WINDOW;
    });
  }

  /** Counts a packet sent to a peer. */
  notePacket(peer: string): void {
    this.#packetsTo.set(peer, (this.#packetsTo.get(peer) ?? 0) + 1);
    if (!this.#isGo(peer)) return;
    const now = this.#clock.now();
    const dueAt = Math.max(this.#goDueAt.get(peer) ?? 0, now) + GO_PACKET_MS;
    this.#goDueAt.delete(peer); // Move it to the end.
    this.#goDueAt.set(peer, dueAt);
    for (const [longestUnsent, itsDueAt] of this.#goDueAt) {
      if (itsDueAt > now) return;
      this.#goDueAt.delete(longestUnsent);
    }
  }
}

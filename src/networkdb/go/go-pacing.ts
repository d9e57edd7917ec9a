import type { Uses } from '../replica/context.ts';
import { isGo } from '../replica/peers/kinds.ts';

/*
 * A Go node queues at most 1,024 packet messages and drops the rest. It drains that queue slowly under load, because it
 * compares each relayed event with every pending one. So we send it at most 128 packets (an eighth of its queue) in a
 * burst, and on average at most 128 per second.
 */

type Context = Uses<'clock' | 'nodes'>;

/** Burst size, and packets per second, for a Go node. */
export const GO_PACKETS = 128;

const BURST_MS = 1_000;
const PACKET_MS = BURST_MS / GO_PACKETS;

/** The packet budgets of Go nodes. */
export class GoPacing {
  readonly #state: Context;
  /** By Go node: the clock time at which its budget is full again. The least recently used comes first. */
  readonly #dueAt = new Map<string, number>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** Whether every peer can take another packet now. */
  hasRoomFor(peers: readonly string[]): boolean {
    if (this.#dueAt.size === 0) return true;
    const limit = this.#state.clock.now() + BURST_MS - PACKET_MS;
    return peers.every((peer) => (this.#dueAt.get(peer) ?? limit) <= limit);
  }

  /** Charges a sent packet to the peer's budget. It does nothing unless the peer is a Go node. */
  notePacket(peer: string): void {
    if (!isGo(this.#state, peer)) return;
    const now = this.#state.clock.now();
    const dueAt = Math.max(this.#dueAt.get(peer) ?? 0, now) + PACKET_MS;
    this.#dueAt.delete(peer); // Move it to the end.
    this.#dueAt.set(peer, dueAt);
    for (const [longestUnsent, itsDueAt] of this.#dueAt) {
      if (itsDueAt > now) return;
      this.#dueAt.delete(longestUnsent);
    }
  }
}

import type { Timer } from '../../runtime/index.ts';
import type { Fabric } from './fabric.ts';

/*
 * How one direction of a stream recovers from lost packets, after Linux's TCP (RFC 6298 and RFC 8985).
 *
 * - If any packet gets through, its acknowledgement shows the sender what is missing. The sender resends all of that one
 *   round trip later.
 * - If none does, the sender waits for its retransmission timeout, and resends a single packet. The timeout doubles
 *   until a packet gets through, and new data waits meanwhile.
 *
 * So a busy stream hardly notices a loss, while a lone request waits 200 ms or more. Acknowledgements are never lost,
 * and there is no congestion window, so a large transfer over a long and lossy path is faster than in reality.
 */

/** The payload of a TCP packet on Ethernet. */
const PACKET_BYTES = 1_448;
/** Linux adds at least this to the round trip. */
const MIN_TIMEOUT_MS = 200;
/** The first timeout of a handshake, when no round trip has been measured. */
const HANDSHAKE_TIMEOUT_MS = 1_000;
const MAX_TIMEOUT_MS = 120_000;

/** How long a side waits before it repeats its part of a handshake. @param timeouts - how often it has waited before */
export function handshakeTimeoutMs(timeouts: number): number {
  return Math.min(HANDSHAKE_TIMEOUT_MS * 2 ** timeouts, MAX_TIMEOUT_MS);
}

/** A segment of a stream on its way. It travels in one or more packets. */
export interface Transmission {
  readonly sentAt: number;
  readonly isHandshake: boolean;
  /** Each loss moves this later. */
  arrivesAt: number;
  /** The segment, and all behind it, are held up while this is above 0. */
  missingPackets: number;
}

/** Loses and resends the packets from one end of a stream to the other. */
export class Retransmitter {
  readonly #fabric: Fabric;
  readonly #from: string;
  readonly #to: string;
  readonly #onRecovered: () => void;
  #incomplete: Transmission[] = [];
  /** Timeouts since a packet last got through. */
  #timeouts = 0;
  #timer: Timer | null = null;
  #dueAt = Infinity;

  /** @param onRecovered - called after resending, when some segments may be complete */
  constructor(fabric: Fabric, path: { from: string; to: string }, onRecovered: () => void) {
    this.#fabric = fabric;
    this.#from = path.from;
    this.#to = path.to;
    this.#onRecovered = onRecovered;
  }

  /** Sends a segment for the first time, and sets its `missingPackets`. */
  send(transmission: Transmission, sizeBytes: number): void {
    const packets = Math.max(1, Math.ceil(sizeBytes / PACKET_BYTES));
    const isHeldBack = this.#timeouts > 0 || this.#incomplete[0]?.isHandshake === true;
    transmission.missingPackets = isHeldBack ? packets : this.#lostOf(packets);
    if (transmission.missingPackets > 0) this.#incomplete.push(transmission);
    this.#planResend(transmission.missingPackets < packets);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#incomplete = [];
  }

  #planResend(hasGotThrough: boolean): void {
    const [first] = this.#incomplete;
    if (first === undefined) return;
    const { clock } = this.#fabric;
    const roundTripMs = this.#fabric.roundTripMs(this.#from, this.#to);
    const timeoutMs = first.isHandshake
      ? handshakeTimeoutMs(this.#timeouts)
      : Math.min((MIN_TIMEOUT_MS + roundTripMs) * 2 ** this.#timeouts, MAX_TIMEOUT_MS);
    const waitMs = hasGotThrough ? roundTripMs : timeoutMs;
    if (clock.now() + waitMs >= this.#dueAt) return;
    this.#timer?.cancel();
    this.#dueAt = clock.now() + waitMs;
    this.#timer = clock.schedule(waitMs, () => this.#resend(!hasGotThrough));
    this.#fabric.holds(waitMs + 2 * roundTripMs);
  }

  #resend(isTimeout: boolean): void {
    this.#dueAt = Infinity;
    const now = this.#fabric.clock.now();
    let hasGotThrough = false;
    for (const transmission of isTimeout ? this.#incomplete.slice(0, 1) : this.#incomplete) {
      const packets = isTimeout ? 1 : transmission.missingPackets;
      const delivered = packets - this.#lostOf(packets);
      hasGotThrough ||= delivered > 0;
      transmission.missingPackets -= delivered;
      if (transmission.missingPackets === 0) transmission.arrivesAt += now - transmission.sentAt;
    }
    this.#incomplete = this.#incomplete.filter(({ missingPackets }) => missingPackets > 0);
    this.#timeouts = isTimeout && !hasGotThrough ? this.#timeouts + 1 : 0;
    this.#planResend(hasGotThrough);
    this.#onRecovered();
  }

  #lostOf(packets: number): number {
    return this.#fabric.lostStreamPackets(this.#from, this.#to, packets);
  }
}

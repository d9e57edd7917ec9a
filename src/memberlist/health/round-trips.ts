/*
 * Estimates how far away each host is, from the answers to probes and from TCP handshakes. A new process has only the
 * handshakes. A stall or a retransmission makes a single round trip look long, so the estimate is the shorter of the
 * last two.
 */

/** The most hosts to remember. Beyond this, the host that was measured longest ago is forgotten. */
const MAX_HOSTS = 256;

/** The recent round trips to other hosts. */
export class RoundTrips {
  /** The estimate for the host that was measured last. */
  lastMs = 0;
  readonly #byHost = new Map<string, { readonly latestMs: number; readonly estimateMs: number }>();

  note(host: string, latestMs: number): void {
    const estimateMs = Math.min(latestMs, this.#byHost.get(host)?.latestMs ?? Infinity);
    this.lastMs = estimateMs;
    this.#byHost.delete(host);
    this.#byHost.set(host, { latestMs, estimateMs });
    if (this.#byHost.size <= MAX_HOSTS) return;
    const [oldest = ''] = this.#byHost.keys();
    this.#byHost.delete(oldest);
  }

  /** Returns the estimated round trip to a host, or undefined if it was never measured or has been forgotten. */
  msTo(host: string): number | undefined {
    return this.#byHost.get(host)?.estimateMs;
  }
}

/** A flush that comes within this time of a write counts as following it. */
const FOLLOWS_MS = 1_000;

/**
 * A flush is predicted only after this many flushes in a row have followed their writes. A single one, such as at
 * startup, predicts nothing.
 */
const MIN_FLUSHES = 2;

interface History {
  /** When the oldest write since the latest flush was made. */
  unflushedSince: number | null;
  /** How many flushes in a row have followed their writes. */
  flushCount: number;
}

/**
 * Predicts from a network's recent flushes whether one will follow a write. A flush needs the write on the members'
 * links, so the router then sends no packets, which would only be a second copy.
 */
export class FlushPredictor {
  readonly #networks = new Map<string, History>();

  /** Notes a local write. @returns whether a flush will probably follow it */
  wrote(network: string, now: number): boolean {
    let history = this.#networks.get(network);
    if (history === undefined) {
      this.#networks.set(network, (history = { unflushedSince: now, flushCount: 0 }));
    }
    history.unflushedSince ??= now;
    return history.flushCount >= MIN_FLUSHES && now - history.unflushedSince < FOLLOWS_MS;
  }

  flushed(network: string, now: number): void {
    const history = this.#networks.get(network);
    if (history === undefined || history.unflushedSince === null) return;
    history.flushCount = now - history.unflushedSince < FOLLOWS_MS ? history.flushCount + 1 : 0;
    history.unflushedSince = null;
  }

  closeNetwork(network: string): void {
    this.#networks.delete(network);
  }
}

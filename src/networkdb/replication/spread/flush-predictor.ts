import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';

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
  readonly #histories: PerNetwork<History>;

  constructor({ networks }: Uses<'networks'>) {
    this.#histories = networks.untilReaped<History>(() => ({
      unflushedSince: null,
      flushCount: 0,
    }));
  }

  /** Notes a local write. @returns whether a flush will probably follow it */
  wrote(network: string, now: number): boolean {
    const history = this.#histories.of(network);
    history.unflushedSince ??= now;
    return history.flushCount >= MIN_FLUSHES && now - history.unflushedSince < FOLLOWS_MS;
  }

  flushed(network: string, now: number): void {
    const history = this.#histories.get(network);
    if (history === undefined || history.unflushedSince === null) return;
    history.flushCount = now - history.unflushedSince < FOLLOWS_MS ? history.flushCount + 1 : 0;
    history.unflushedSince = null;
  }
}

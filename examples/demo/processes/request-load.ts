import type { Answer, Tally } from './messages.ts';

const REQUEST_EVERY_MS = 50;

/** A steady load of requests, which does not wait for answers and repeats nothing. It counts what becomes of each. */
export class RequestLoad {
  /** The requests since the last {@link take}. */
  tally: Tally = emptyTally();
  /** The currency in each backend's latest answer. */
  readonly currencies: Record<string, string> = {};
  readonly #call: () => Promise<Response>;
  readonly #open = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;

  constructor(call: () => Promise<Response>) {
    this.#call = call;
    this.#timer = setInterval(() => {
      const request = this.#send(this.tally).finally(() => this.#open.delete(request));
      this.#open.add(request);
    }, REQUEST_EVERY_MS);
  }

  /** Waits for the requests that are open now. */
  async settle(): Promise<void> {
    await Promise.all(this.#open);
  }

  /** Begins a new tally, and returns the old one once all its requests have ended. */
  async take(): Promise<Tally> {
    const { tally } = this;
    this.tally = emptyTally();
    await this.settle();
    return tally;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #send(tally: Tally): Promise<void> {
    const since = performance.now();
    tally.sent += 1;
    try {
      const response = await this.#call();
      if (!response.ok) throw new Error(`status ${response.status}`);
      const { name, currency } = (await response.json()) as Answer;
      tally.answered[name] = (tally.answered[name] ?? 0) + 1;
      this.currencies[name] = currency;
    } catch (error) {
      tally.failed += 1;
      tally.firstError ??= String(error);
    }
    tally.slowestMs = Math.max(tally.slowestMs, Math.round(performance.now() - since));
  }
}

function emptyTally(): Tally {
  return { sent: 0, answered: {}, failed: 0, firstError: null, slowestMs: 0 };
}

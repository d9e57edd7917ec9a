import type { MemberlistOptions, RuntimeOptions } from '../../memberlist/index.ts';
import { QueryClient } from '../../memberlist/index.ts';
import type { Clock } from '../../runtime/index.ts';

/**
 * Runs attempts together, and returns the first result that is not null. The first attempt has a head start, so
 * that a healthy first seed is always the one that answers.
 */
export async function firstOf<T>(
  attempts: readonly (() => Promise<T | null>)[],
  clock: Clock,
): Promise<T | null> {
  const waiting = [...attempts];
  let running = 0;
  return new Promise((resolve, reject) => {
    const start = (count: number): void => {
      for (const attempt of waiting.splice(0, count)) {
        running += 1;
        attempt()
          .finally(() => headStart.cancel())
          .then(onResult, reject);
      }
      if (running > 0) return;
      headStart.cancel();
      resolve(null);
    };
    const onResult = (result: T | null): void => {
      running -= 1;
      if (result === null) start(Infinity);
      else resolve(result);
    };
    const headStart = clock.schedule(HEAD_START_MS, () => start(Infinity));
    start(1);
  });
}

/** The clients of attempts that run together. */
export class Clients {
  readonly #makeRuntime: () => RuntimeOptions;
  readonly #open = new Set<QueryClient>();
  #isOver = false;

  constructor(makeRuntime: () => RuntimeOptions) {
    this.#makeRuntime = makeRuntime;
  }

  /** Returns null once another attempt has won. @throws as `QueryClient.open` */
  async open(options: MemberlistOptions): Promise<QueryClient | null> {
    const client = await QueryClient.open({ ...options, runtime: this.#makeRuntime() });
    this.#open.add(client);
    if (!this.#isOver) return client;
    await this.close(client);
    return null;
  }

  async close(client: QueryClient): Promise<void> {
    if (this.#open.delete(client)) await client.close();
  }

  async closeAllBut(winner: QueryClient | undefined): Promise<void> {
    this.#isOver = true;
    const losers = [...this.#open].filter((client) => client !== winner);
    await Promise.all(losers.map((client) => this.close(client)));
  }
}

const HEAD_START_MS = 250;

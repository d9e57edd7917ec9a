import type { MemberlistOptions, RuntimeOptions } from '../../memberlist/index.ts';
import { QueryClient } from '../../cluster/index.ts';
import type { Clock, Timer } from '../../runtime/index.ts';

/**
 * Runs attempts together, and returns the first result that is not null. The first attempt has a head start, so
 * that a healthy first seed is always the one that answers. Then a few more start, and a few for each failure, because
 * a DNS name may list hundreds of members. After a second, all have started.
 */
export async function firstOf<T>(
  attempts: readonly (() => Promise<T | null>)[],
  clock: Clock,
): Promise<T | null> {
  const waiting = [...attempts];
  let running = 0;
  const timers: Timer[] = [];
  try {
    return await new Promise((resolve, reject) => {
      const start = (count: number): void => {
        for (const attempt of waiting.splice(0, count)) {
          running += 1;
          attempt().then(onResult, reject);
        }
        if (running === 0) resolve(null);
      };
      const onResult = (result: T | null): void => {
        running -= 1;
        if (result === null) start(FEW);
        else resolve(result);
      };
      timers.push(
        clock.schedule(HEAD_START_MS, () => start(FEW)),
        clock.schedule(ALL_STARTED_MS, () => start(Infinity)),
      );
      start(1);
    });
  } finally {
    waiting.length = 0;
    for (const timer of timers) timer.cancel();
  }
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
const ALL_STARTED_MS = 1_000;
const FEW = 8;

import { Keyv } from 'keyv';
import type { KeyvStorageAdapter } from 'keyv';

import type { Client } from './clients/client.ts';

/* What a request looks up. */

export const PROCESSES = 3;

/** One kind of lookup, in one process. */
export interface Work {
  /** Writes this process's share of the data. Each `round` writes other values. */
  write(round: number): Promise<unknown>;
  /** Whether this process sees what all have written in that round. */
  sees(round: number): Promise<boolean>;
  /** The lookup of the nth request. It gives nothing if it finds nothing. */
  read(n: number): unknown;
  /** The write that replaces one lookup in a hundred. */
  update?(n: number): Promise<unknown>;
}

const KEYS = 60;
const PAGE = 'x'.repeat(1_000);
const keysOf = (prefix: string): string[] =>
  Array.from({ length: KEYS }, (_, at) => `${prefix}-${at}`);
const shareOf = (keys: readonly string[], index: number): string[] =>
  keys.filter((_, at) => at % PROCESSES === index);

export type WorkName = keyof typeof WORKS;

/** Each takes the client, and the index of its process. */
export const WORKS = {
  setting(client: Client, index: number): Work {
    const keys = keysOf('setting');
    return {
      write: (port) =>
        Promise.all(
          shareOf(keys, index).map((key) => client.setSetting(key, { host: 'db.internal', port })),
        ),
      async sees(round) {
        const values = await Promise.all(keys.map(async (key) => client.getSetting(key)));
        return values.every((value) => value?.port === round);
      },
      read: (n) => client.getSetting(keys[n % KEYS]!),
    };
  },

  address(client: Client, index: number): Work {
    let registered: unknown;
    return {
      write: async () =>
        (registered ??= Promise.resolve(
          client.register({ host: '10.0.0.7', port: 8_080 + index }),
        )),
      async sees() {
        // Redis picks at random.
        const picks = await Promise.all(Array.from({ length: KEYS }, async () => client.pick()));
        return new Set(picks.flatMap((address) => address?.port ?? [])).size === PROCESSES;
      },
      read: () => client.pick(),
    };
  },

  cache({ store }: Client, index: number): Work {
    const keys = keysOf('page');
    const unused = { delete: () => false, clear: () => undefined, opts: {} };
    const adapter = 'delete' in store ? store : { ...store, ...unused };
    const cache = new Keyv<{ round: number; text: string }>({
      store: adapter as KeyvStorageAdapter,
      throwOnErrors: true,
    });
    const own = shareOf(keys, index);
    return {
      write: (round) => Promise.all(own.map((key) => cache.set(key, { round, text: PAGE }))),
      async sees(round) {
        const pages = await Promise.all(keys.map((key) => cache.get(key)));
        return pages.every((page) => page?.round === round);
      },
      read: (n) => cache.get(keys[n % KEYS]!),
      // A value that differs each time, as that of a real update does.
      update: (n) =>
        cache.set(own[Math.floor(n / 100) % own.length]!, {
          round: -performance.now(),
          text: PAGE,
        }),
    };
  },
};

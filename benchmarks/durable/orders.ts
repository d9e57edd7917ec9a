/** How a worker reaches its system. Ours is one of three members, of which the first writes. */
export type Target =
  | { readonly system: 'networkdb'; readonly file: string; readonly seed: number | null }
  | { readonly system: 'etcd' | 'Redis'; readonly packages: string; readonly port: number };

/** Write for some time, with a number of writes in flight. */
export interface Order {
  readonly inFlight: number;
  readonly durationMs: number;
}

/** The first message has the port of a member. Each answer to an order has the time of every write. */
export interface Told {
  readonly port: number;
  readonly latenciesMs: readonly number[];
  readonly tookMs: number;
}

/** The keys are overwritten in turn, so the files are rewritten as in a service that runs for long. */
export const KEYS = 10_000;
export const VALUE_BYTES = 100;

/** Makes a replica count hits. */
export interface Order {
  /** The date at which all replicas start. */
  readonly startAt: number;
  readonly durationMs: number;
  readonly hitsPerSecond: number;
  /** The keys, which the hits take in turn. */
  readonly keys: readonly string[];
  readonly limit: number;
}

/** A replica's port once it is ready, or what it measured. */
export type Told =
  | { readonly port: number }
  | {
      readonly hits: number;
      readonly passed: number;
      readonly cpuMicros: number;
      readonly waitMs: number;
    };

/** Makes a replica count hits. */
export interface Order {
  /** The date at which all replicas start. */
  readonly startAt: number;
  readonly hitsPerSecond: number;
  /** The key of each hit. Those of `before` lead up to the others without a pause, and are not measured. */
  readonly before: readonly string[];
  readonly keys: readonly string[];
}

export const LIMIT = 100;

/** A replica's port once it is ready, or what it measured. */
export type Told =
  | { readonly port: number }
  | { readonly passed: number; readonly cpuMicros: number; readonly waitMs: number };

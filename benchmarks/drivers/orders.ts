export type Work =
  | 'request'
  | 'event'
  | 'throttle'
  | 'graphql'
  | 'graphql-clients'
  | 'moleculer'
  | 'bentocache';

/** Tells a worker to start `count` operations at a steady rate, and to answer once it has timed `arrivals` of them. */
export interface Order {
  readonly count: number;
  readonly perSecond: number;
  readonly arrivals: number;
}

export interface Told {
  /** In microseconds. */
  readonly latencies: readonly number[];
  /** Since the process started. */
  readonly cpuMicros: number;
}

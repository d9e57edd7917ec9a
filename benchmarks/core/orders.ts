/*
 * What a process with members is told, and what it answers, each as a line of JSON. It takes one order at a time.
 * `host.ts` and `../go/host.go` follow them.
 */

/** Every member listens on this port of an address of its own. */
export const PORT = 7946;

/** The table of the steady writes. Each value begins with the time of its write, in so many digits. */
export const WRITTEN = { table: 'written', digits: 13 };

/** The network of the large table. */
export const LARGE_NETWORK = 'l0a1r2g3e4n5e6t7w8o9r0k1s';

/** One member. */
export interface Place {
  readonly name: string;
  readonly address: string;
}

export type Order =
  /** Starts members that stay for the whole run, and lets them join through the seed. */
  | { readonly do: 'add'; readonly places: readonly Place[]; readonly seed: string }
  /** Waits until each of those knows `count` members on the network. */
  | { readonly do: 'meet'; readonly count: number; readonly seed: string }
  /**
   * Lets each of those publish its instance. Ours then open links, whose keep-alives do not fit the cycle of `idle.ts`.
   * So they take turns for `spreadMs`, which makes that traffic even. Go's need not.
   */
  | { readonly do: 'publish'; readonly spreadMs: number }
  /** Starts one member as a service does, and publishes its instance. `running` has the addresses of all others. */
  | { readonly do: 'start'; readonly place: Place; readonly running: readonly string[] }
  /** Stops the members gracefully. */
  | { readonly do: 'stop' }
  /** Waits until each member lists exactly `count` instances. */
  | { readonly do: 'list'; readonly count: number }
  /** Lets the members write in turn, each to a key of its own. */
  | { readonly do: 'write'; readonly count: number; readonly perSecond: number }
  /** Waits until each member has the last writes, whose times add up to `sum`. */
  | { readonly do: 'hold'; readonly sum: number }
  /** Starts one member that is on no network. */
  | { readonly do: 'enter'; readonly place: Place; readonly seed: string }
  /** Lets that member start the large network, with `count` entries. */
  | { readonly do: 'fill'; readonly count: number }
  /** Lets that member join the large network, and waits until it has `count` entries. */
  | { readonly do: 'fetch'; readonly count: number }
  | { readonly do: 'report' };

/** The answer to every order. */
export interface Answer {
  /** The processor time of the process so far. */
  readonly cpuMs: number;
  /** How often an instance has left a member's list. */
  readonly removals: number;
  /** After `write`: the sum of the times of each member's last write. */
  readonly sum?: number;
  /** After `hold`: by the time of each write, how many milliseconds it took to the last member of this process. */
  readonly lags?: Readonly<Record<string, number>>;
}

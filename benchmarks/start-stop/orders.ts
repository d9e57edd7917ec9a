/*
 * What a process with members is told, and what it answers, each as a line of JSON. It takes one order at a time.
 * `host.ts` and `../go/host.go` follow them.
 */

/** Every member listens on this port of an address of its own. */
export const PORT = 7946;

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
  /** Lets each of those publish its instance. */
  | { readonly do: 'publish' }
  /** Starts one member as a service does, and publishes its instance. `running` has the addresses of all others. */
  | { readonly do: 'start'; readonly place: Place; readonly running: readonly string[] }
  /** Stops the members gracefully. */
  | { readonly do: 'stop' }
  /** Waits until each member lists exactly `count` instances. */
  | { readonly do: 'list'; readonly count: number }
  | { readonly do: 'report' };

/** The answer to every order. */
export interface Answer {
  /** The processor time of the process so far. */
  readonly cpuMs: number;
  /** How often an instance has left a member's list. */
  readonly removals: number;
}

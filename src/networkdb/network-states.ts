/*
 * Holds what the components of a node keep for each network. A component declares its state once, with one of two
 * lifetimes, and needs no cleanup of its own:
 *
 *                   join         leave             the reaper forgets the leave
 *   `untilLeave`     ├─────────────┤ starts empty again ─────┤
 *   `untilReaped`    ├───────────────────────────────────────┤
 *
 * A join before the reaper has come continues with both as they are. So `untilReaped` suits state that the members
 * still refer to after a quick rejoin, or that the last writes need on their way out.
 *
 * This node's own attachments drive the lifetimes (`replica/peers/attachments.ts`). Nothing is stored for a network
 * without one, so a late callback or an old handle cannot bring a network's state back.
 */

type Lifetime = 'untilLeave' | 'untilReaped';

/** One component's state on each network. */
export interface PerNetwork<State> {
  /** A network's state, if it has been created. */
  get(network: string): State | undefined;
  /** A network's state, which is created if needed. If this node has no attachment there, the result is not stored. */
  of(network: string): State;
  /** The networks whose state has been created. */
  entries(): Iterable<readonly [network: string, state: State]>;
}

/** Drops a component's state on a network. @returns the call that ends that state, if there was one */
type Drop = (network: string) => (() => void) | undefined;

/** The state of the networks that this node is on, or has left lately. */
export class NetworkStates {
  /**
   * Listeners that are called when the reaper has dropped a network. They are for a component that must keep a map of
   * its own, and says why. They must not throw.
   */
  readonly onReaped: Set<(network: string) => void> = new Set();
  readonly #networks = new Set<string>();
  readonly #drops: Record<Lifetime, Drop[]> = { untilLeave: [], untilReaped: [] };

  /**
   * Declares state that a leave drops.
   *
   * @param end - called with a state that has been dropped, for example to cancel its timer
   */
  untilLeave<State>(create: () => State, end?: (state: State) => void): PerNetwork<State> {
    return this.#declare('untilLeave', create, end);
  }

  /** Like `untilLeave`, but the state stays until the reaper forgets the leave. */
  untilReaped<State>(create: () => State, end?: (state: State) => void): PerNetwork<State> {
    return this.#declare('untilReaped', create, end);
  }

  /** Whether state is stored for a network: this node is on it, or the reaper has yet to forget its leave. */
  has(network: string): boolean {
    return this.#networks.has(network);
  }

  names(): Iterable<string> {
    return this.#networks.keys();
  }

  join(network: string): void {
    this.#networks.add(network);
  }

  leave(network: string): void {
    for (const end of this.#drops.untilLeave.map((drop) => drop(network))) end?.();
  }

  reap(network: string): void {
    if (!this.#networks.delete(network)) return;
    const drops = Object.values(this.#drops).flat();
    for (const end of drops.map((drop) => drop(network))) end?.();
    for (const listener of this.onReaped) listener(network);
  }

  #declare<State>(
    lifetime: Lifetime,
    create: () => State,
    end?: (state: State) => void,
  ): PerNetwork<State> {
    const networks = this.#networks;
    const states = new Map<string, State>();
    this.#drops[lifetime].push((network) => {
      const state = states.get(network) as State;
      return states.delete(network) ? () => end?.(state) : undefined;
    });
    const add = (network: string): State => {
      const state = create();
      if (networks.has(network)) states.set(network, state);
      return state;
    };
    return {
      get: (network) => states.get(network),
      of: (network) => states.get(network) ?? add(network),
      *entries() {
        for (const network of networks) {
          const state = states.get(network);
          if (state !== undefined) yield [network, state];
        }
      },
    };
  }
}

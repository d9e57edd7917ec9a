import type { PushPullNode } from '../../codec/index.ts';
import type { MemberContext } from '../member-context.ts';
import { usesRingRelay } from '../members/neighbours.ts';
import type { PathOf } from '../claims/claims.ts';

/** An exchange started by a node that has no peers yet. */
export interface FirstContact {
  /** Decides how each record in the reply is relayed. */
  pathsOf(nodes: readonly PushPullNode[]): PathOf;
  /** Ends the exchange. Safe to call more than once. */
  end(): void;
}

/**
 * Keeps a joining node from gossiping records that the cluster already has.
 *
 * A new node that joins through one seed learns only what the seed's neighbours already know, so
 * gossiping it would send every record to every member. But a node that joins through several seeds
 * may bridge separate clusters, and each cluster then needs the records that its seed did not send.
 *
 * Without this, starting 300 nodes sends 18 MB instead of 13 (`npm run sim -- speed`).
 *
 * Invariant: a record that one seed sent and another did not is gossiped.
 */
export class FirstContacts {
  readonly #context: MemberContext;
  readonly #spread: (name: string) => void;
  #open = 0;
  /** The names present in every reply so far; null before the first reply. */
  #known: Set<string> | null = null;

  /** @param spread - gossips our record of a member, if we have one */
  constructor(context: MemberContext, spread: (name: string) => void) {
    this.#context = context;
    this.#spread = spread;
  }

  /** Starts an exchange. Returns null if we already have peers, whose records go out with the request. */
  begin(): FirstContact | null {
    const { config, table } = this.#context;
    if (!usesRingRelay(config)) return null;
    if (table.size > 1) return null;
    this.#open += 1;
    let isOpen = true;
    return {
      pathsOf: (nodes) => this.#pathsOf(nodes),
      end: () => {
        if (!isOpen) return;
        isOpen = false;
        this.#open -= 1;
        if (this.#open === 0) this.#known = null;
      },
    };
  }

  #pathsOf(nodes: readonly PushPullNode[]): PathOf {
    const listed = new Set<string>();
    for (const { name } of nodes) listed.add(name);
    const known = this.#known;
    if (known === null) {
      this.#known = listed;
      return (name) => (listed.has(name) ? 'known' : 'exchange');
    }
    for (const name of known) {
      if (listed.has(name)) continue;
      known.delete(name);
      this.#spread(name);
    }
    return (name) => (known.has(name) ? 'known' : 'exchange');
  }
}

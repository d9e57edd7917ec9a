import type { PushPullNode } from '../../codec/index.ts';
import type { PathOf } from '../claims/broadcast-claim.ts';
import type { ClaimHandler } from '../claims/claims.ts';

/**
 * Keeps a joining node from gossiping records that the cluster already has.
 *
 * A new node that joins through one seed learns only what the seed's cluster already knows, so
 * gossiping it would send every record to every member. But a node that joins through several seeds
 * may bridge separate clusters, and each cluster then needs the records that its seed did not send.
 *
 * Invariant: a record that one seed sent and another did not is gossiped.
 */
export class InitialExchanges {
  /** The names present in every reply so far; null before the first reply. */
  #known: Set<string> | null = null;

  /** Decides how each record in a reply is relayed, and gossips the earlier records that the reply lacks. */
  pathsOf(nodes: readonly PushPullNode[], claims: ClaimHandler): PathOf {
    const listed = new Set(nodes.map(({ name }) => name));
    const known = (this.#known ??= listed);
    for (const name of known) {
      if (listed.has(name)) continue;
      known.delete(name);
      claims.spreadKnown(name);
    }
    return (name) => (known.has(name) ? 'known' : 'exchange');
  }
}

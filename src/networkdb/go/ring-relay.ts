import { randomBelow } from '../../runtime/index.ts';
import type { Uses } from '../replica/context.ts';

/*
 * Go members have no links, so beside one a backlog of writes is spread along a ring, in which the members are ordered
 * by name. Each member passes the writes that are new to it on to its successor and to one distant member. The ring
 * reaches everybody, and the distant members double the coverage with each hop.
 */

/** How many unreachable successors are skipped before relaying falls back to packets. */
const MAX_PASSED_OVER = 3;

/** Chooses the members to which this node passes such writes on. */
export class RingRelay {
  readonly #state: Uses<'random'>;
  /**
   * The distant member is drawn at random once for each list of peers, and then kept, so that relaying needs only two
   * links.
   */
  readonly #distant = new WeakMap<readonly string[], string>();

  constructor(state: Uses<'random'>) {
    this.#state = state;
  }

  /**
   * Returns the successor and, if possible, one distant member.
   *
   * @param peers - the other members in ring order, starting with this node's successor
   * @returns an empty list if no successor can be reached
   */
  choose(peers: readonly string[], isAvoided: (member: string) => boolean): readonly string[] {
    const successor = peers.slice(0, 1 + MAX_PASSED_OVER).find((name) => !isAvoided(name));
    if (successor === undefined) return [];
    if (peers.length === 1) return [successor];
    const distant =
      this.#distant.get(peers) ??
      peers[1 + randomBelow(this.#state.random, peers.length - 1)] ??
      successor;
    this.#distant.set(peers, distant);
    return distant === successor || isAvoided(distant) ? [successor] : [successor, distant];
  }
}

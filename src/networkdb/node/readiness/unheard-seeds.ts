import type { BootstrapBlocker } from '../../../memberlist/index.ts';
import type { Uses } from '../../replica/context.ts';
import { RETRY_MS } from './seed-wait.ts';

/*
 * A member that is ready on another network may have given up on its seeds, because its tables file had a copy. So it
 * speaks only for the hosts on which it has known members, and never for a failed lookup. This node cannot tell whether
 * a peer has given up, but it does know that of itself.
 */

type Context = Uses<'life' | 'membership' | 'nodes' | 'replica'>;

/** The seeds for which readiness on another network is no answer. */
export class UnheardSeeds {
  readonly #state: Context;
  #hasGivenUp = false;
  #isReviewDue = false;

  constructor(state: Context) {
    this.#state = state;
  }

  /** Those that a ready peer leaves open. A policy that refuses this node may have cut it off from a holder too. */
  besidePeer(network?: string): BootstrapBlocker[] {
    const { membership, nodes, replica } = this.#state;
    const members = nodes.names('active').flatMap((it) => nodes.get(it)?.address ?? []);
    const failed = new Set(replica.failureReports.addresses().map((it) => it.host));
    const known = new Set([...members.map((it) => it.host), ...failed]);
    const holders = network === undefined ? [] : replica.failureReports.holders(network);
    for (const { address } of holders) known.delete(address.host);
    const mayHold = ({ host, isLookup, isPartial, mayBeTwin }: BootstrapBlocker): boolean =>
      host === undefined
        ? isLookup === true
        : mayBeTwin !== true && (!known.has(host) || (isPartial === true && !failed.has(host)));
    return membership.readiness.bootstrapBlockers().filter(mayHold);
  }

  /** Those that this node's own readiness leaves open. A wait that is bounded without a file has been served once. */
  own(): BootstrapBlocker[] {
    const open = this.#hasGivenUp ? this.besidePeer().filter(({ kind }) => kind === 'silent') : [];
    this.#hasGivenUp = open.length > 0;
    return open;
  }

  /** Call when this node has become ready although its seeds have not all answered. */
  gaveUp(): void {
    this.#hasGivenUp = true;
    this.own();
  }

  /** Call when the seeds may have answered. Once they all have, a later fault delays no join. */
  reviewSoon(): void {
    if (!this.#hasGivenUp || this.#isReviewDue) return;
    this.#isReviewDue = true;
    this.#state.life.after(RETRY_MS, () => {
      this.#isReviewDue = false;
      this.own();
    });
  }
}

import { knowsKeyspace } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isLasting, keyspacesFor } from '../../store/keyspaces.ts';
import type { Router } from '../spread/router.ts';
import { othersOn } from '../sync/peers.ts';
import type { SearchContext } from './heir-search.ts';
import { HeirSearch, takesOffers } from './heir-search.ts';

/*
 * A node that leaves a network must not take its lasting entries (`lifetime: 'network'`) with it unnoticed. Its list of
 * members proves nothing, because they may be leaving too, or lack its last writes. So it asks them
 * (`heir-search.ts`), and warns if neither a member nor a tables file keeps the entries. Only a ready member whose
 * release cannot be asked is taken on trust.
 */

type Context = SearchContext & Uses<'warn'>;

/** Passes on the lasting entries of the networks that this node leaves, or warns. */
export class LastHolder {
  readonly #state: Context;
  readonly #router: Router;
  readonly #searches = new Set<HeirSearch>();

  constructor(state: Context, router: Router) {
    this.#state = state;
    this.#router = router;
  }

  /** The searches that a stop must wait for, because no other member is known to have all their entries. */
  get urgentSearches(): HeirSearch[] {
    return [...this.#searches].filter((search) => !search.hasLikelyHeir);
  }

  /**
   * Call this before this node drops or hides the lasting entries of a network.
   *
   * @param isSaved - whether its tables file keeps them. It then only delivers them, and does not warn
   */
  leave(network: string, isSaved: boolean): void {
    const state = this.#state;
    const { attachments, store } = state;
    const { outboxes } = this.#router;
    const keyspaces = keyspacesFor(network, 'network');
    if (store.sizeOf(keyspaces) === 0) return;
    const others = othersOn(state, network);
    const ready = others.filter((name) => attachments.isReady(network, name));
    const trusted = ready.filter((name) => !takesOffers(state, outboxes, name));
    const atRisk = keyspaces
      .filter((keyspace) => !isSaved && !trusted.some((it) => knowsKeyspace(state, it, keyspace)))
      .flatMap((keyspace) => store.groupsOf(keyspace))
      .reduce((sum, group) => sum + group.entries.size - group.tombstoneCount, 0);
    if (!others.some((name) => takesOffers(state, outboxes, name)))
      return this.#report(network, atRisk);
    const informed = new Set(ready.filter((name) => this.#hasConfirmedWrites(network, name)));
    if (atRisk === 0 && informed.size > 0) return;
    const search = new HeirSearch(state, outboxes, network, informed);
    this.#searches.add(search);
    void search.ended.then((isHeld) => {
      this.#searches.delete(search);
      if (!isHeld) this.#report(network, atRisk);
    });
  }

  /**
   * Call this when a member says in its leave that its tables file keeps the lasting entries.
   *
   * @param of - the network that it has left, and the checksum of the entries. Null if it has left the cluster
   */
  copyKept(member: string, of: { network: string; checksum: Uint8Array } | null): void {
    for (const search of this.#searches)
      if (of === null || of.network === search.network)
        search.copyKept(member, of?.checksum ?? null);
  }

  /** Call this when a network's members have changed. */
  changed(network: string): void {
    for (const search of this.#searches) if (search.network === network) search.membersChanged();
  }

  /** Ends all searches with what is known so far. */
  giveUp(): void {
    for (const search of this.#searches) search.giveUp();
  }

  #report(network: string, entries: number): void {
    if (entries === 0) return;
    const { options, warn } = this.#state;
    const others = othersOn(this.#state, network);
    if (others.length > 0) warn.lastingEntriesUnconfirmed(network, entries, others);
    else warn.lastingEntriesLost(network, entries, options.file !== null);
  }

  /** Whether this node has no lasting writes on a network, or a member has confirmed them all, as in a flush. */
  #hasConfirmedWrites(network: string, member: string): boolean {
    const { localName, store } = this.#state;
    const upTo = this.#router.numbers.latest(network);
    const hasWritten = keyspacesFor(network, 'network').some(
      (keyspace) => store.findGroup(keyspace, localName) !== undefined,
    );
    if (upTo === 0 || !hasWritten) return true;
    const outbox = this.#router.outboxes.find(network, member);
    if (outbox === undefined) return false;
    const { lanes, progress } = outbox;
    return (
      !progress.isGap(progress.lastGap(upTo)) &&
      (progress.reconciliations.get('')?.waiting ?? null) === null &&
      ![...lanes.values()].some((lane) => isLasting(lane.kind.keyspace) && lane.needsBarrier)
    );
  }
}

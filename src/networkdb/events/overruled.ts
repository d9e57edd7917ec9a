import type { TableEvent } from '../../codec/index.ts';
import { placeKey, tupleKey } from '../gossip/broadcasts.ts';
import type { EntryAddress, EntryVersion, StoredEntry } from '../store/entries/entry.ts';
import { compareVersions } from '../store/entries/entry.ts';
import type { OwnerNotices } from '../go/owner-notices.ts';
import { MAX_RESIDUAL_MS } from '../config/config.ts';
import type { Reassertions } from '../go/reassertions.ts';
import { eventOf } from '../sync/sync-content.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Handles a live write that loses to a failed owner's hidden entry. Members that knew the failed owner
 * keep its entry and ignore older writes. A new member that never knew it cannot store that entry, and
 * may write the same key at a low Lamport time. No other member would see that write until the hidden
 * entry expires. Peers cannot just accept it, because a long-replaced write looks the same. Only the
 * writer can fix this, by rewriting:
 *
 *   a member that ignores the write   sends the hidden entry to the writer
 *   the writer                        accepts the entry if it knows the owner, and otherwise rewrites
 *                                     once the owner counts as gone
 *   a third member with the write     stores the hidden entry instead, until it expires or its owner
 *                                     joins; the writer either accepts it too or wins with the rewrite
 *
 * An owner counts as gone if it is still unknown after the time that gossip and a periodic push/pull
 * need, and the sender considers it failed (only then does a live entry carry a TTL). An owner that is
 * merely not known yet wins as the later writer. If two nodes reject each other but share a peer,
 * neither rewrites.
 */

/** An owner that stays unknown for this long counts as gone. */
const UNHEARD_MS = 30_000;

/** No membership packet can carry a longer name. Bounds the memory used per pending key. */
const MAX_OWNER_LENGTH = 1_400;

/** Collaborators of {@link Overruled}. */
export interface OverruledParts {
  readonly state: TableState;
  readonly rewrites: Reassertions;
  readonly notices: OwnerNotices;
}

/** A received write and its address. */
export type ToldWrite = EntryAddress & EntryVersion & Pick<TableEvent, 'residualReapSeconds'>;

/** Reconciles members that knew a failed owner with members that did not. */
export class Overruled {
  readonly #parts: OverruledParts;

  constructor(parts: OverruledParts) {
    this.#parts = parts;
  }

  /** Handles a peer's write that lost to the stored entry. */
  passedOver(told: ToldWrite, held: StoredEntry): void {
    if (told.isDeleted || held.group.state !== 'hidden' || held.owner === told.owner) return;
    const { state, notices } = this.#parts;
    const id = tupleKey(placeKey(told), tupleKey(told.owner, held.owner));
    notices.send(told.owner, id, () => eventOf(state, held));
  }

  /** Handles a write whose owner is not known to be on the network. */
  told(told: ToldWrite): void {
    const { network, table, key, owner, time, isDeleted, residualReapSeconds } = told;
    // The sender considers the owner alive. If we never learn of the owner, it may not know us either,
    // and each rewrite would trigger another.
    if (!isDeleted && residualReapSeconds <= 0) return;
    if (owner.length > MAX_OWNER_LENGTH) return;
    const { state, rewrites } = this.#parts;
    const mine = state.store.get(network, table, key);
    if (mine === undefined) return;
    if (mine.owner !== state.localName) {
      this.#agree(told, mine);
      return;
    }
    // The value never breaks a tie between different owners.
    const version: EntryVersion = { owner, time, isDeleted, value: '' };
    const isOverruled = (held: StoredEntry): boolean =>
      held.owner === state.localName &&
      !held.isDeleted &&
      compareVersions(version, held) > 0 &&
      !state.nodes.isActive(owner);
    if (!isOverruled(mine)) return;
    rewrites.plan({
      address: mine,
      mine,
      delayMs: UNHEARD_MS,
      isNeeded: (held) => isOverruled(held) && state.attachments.peer(owner, network) === undefined,
    });
  }

  /**
   * Replaces a third member's entry with the hidden one, as the members that knew the failed owner did.
   * Skips entries from Go nodes, which would never rewrite.
   */
  #agree(told: ToldWrite, held: StoredEntry): void {
    const { state } = this.#parts;
    const { time, owner, isDeleted, residualReapSeconds } = told;
    const node = state.nodes.get(owner)?.state ?? 'failed';
    if (held.isDeleted || node !== 'failed' || state.nodes.isForeign(held.owner)) return;
    const version: EntryVersion = { time, owner, isDeleted, value: told.value };
    if (compareVersions(version, held) <= 0) return;
    const residualMs = Math.min(residualReapSeconds * 1000, MAX_RESIDUAL_MS);
    if (residualMs <= state.options.reapPeriodMs) return;
    state.write(told, version, state.countdown.after(residualMs), 'remote', held);
  }
}

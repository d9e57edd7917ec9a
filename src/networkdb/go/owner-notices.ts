import { encodeTableEventMessage } from '../../codec/index.ts';
import type { Clock } from '../../runtime/index.ts';
import type { Membership } from '../config/ports.ts';
import type { TableGossip } from '../gossip/gossip.ts';
import { TokenBucket } from '../../runtime/index.ts';
import { placeKey, tupleKey } from '../store/names.ts';
import { FEATURE } from '../store/capabilities.ts';
import type { StoredEntry } from '../store/entries/entry.ts';
import { eventOf } from '../sync/sync-content.ts';
import { Cooldown } from './cooldown.ts';
import type { TablePacing } from '../gossip/table-pacing.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Forwards a write to the owner that must react to it. Only an owner may rewrite its entry, and it may
 * not have seen the conflicting write, because members relay only winners. One bulk sync can affect
 * thousands of keys. Each write too large for a packet takes a stream and uses the shared send budget.
 */

const NOTICE_RATE = { perSecond: 100, burst: 1_000 };

/** Collaborators of {@link OwnerNotices}. */
export interface OwnerNoticesParts {
  readonly clock: Clock;
  readonly state: TableState;
  readonly membership: Membership;
  readonly gossip: TableGossip;
  readonly pacer: TablePacing;
}

/** Forwards writes to their affected owners, each at most once in 30 s. */
export class OwnerNotices {
  readonly #parts: OwnerNoticesParts;
  readonly #limit: TokenBucket;
  readonly #sent = new Cooldown();

  constructor(parts: OwnerNoticesParts) {
    this.#parts = parts;
    this.#limit = new TokenBucket(parts.clock, NOTICE_RATE);
  }

  /**
   * Sends a hidden entry to the owner of a live write that lost to it (see `unknown-owners.ts`). Only members
   * of the first release need this. The others get the entry when they compare tables.
   */
  writeLost(owner: string, winner: StoredEntry): void {
    const { state } = this.#parts;
    if (winner.group.state !== 'hidden' || winner.owner === owner) return;
    if (state.nodes.announces(owner, FEATURE.comparison)) return;
    const id = tupleKey(placeKey(winner), tupleKey(owner, winner.owner));
    this.send(owner, id, () => encodeTableEventMessage(eventOf(state, winner)));
  }

  /**
   * Sends a write to an owner, unless it is inactive or a Go node.
   *
   * @param id - identifies the notice for the cooldown
   */
  send(owner: string, id: string, encode: () => Uint8Array): void {
    const { clock, membership, pacer, gossip, state } = this.#parts;
    if (!state.nodes.isActive(owner) || state.nodes.isForeign(owner)) return;
    const now = clock.now();
    if (now < this.#sent.freeAt(id)) return;
    if (!this.#sent.hasRoom(now) || !this.#limit.tryTake()) {
      state.counters.add('tables.rewrites.skipped');
      return;
    }
    const message = encode();
    if (message.length <= gossip.eventRoomBytes) membership.sender.sendToMembers([owner], message);
    else if (pacer.hasCredit()) {
      pacer.spend(message.length);
      membership.sendStream(owner, message, () => undefined);
    } else {
      state.counters.add('tables.rewrites.skipped');
      return;
    }
    this.#sent.add(id, now);
    state.counters.add('tables.rewrites.forwarded');
  }
}

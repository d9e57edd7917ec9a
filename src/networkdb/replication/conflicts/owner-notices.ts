import { TokenBucket } from '../../../runtime/index.ts';
import { neverRewrites } from '../../go/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Router } from '../spread/router.ts';
import { Cooldown } from './cooldown.ts';

/*
 * Forwards a write to the owner that must react to it. Only an owner may rewrite its entry, and it may not have seen
 * the conflicting write, because members relay only winners. The notices are rate-limited, because one bulk sync can
 * affect thousands of keys. Each write too large for a packet takes a stream and uses the shared send budget.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'countdown'
  | 'counters'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'options'
  | 'pacer'
  | 'store'
  | 'tableClock'
>;

const NOTICE_RATE = { perSecond: 100, burst: 1_000 };

/** Forwards writes to their affected owners, each at most once in 30 s. */
export class OwnerNotices {
  readonly #state: Context;
  readonly #router: Router;
  readonly #limit: TokenBucket;
  readonly #sent = new Cooldown();

  constructor(state: Context, router: Router) {
    this.#state = state;
    this.#router = router;
    this.#limit = new TokenBucket(state.clock, NOTICE_RATE);
  }

  /**
   * Sends a write to an owner, unless it is inactive or would not react.
   *
   * @param id - identifies the notice for the cooldown
   */
  send(owner: string, id: string, encode: () => Uint8Array): void {
    const state = this.#state;
    if (!state.nodes.isActive(owner) || neverRewrites(state, owner)) return;
    const now = state.clock.now();
    if (now < this.#sent.freeAt(id)) return;
    const skip = (): void => state.counters.add('tables.rewrites.skipped');
    if (!this.#sent.hasRoom(now) || !this.#limit.tryTake()) return skip();
    const message = encode();
    if (message.length <= this.#router.gossip.eventRoomBytes)
      state.membership.sender.sendToMembers([owner], message);
    else if (state.pacer.hasCredit()) {
      state.pacer.spend(message.length);
      state.membership.sendStream(owner, message, () => undefined);
    } else return skip();
    this.#sent.add(id, now);
    state.counters.add('tables.rewrites.forwarded');
  }
}

import { encodeKeepRequest, WRITES_KIND } from '../../../codec/index.ts';
import { sample } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { isSuspectedHere } from '../../replica/peers/membership.ts';
import type { Replication } from '../../replication/index.ts';
import { bystandersOf } from '../hand-over/bystanders.ts';
import { liveSizeOf } from '../lasting.ts';

/*
 * A joiner may not reach the keepers of an idle network, although the other members do. It then asks one of those to
 * become a keeper, and gets the tables from there. That keeper goes again once it is not needed (`keepers/surplus.ts`).
 */

type Context = Uses<
  'attachments' | 'clock' | 'localName' | 'membership' | 'nodes' | 'random' | 'replica' | 'store'
>;

type Parts = Pick<Replication, 'router'> & { readonly state: Context };

const PING_MS = 1_500;
/** A ping's result holds this long. A go-between gets as long to fetch the tables, before another is asked. */
const ROUND_MS = 10_000;

/** Finds this node's joins a way round a broken path. */
export class GoBetweens {
  readonly #parts: Parts;
  readonly #askedAt = new WeakMap<OwnAttachment, number>();
  /** By the record of a keeper. One ping serves all networks. */
  readonly #pings = new WeakMap<object, { readonly at: number; hasFailed: boolean }>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Call this each second in which a join waits for the tables of some ready holders. */
  review(own: OwnAttachment, sources: readonly string[]): void {
    const { network } = own;
    const { router, state } = this.#parts;
    const { attachments, clock, membership, random } = state;
    // No keeper could pass on a member's owned entries.
    const isKeeper = (it: string): boolean => attachments.peer(it, network)?.keeps !== undefined;
    if (sources.length === 0 || !sources.every(isKeeper)) return;
    if (sources.filter((it) => this.#isOutOfReach(it)).length < sources.length) return;
    if (clock.now() - (this.#askedAt.get(own) ?? -Infinity) < ROUND_MS) return;
    this.#askedAt.set(own, clock.now());
    const able = bystandersOf(state, network).filter(
      (it) =>
        isCurrent(state, it) &&
        !attachments.isHolder(network, it) &&
        !isSuspectedHere(membership, it),
    );
    const body = encodeKeepRequest({ isLast: false, ...liveSizeOf(state, network) });
    for (const member of sample(random, able, 1))
      router.outboxes.of(network, member).ask('', WRITES_KIND.keep, body, () => undefined);
  }

  /** A suspect may be out of everybody's reach. */
  #isOutOfReach(keeper: string): boolean {
    const { clock, membership, nodes } = this.#parts.state;
    const record = nodes.get(keeper);
    if (record === undefined) return false;
    const last = this.#pings.get(record);
    if (last !== undefined && clock.now() - last.at < ROUND_MS)
      return last.hasFailed && !isSuspectedHere(membership, keeper);
    const ping = { at: clock.now(), hasFailed: false };
    this.#pings.set(record, ping);
    const options = { timeoutMs: PING_MS, byStream: true };
    membership.pings.answers(record, options, (hasAnswered) => (ping.hasFailed = !hasAnswered));
    return false;
  }
}

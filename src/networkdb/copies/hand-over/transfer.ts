import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import { stallTimeoutMs } from '../../replica/peers/stall-timeout.ts';
import type { BulkSync, Outbox, Router } from '../../replication/index.ts';

interface Parts {
  readonly state: Uses<'attachments' | 'clock' | 'life' | 'localName' | 'membership' | 'nodes'>;
  readonly bulkSync: Pick<BulkSync, 'chunkSentAt' | 'isMoving'>;
  readonly router: Pick<Router, 'outboxes' | 'streams'>;
}

/** A fast uplink has fed all members by then. */
const CHECK_MS = 1_000;
/** Less than this is not worth a choice of heir. */
const BACKLOG_BYTES = 16_384;

/** Follows the lasting entries of one network out of a node that is leaving its cluster. */
export class Transfer {
  readonly network: string;
  readonly #parts: Parts;
  readonly #startedAt: number;
  /** Includes the members that have gone since the start. */
  readonly #members = new Set<string>();
  #movedAt = -Infinity;
  /** Until when a member was awaited. One that returns gets time to begin again. */
  #awaitedAt = -Infinity;
  #wasStreaming = false;
  #heir: Outbox | undefined;
  #timer: Timer;

  constructor(parts: Parts, network: string) {
    this.#parts = parts;
    this.network = network;
    this.#startedAt = parts.state.clock.now();
    this.#timer = parts.state.life.after(CHECK_MS, () => this.#chooseHeir());
  }

  /**
   * Whether a member has failed while entries were moving. Its probes may only have waited behind them, and it then
   * returns once the uplink's queue is empty.
   */
  get awaitsMember(): boolean {
    const { nodes } = this.#parts.state;
    return this.#movedAt >= this.#startedAt && [...this.#members].some((it) => nodes.isFailed(it));
  }

  /** Whether a sync or a repair is carrying entries to a member. */
  get isStreaming(): boolean {
    return [...this.#members].some((it) => this.#parts.bulkSync.isMoving(it, this.#startedAt));
  }

  /** The time at which the transfer counts as stuck, unless it gets further. -Infinity if no entries have moved. */
  stallsAt(): number {
    const { bulkSync, router, state } = this.#parts;
    const [network, since] = [this.network, this.#startedAt];
    for (const member of otherHolders(state, network))
      if (isCurrent(state, member)) this.#members.add(member);
    const [now, { isStreaming }] = [state.clock.now(), this];
    // A chunk shows its progress only when it has arrived.
    const streamedAt =
      isStreaming || this.#wasStreaming ? Math.max(since, bulkSync.chunkSentAt) : -Infinity;
    this.#wasStreaming = isStreaming;
    this.#movedAt = Math.max(this.#movedAt, streamedAt, router.outboxes.movedAt(network, since));
    // On a slow uplink, entries can wait behind others for as long as a link tolerates silence. If a link has ended
    // meanwhile, its bytes must leave the queue before the next one can begin.
    const stallMs = stallTimeoutMs(state);
    const stallsAt = this.#movedAt + (this.#movedAt >= since ? 2 : 1) * stallMs;
    if (this.awaitsMember) this.#awaitedAt = Math.min(now, stallsAt);
    const returnEndsAt = this.awaitsMember ? -Infinity : this.#awaitedAt + stallMs;
    return Math.max(stallsAt, returnEndsAt, isStreaming ? now + CHECK_MS : -Infinity);
  }

  stop(): void {
    this.#timer.cancel();
  }

  /**
   * Gives the uplink to one member, from which the others then fetch: the one that is taking entries, and has the fewest
   * left. If it stops taking them, all are asked again before the transfer counts as stuck.
   */
  #chooseHeir(): void {
    const { router, state } = this.#parts;
    const { links } = router.outboxes;
    const all = otherHolders(state, this.network).map((it) => router.outboxes.of(this.network, it));
    const since = Math.max(this.#startedAt, state.clock.now() - stallTimeoutMs(state) / 2);
    const taking = all.filter((it) => !it.isLeaving && it.movedAt(this.#startedAt) > since);
    if (this.#heir === undefined || !taking.includes(this.#heir)) {
      const fed = taking.filter((it) => it.backlogBytes > BACKLOG_BYTES);
      [this.#heir] = fed.sort((a, b) => a.backlogBytes - b.backlogBytes);
    }
    for (const outbox of all) {
      outbox.passOver(this.#heir !== undefined && outbox !== this.#heir);
      // Writes that took streams while a link was down would be second copies.
      const { isPassedOver, member } = outbox;
      if (links.isOpen(member) || (isPassedOver && links.supports(member)))
        router.streams.memberGone(member);
    }
    this.#timer = state.life.after(CHECK_MS, () => this.#chooseHeir());
  }
}

import type { WriteAck } from '../../../codec/index.ts';
import { isSuspectedHere } from '../../replica/peers/membership.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import type { Router } from '../../replication/index.ts';
import { sayComplete } from './completion.ts';
import type { DepartureContext } from './departure.ts';
import { Departure } from './departure.ts';
import type { Reply } from './final-copy.ts';
import { FinalCopy } from './final-copy.ts';

/*
 * A node that forgets a network keeps nothing for later members. But those that it
 * leaves behind may lack its last writes, so it offers them a snapshot. The offer ends once none of them has taken
 * anything for as long as a sync may take.
 *
 * The offer is to the joins that were running when this node left. A member that has left and joined again since gets
 * nothing, because it may have wiped the network together with this node.
 */

/** The membership layer can report the last member's stop just before the leave arrives that says what it keeps. */
const LAST_WORD_MS = 50;
const CHECK_MS = 1_000;

/** The departure of entries that this node does not keep. */
export class LastWrites extends Departure {
  /** Whether a member that was still joining may need these entries. */
  readonly isAwaited: boolean;
  readonly #copy: FinalCopy;
  /** The members at the leave. A member's joins name their membership epoch by `endedUpTo`. */
  readonly #joins = new Map<string, { epoch: number | undefined; wasReady: boolean }>();
  /** What no tables file of this node keeps. */
  readonly #atRisk: { readonly entries: number; readonly deletes: number };

  /** @param isSaved - whether this node's tables file keeps the entries */
  constructor(state: DepartureContext, router: Router, network: string, isSaved: boolean) {
    super(state, router, network);
    const { attachments, replica, store } = state;
    this.#copy = new FinalCopy(state, network);
    for (const member of this.members()) {
      const epoch = attachments.peer(member, network)?.endedUpTo;
      this.#joins.set(member, { epoch, wasReady: attachments.isReady(network, member) });
    }
    this.isAwaited = [...this.#joins.values()].some(({ wasReady }) => !wasReady);
    const entries = isSaved ? 0 : replica.liveLasting(network);
    const deletes = isSaved ? 0 : store.sizeOf(keyspacesFor(network, 'network')) - entries;
    this.#atRisk = { entries, deletes };
  }

  start(): void {
    const { clock, life, options } = this.state;
    if (this.#joins.size === 0) return this.giveUp();
    if (this.#atRisk.entries === 0 && this.informed.size > 0) return this.end();
    const startedAt = clock.now();
    let movedAt = startedAt;
    const check = (): void => {
      movedAt = Math.max(movedAt, this.router.outboxes.movedAt(this.network, startedAt));
      if (clock.now() - movedAt >= options.bulkSyncTimeoutMs) this.giveUp();
      else timer = life.after(CHECK_MS, check);
    };
    let timer = life.after(CHECK_MS, check);
    void this.ended.then(() => timer.cancel());
    this.search.run();
  }

  recipients(): string[] {
    const { attachments } = this.state;
    return this.members().filter((it) => {
      const join = this.#joins.get(it);
      return join !== undefined && join.epoch === attachments.peer(it, this.network)?.endedUpTo;
    });
  }

  async handTo(member: string, goesOn: (ack: WriteAck) => boolean): Promise<Reply> {
    const outbox = this.router.outboxes.of(this.network, member);
    const reply = await this.#copy.handTo(outbox, (ack) => {
      // The news of its leave and its join can be lost, but the answer shows that it has not been ready since.
      if (ack.isJoining === true && this.#joins.get(member)?.wasReady === true)
        this.#joins.delete(member);
      return goesOn(ack) && this.recipients().includes(member);
    });
    if (reply === 'holds' && this.isWhole) await sayComplete(this.state, outbox, this.isOld);
    return reply;
  }

  /** A member that has refused is awaited until it has gone, because its leave may say that it keeps a copy. */
  exhausted(): void {
    this.state.life.after(LAST_WORD_MS, () => {
      if (this.recipients().length === 0) this.giveUp();
    });
  }

  override copyKept(member: string, checksum: Uint8Array | null): void {
    super.copyKept(member, checksum);
    if (this.isSavedElsewhere) this.end();
  }

  protected answersForOthers(): boolean {
    return false;
  }

  protected checksum(): Uint8Array {
    return this.#copy.checksum;
  }

  protected reportLoss(): void {
    const { membership, nodes, warn } = this.state;
    const { deletes, entries } = this.#atRisk;
    const silent = [...this.#joins.keys()].filter(
      (it) => nodes.isFailed(it) || isSuspectedHere(membership, it),
    );
    // A delete is lost only if a member that lacks it may still be running.
    const count = entries === 0 && silent.length > 0 ? deletes : entries;
    if (count === 0) return;
    const others = [...new Set([...this.recipients(), ...silent])];
    if (others.length > 0) warn.lastingEntriesUnconfirmed(this.network, count, others);
    else warn.lastingEntriesLost(this.network, count, true);
  }
}

import { equalBytes } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { isSuspectedHere } from '../../replica/peers/membership.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { Router } from '../../replication/index.ts';
import { rangesOf } from '../../replication/index.ts';
import { lastingChecksum, lastingGroups, sizeOf } from '../lasting.ts';
import type { HandOver, HandOverParts } from './hand-over.ts';
import { handOver } from './hand-over.ts';
import { isInformed } from './informed.ts';

/*
 * A node that forgets a network drops its entries at once. But those that it leaves behind may lack its last writes, so
 * it hands a snapshot over.
 *
 * That is for the joins that were running when this node left. A member that has left and joined again since gets
 * nothing, because it may have wiped the network together with this node.
 */

/** What the hand-over of a forgotten network uses. */
export type ForgetParts = HandOverParts & {
  readonly state: Uses<'replica' | 'tableClock' | 'warn'>;
  readonly router: Router;
};

/** The membership layer can report the last member's stop just before the leave arrives that says what it keeps. */
const LAST_WORD_MS = 50;

/** The hand-over of a network that this node has forgotten. It warns if the entries may have ended here. */
export class Forget {
  readonly network: string;
  /** Whether a member that was still joining may need the entries. */
  readonly isAwaited: boolean;
  /** Resolves with whether a running member seems to have the live entries. */
  readonly ended: Promise<boolean>;
  readonly #parts: ForgetParts;
  readonly #handOver: HandOver;
  readonly #checksum: Uint8Array;
  /** The heirs at the leave. A holder's joins name their membership epoch by `endedUpTo`. */
  readonly #joins = new Map<
    string,
    { epoch: number | undefined; wasReady: boolean; isInformed: boolean }
  >();
  /** What ends with the snapshot. */
  readonly #atRisk: { readonly entries: number; readonly deletes: number };
  readonly #leftAt: number;
  /** The other members at the leave, and the table clock's time then. */
  readonly #members: readonly string[];
  readonly #time: number;
  #resolve: ((isHeld: boolean) => void) | null;

  /**
   * Call this before the store drops the entries.
   *
   * @param heirs - the holders that are meant to go on
   * @param isSpare - whether this node keeps the entries for others all the same
   */
  constructor(parts: ForgetParts, network: string, heirs: readonly string[], isSpare: boolean) {
    const { router, state } = parts;
    const { attachments, life, replica } = state;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    [this.#parts, this.network, this.ended, this.#resolve] = [parts, network, promise, resolve];
    this.#leftAt = state.clock.now();
    this.#members = heirs.filter((it) => attachments.isMember(network, it));
    this.#time = state.tableClock.time;
    for (const it of heirs) {
      // An answer from the time of its join says nothing any more.
      const outbox = router.outboxes.find(network, it);
      if (outbox !== undefined && attachments.isReady(network, it)) outbox.isJoining = false;
      this.#joins.set(it, {
        epoch: attachments.peer(it, network)?.endedUpTo,
        wasReady: attachments.isReady(network, it),
        isInformed: isInformed(state, router, network, it),
      });
    }
    this.isAwaited = heirs.some(
      (it) => attachments.isMember(network, it) && !attachments.isReady(network, it),
    );
    const entries = isSpare ? 0 : replica.liveLasting(network);
    this.#atRisk = { entries, deletes: isSpare ? 0 : sizeOf(state, network).entries - entries };
    this.#checksum = lastingChecksum(state, network);
    const isHeir = (it: string): boolean => this.#isHeir(it);
    const ranges = heirs.length === 0 ? [] : lastingGroups(state, network).flatMap(rangesOf);
    this.#handOver = handOver(parts, network, {
      final: { checksum: this.#checksum, ranges, isFor: isHeir },
      isHeir,
      // One that is stopping is awaited until it has gone, because its leave may say that it keeps a copy.
      goesOn: () => this.#heirs().length > 0,
    });
    if (heirs.length === 0) this.giveUp();
    else if (entries === 0 && this.hasLikelyHeir) this.#end(true);
    else this.#handOver.start();
    void this.#handOver.ended.then(() => {
      if (this.#handOver.isHeld) this.#end(true);
      else if (!this.hasEnded) life.after(LAST_WORD_MS, () => this.giveUp());
    });
  }

  get hasEnded(): boolean {
    return this.#resolve === null;
  }

  /** Whether a member had confirmed this node's writes when it left, and has shown no sign of leaving or joining. */
  get hasLikelyHeir(): boolean {
    const { router, state } = this.#parts;
    const hasRefused = (it: string): boolean =>
      (router.outboxes.find(this.network, it)?.refusedAt ?? -Infinity) >= this.#leftAt;
    return this.#handOver
      .candidates()
      .some(
        (it) =>
          this.#joins.get(it)?.isInformed === true &&
          state.attachments.isReady(this.network, it) &&
          !hasRefused(it),
      );
  }

  /**
   * Call this when a member has left too, but keeps the entries.
   *
   * @param checksum - that of its entries, if it has sent one
   */
  keptBy(member: string, checksum: Uint8Array | undefined): void {
    const isSame = checksum !== undefined && equalBytes(checksum, this.#checksum);
    if (this.hasEnded || !(isSame || this.#joins.get(member)?.isInformed === true)) return;
    if (this.#isLeftOver(member)) this.#parts.state.warn.notWiped(this.network, 'left', [member]);
    this.#end(true);
  }

  /** Ends the hand-over with what is known so far. A close without a leave takes a ready member within reach on trust. */
  close(): void {
    const { router, state } = this.#parts;
    const isTrusted = (it: string): boolean =>
      state.attachments.isReady(this.network, it) && router.outboxes.links.isUsable(it);
    if (!state.life.hasLeft && this.#heirs().some(isTrusted)) this.#end(true);
    else this.giveUp();
  }

  /** Ends the hand-over, and warns unless the entries seem to live on. */
  giveUp(): void {
    if (this.hasEnded || this.#handOver.isHeld || this.hasLikelyHeir) return this.#end(true);
    const { attachments, membership, nodes, replica, warn } = this.#parts.state;
    const { deletes, entries } = this.#atRisk;
    const silent = [...this.#joins.keys()].filter(
      (it) => nodes.isFailed(it) || isSuspectedHere(membership, it),
    );
    // A delete is lost only if a member that lacks it may still be running.
    const count = entries === 0 && silent.length > 0 ? deletes : entries;
    const others = [...new Set([...this.#heirs(), ...silent])];
    const keepers = otherHolders(this.#parts.state, this.network).filter((it) =>
      attachments.isReady(this.network, it),
    );
    const isKept = keepers.length > 0 && this.#isLeftOver();
    if (isKept) warn.notWiped(this.network, 'left', this.#members);
    // A keeper has what those members had, which may not be this node's last writes.
    if (isKept && !this.#joins.values().some((it) => it.isInformed)) others.push(...keepers);
    if (count > 0 && others.length > 0) warn.lastingEntriesUnconfirmed(this.network, count, others);
    else if (count > 0 && !isKept) warn.lastingEntriesLost(this.network, count, true);
    this.#end(replica.liveLasting(this.network) === 0);
  }

  /** Whether the other members have gone since, or are `going`, and nobody has wiped the live entries. */
  #isLeftOver(going?: string): boolean {
    const { attachments, replica } = this.#parts.state;
    const isWiped = (replica.wipes.upTo(this.network) ?? 0) >= this.#time;
    if (this.#members.length === 0 || this.#atRisk.entries === 0 || isWiped) return false;
    return attachments.members(this.network).every((it) => it === going);
  }

  #end(isHeld: boolean): void {
    this.#handOver.stop();
    this.#resolve?.(isHeld);
    this.#resolve = null;
  }

  #heirs(): string[] {
    return otherHolders(this.#parts.state, this.network).filter((it) => this.#isHeir(it));
  }

  #isHeir(holder: string): boolean {
    const { router, state } = this.#parts;
    const join = this.#joins.get(holder);
    if (join === undefined || !isCurrent(state, holder)) return false;
    // The news of its leave and its join can be lost, but its answer shows that it has not been ready since.
    const outbox = router.outboxes.find(this.network, holder);
    if (join.wasReady && outbox?.isJoining === true) this.#joins.delete(holder);
    return (
      this.#joins.has(holder) &&
      join.epoch === state.attachments.peer(holder, this.network)?.endedUpTo
    );
  }
}

import type { BootstrapBlocker, SeedWait } from '../../../cluster/index.ts';
import type { Timer, Waiter, WaitOptions } from '../../../runtime/index.ts';
import { StateError } from '../../../runtime/index.ts';
import { isDraining } from '../../ownership/candidates.ts';
import { isWhole, wasReady } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import type { JoinResult } from '../../replication/index.ts';
import type { Join } from './join-attempt.ts';
import { JoinAttempt } from './join-attempt.ts';
import { LocalCopy } from './local-copy.ts';
import type { JoiningCause } from './obstacles.ts';
import { wayOutOf } from './obstacles.ts';
import { endDoubt } from './old-files.ts';
import { RETRY_MS } from './seed-wait.ts';
import type { StandingParts } from './standing-parts.ts';
import { readySourcesOf, sourcesOf } from './standing-parts.ts';
import type { Need } from './table-fetch.ts';

/*
 * Keeps this node's standing on a network, which says whether it may own keys and run tasks there. Other members read it
 * from the node's attachment, the gossiped record that says that the node is on the network.
 *
 *   joining ── its first wait ends without a ready member's tables ──▶ founder
 *           ── any other wait ends ──────────────────────────────────▶ ready
 *
 *   founder ── it meets an older cluster ────────────────────────────▶ joining
 *   any     ── it gets the entries of an old tables file ────────────▶ joining (`keepers/empty-starts.ts`)
 *   any     ── another process has its name, or has given it up ─────▶ joining
 *   any     ── a revocation has shut it out, or it is let in again ──▶ joining (`cluster/keys/shut-out.ts`)
 *
 * A drain and a leave are states of the node and of the attachment, so they only overlay these three.
 */

/**
 * A member's state on a network. A `joining` member reads, writes and sends, but owns no keys and runs no tasks. A
 * `draining` member takes no new keys or tasks, unless all members drain.
 */
export type Standing = 'joining' | 'ready' | 'draining' | 'left';

type State =
  | { readonly name: 'joining'; readonly attempt: JoinAttempt }
  /** Ready, because this node has started the network. */
  | { readonly name: 'founder'; readonly since: number }
  | { readonly name: 'ready' };

/** This node's standing on one network, from its join to its leave. */
export class NetworkStanding {
  readonly #parts: StandingParts;
  readonly #own: OwnAttachment;
  readonly #join: Join;
  readonly #waiting = new Set<Waiter<undefined>>();
  #state: State;
  /** Whether a request for tables has failed since the join. */
  #wasAskedInVain = false;
  #retry: Timer | null = null;
  #review: Timer | null = null;

  /** @param isCalledExisting - whether the call of `joinNetwork()` has said that the network exists */
  constructor(parts: StandingParts, own: OwnAttachment, isCalledExisting?: boolean) {
    this.#parts = parts;
    this.#own = own;
    this.#join = {
      own,
      copy: this.#newCopy(),
      isCalledExisting,
      lacksTables: () => this.lacksTables,
      review: () => this.review(),
    };
    const attempt = new JoinAttempt(parts, this.#join, { name: 'anyReadyMember' });
    this.#state = { name: 'joining', attempt };
  }

  get value(): Standing {
    const { state } = this.#parts;
    if (this.#hasLeft) return 'left';
    if (this.#state.name === 'joining') return 'joining';
    return isDraining(state, state.localName) ? 'draining' : 'ready';
  }

  /** Why this node is still joining, or null if it is not. */
  get reason(): string | null {
    if (this.#attempt === null) return null;
    const { obstacle } = this.#attempt;
    const text = obstacle?.text ?? 'it is about to be ready';
    const wayOut = wayOutOf(obstacle);
    return wayOut === undefined ? text : `${text} (${wayOut})`;
  }

  /** How the operator ends the wait, or null if nothing is known to be wrong. */
  get wayOut(): string | null {
    return wayOutOf(this.#attempt?.obstacle ?? null) ?? null;
  }

  /** The kind of `reason`, or null if this node is not joining. */
  get cause(): JoiningCause | null {
    return this.#attempt === null ? null : (this.#attempt.obstacle?.cause ?? 'tables');
  }

  /** How long this node has been joining; 0 if it is not. */
  get joiningMs(): number {
    const now = this.#parts.state.clock.now();
    return Math.round(now - (this.#attempt?.since ?? now));
  }

  /** Set while an answer of the seeds could end this node's wait. */
  get seedWait(): SeedWait | null {
    return this.#attempt?.seedWait ?? null;
  }

  /** The answers that this node lacks for a start of the network. */
  get blockers(): readonly BootstrapBlocker[] {
    return this.#attempt?.blockers ?? [];
  }

  /** Whether the network has other members, but none could send its tables yet. */
  get lacksTables(): boolean {
    const { hasMetPeers, isLeaving } = this.#own;
    if (hasMetPeers || isLeaving || !this.#wasAskedInVain) return false;
    return sourcesOf(this.#parts.state, this.#own.network).length > 0;
  }

  /** See `Network.ready`. */
  async ready(wait: WaitOptions): Promise<void> {
    const { life, waiters } = this.#parts.state;
    life.assertOpen();
    const progress = (): string => `still joining ${this.#own.network}, because ${this.reason},`;
    const waiter: Waiter<undefined> = waiters.create(progress, wait);
    this.#waiting.add(waiter);
    this.#settle();
    try {
      await waiter.promise;
    } finally {
      this.#waiting.delete(waiter);
    }
  }

  /** Records the result of a sync with all members. */
  synced(result: JoinResult): void {
    this.#wasAskedInVain ||= result.missed.length > 0;
    this.#attempt?.tables.synced(result);
  }

  /**
   * Handles a member's report that it has been ready for `readyMs`. If this node started a cluster of its own after
   * that member became ready, it returns to `joining`, to fetch the older cluster's tables.
   *
   * @param isNew - whether this node did not know before that the member is on the network
   */
  heardOfReady(member: string, readyMs: number, isNew: boolean): void {
    if (this.#state.name !== 'founder' || (this.#own.hasMetPeers && !isNew)) return;
    if (readyMs > this.#parts.state.clock.now() - this.#state.since)
      this.joinAgain({ name: 'olderMember', member });
  }

  /** Notes that a member which has left the network has begun or finished its hand-over. */
  heardOfHandOver(): void {
    this.#attempt?.tables.heardOfHandOver();
    this.reviewSoon();
  }

  /** Notes that a member has begun to hand its lasting entries to this node. */
  heardFromSender(member: string, checksum: Uint8Array): void {
    this.#join.copy.handOverBegan(member, checksum);
  }

  /** Notes that a member says that its hand-over to this node is complete. */
  heardOfCompletion(isOld: boolean): void {
    this.#join.copy.handOverEnded(isOld);
    if (!isOld && isWhole(this.#own.copy)) this.#attempt?.tables.heardOfCompletion();
    this.reviewSoon();
  }

  /** Notes that a member which is going has left this node a whole copy of the lasting entries. */
  gotCopy(): void {
    this.#join.copy.received();
    this.reviewSoon();
  }

  /** Returns to `joining`, and forgets the tables received and the time waited so far. */
  joinAgain(need: Need = { name: 'anyReadyMember' }): void {
    if (this.#state.name === 'joining') this.#state.attempt.restart();
    else if (!this.#hasLeft) {
      const attempt = new JoinAttempt(this.#parts, this.#join, need);
      attempt.waited.restart();
      this.#enter({ name: 'joining', attempt });
    }
    this.reviewSoon();
  }

  /** Returns to `joining`, and asks all nodes again. One may have the file that ended last. */
  shareDoubt(): void {
    this.#parts.state.attachments.changeCopy(this.#own, { name: 'doubted' });
    this.joinAgain();
    this.#parts.syncAgain(this.#own.network);
  }

  /** Begins the wait anew, because a wipe has ended the entries that this node had come with. */
  beginAnew(): void {
    this.#join.copy = this.#newCopy();
    const attempt = new JoinAttempt(this.#parts, this.#join, { name: 'anyReadyMember' });
    this.#enter({ name: 'joining', attempt });
    this.reviewSoon();
  }

  reviewSoon(): void {
    if (this.#state.name !== 'joining') return;
    this.#review ??= this.#parts.state.life.after(0, () => this.review());
  }

  /**
   * Decides whether this node can become ready now, and settles the calls that wait for that. Call it when an obstacle
   * may have gone, or when the node has left.
   */
  review(): void {
    this.#review?.cancel();
    this.#review = null;
    const attempt = this.#attempt;
    if (attempt !== null) {
      const verdict = attempt.advance();
      if (!verdict.isReady) {
        this.#retry ??= this.#parts.state.life.after(RETRY_MS, () => this.#tryAgain());
        return;
      }
      this.#becomeReady(attempt, verdict.doubt);
    }
    this.#retry?.cancel();
    this.#retry = null;
    this.#settle();
  }

  get #hasLeft(): boolean {
    const { death, hasLeft, isClosed } = this.#parts.state.life;
    return this.#own.isLeaving || hasLeft || isClosed || death !== null;
  }

  /** The running wait, or null unless the standing is `joining`. */
  get #attempt(): JoinAttempt | null {
    return this.#state.name === 'joining' && !this.#hasLeft ? this.#state.attempt : null;
  }

  #newCopy(): LocalCopy {
    const { state } = this.#parts;
    return new LocalCopy(state, this.#own, () => readySourcesOf(state, this.#own.network));
  }

  #tryAgain(): void {
    this.#retry = null;
    this.#attempt?.retry();
    this.review();
  }

  #becomeReady(attempt: JoinAttempt, doubt: string | undefined): void {
    const { clock, membership, warn } = this.#parts.state;
    const afterMs = this.joiningMs;
    const isFirst = !this.#parts.isAnyReady();
    const isFounder = !attempt.tables.hasReadyTables && !wasReady(this.#own.copy);
    this.#join.copy.received();
    endDoubt(this.#parts.state, this.#own);
    this.#enter(isFounder ? { name: 'founder', since: clock.now() } : { name: 'ready' });
    if (isFounder && isFirst) membership.readiness.keepAskingClosedPorts();
    if (doubt !== undefined) warn.readyAlone(this.#own.network, afterMs, doubt);
  }

  #enter(state: State): void {
    const { attachments, clock, logger } = this.#parts.state;
    this.#state = state;
    const isAlone = state.name === 'founder';
    attachments.changeCopy(
      this.#own,
      state.name === 'joining' ? { name: 'away' } : { name: 'ready', at: clock.now(), isAlone },
    );
    attachments.standingChanged(this.#own);
    this.#parts.announce(this.#own);
    logger.info(
      { network: this.#own.network, standing: this.value },
      'tables: standing has changed',
    );
  }

  #settle(): void {
    const { value } = this;
    const { network } = this.#own;
    if (value === 'joining' || this.#parts.state.life.isClosed) return;
    for (const waiter of [...this.#waiting]) {
      if (value !== 'left') waiter.resolve(undefined);
      else {
        const code = this.#own.isLeaving ? 'ERR_NETWORK_NOT_JOINED' : 'ERR_LEFT';
        waiter.reject(new StateError(code, `this node has left network ${network}`, { network }));
      }
    }
  }
}

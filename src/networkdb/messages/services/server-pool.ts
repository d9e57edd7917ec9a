import type { LaneId } from '../../../codec/index.ts';
import { randomBelow } from '../../../runtime/index.ts';
import { CHANCE_MS } from '../../links/early-items.ts';
import type { Links } from '../../links/links.ts';
import { isDraining } from '../../ownership/candidates.ts';
import type { Uses } from '../../replica/context.ts';
import { isJoining } from '../../replica/copy-state.ts';
import type { Attachment } from '../../replica/peers/attachments.ts';
import type { Callers } from './callers.ts';
import type { Servers } from './servers.ts';
import { CircuitBreaker } from './circuit-breaker.ts';

/*
 * Chooses the members that `callAny()` asks. Members do not announce their services, so a caller learns from their
 * refusals who does not serve. That works with every release that has services.
 *
 * A member that has refused is asked again from time to time. So if it begins to serve later, it may take up to
 * `MAX_RECHECK_MS` to get its share of the calls. If no other member serves, it is asked at once.
 */

export type PoolContext = Uses<
  'attachments' | 'clock' | 'localName' | 'membership' | 'nodes' | 'random'
>;

/** The other components of the node that a pool consults. */
export interface PoolParts {
  readonly links: Links;
  readonly callers: Callers;
  readonly servers: Servers;
}

/**
 * Members are asked in this order. A joining member comes late, because it neither answers nor refuses a call until its
 * application has had time to call `serve()`.
 */
const RANK = { ready: 0, draining: 1, suspect: 2, notServing: 3, joining: 4, unlikely: 5 } as const;

/** Records that a member has said that it does not serve, and when to ask it again. */
interface Refusal {
  recheckAt: number;
  backoffMs: number;
}

/** What this node knows about the servers of one service. */
export class ServerPool {
  readonly lane: LaneId;
  readonly #state: PoolContext;
  readonly #parts: PoolParts;
  /**
   * The members that have said that they do not serve. The key is the member's `Attachment`, which is the record of its
   * join to the network. That record is replaced when the member restarts or becomes ready, so the refusal is forgotten
   * and the member is asked again.
   */
  readonly #refusals = new WeakMap<Attachment, Refusal>();
  /** When each member was first sent a request since this node last heard from it. */
  readonly #askedAt = new WeakMap<Attachment, number>();
  /**
   * The circuit breaker of each member, by name. With an `Attachment` as the key, failures would be forgotten too
   * often, because any node's join can make a member announce its own join again.
   */
  readonly #breakers = new Map<string, CircuitBreaker>();
  /**
   * The members that have just become ready. Each has the time until which it may still hold back calls, in case its
   * application is about to call `serve()`.
   */
  readonly #newcomers = new Map<string, number>();
  /** Where the search for the next member begins. It starts at random, so that callers do not move in step. */
  #turn: number;
  #callCount = 0;

  constructor(state: PoolContext, parts: PoolParts, lane: LaneId) {
    this.lane = lane;
    this.#state = state;
    this.#parts = parts;
    this.#turn = randomBelow(state.random, this.#members.length);
  }

  get #members(): readonly string[] {
    return this.#state.attachments.members(this.lane.network);
  }

  /**
   * Chooses among the members that a call has not asked yet: by rank, then by unanswered and failed calls, then in
   * turn.
   *
   * @param listed - if given, all other members come last
   */
  next(asked: ReadonlySet<string>, listed?: ReadonlySet<string>): string | undefined {
    const members = this.#members;
    const rankOf = (name: string): number =>
      Math.max(this.#rank(name), listed?.has(name) === false ? RANK.unlikely : RANK.ready);
    let best = { at: -1, rank: Infinity, load: 0 };
    let serverCount: number | undefined;
    for (let step = 0; step < members.length; step += 1) {
      const at = (this.#turn + step) % members.length;
      const member = members[at] as string;
      if (asked.has(member)) continue;
      const [rank, breaker] = [rankOf(member), this.#breakers.get(member)];
      let load = this.#parts.callers.unanswered(this.lane, member);
      if (breaker !== undefined && breaker.failures > 0) {
        serverCount ??= members.filter((name) => rankOf(name) <= RANK.suspect).length;
        if (!breaker.deservesTrial(serverCount)) load += breaker.failures;
      }
      if (rank < best.rank || (rank === best.rank && load < best.load)) best = { at, rank, load };
      if (rank === RANK.ready && load === 0) break;
    }
    this.#turn = best.at + 1;
    return members[best.at];
  }

  /** Whether a member that a call has not asked yet would probably answer it. */
  hasAlternative(asked: ReadonlySet<string>): boolean {
    return this.#members.some((name) => !asked.has(name) && this.#rank(name) < RANK.suspect);
  }

  /** Call this when a member gets a request. @returns the function that notes how it has ended */
  asked(member: string): (hasSucceeded: boolean) => void {
    const attachment = this.#state.attachments.peer(member, this.lane.network);
    if (attachment !== undefined && this.#silentSince(member) === Infinity)
      this.#askedAt.set(attachment, this.#state.clock.now());
    const breaker = this.#breakers.get(member) ?? new CircuitBreaker(() => this.#callCount);
    if (this.#breakers.set(member, breaker).size > this.#members.length) this.#forgetDeparted();
    return breaker.begin();
  }

  /** Notes whether a member serves, as its answer has shown. */
  learn(member: string, isServing: boolean): void {
    const attachment = this.#state.attachments.peer(member, this.lane.network);
    if (attachment === undefined) return;
    if (isServing) this.#refusals.delete(attachment);
    else if (!this.#refusals.has(attachment)) {
      const recheckAt = this.#state.clock.now() + MIN_RECHECK_MS;
      this.#refusals.set(attachment, { recheckAt, backoffMs: MIN_RECHECK_MS });
    }
  }

  /** @param readyMs - how long the member has been ready */
  heardOfReady(member: string, readyMs: number): void {
    const now = this.#state.clock.now();
    for (const [name, until] of this.#newcomers) if (until <= now) this.#newcomers.delete(name);
    if (readyMs < CHANCE_MS) this.#newcomers.set(member, now + CHANCE_MS - readyMs);
  }

  /**
   * Counts a call, and now and then picks a member to ask first. That member has refused earlier, but may have begun to
   * serve since.
   *
   * @returns the member, or undefined for most calls
   */
  takeRecheck(): string | undefined {
    if ((this.#callCount += 1) % CALLS_PER_RECHECK !== 0) return undefined;
    const now = this.#state.clock.now();
    let due: { member: string; refusal: Refusal } | undefined;
    for (const member of this.#members) {
      const refusal = this.#refusalOf(member);
      if (refusal === undefined || refusal.recheckAt > (due?.refusal.recheckAt ?? now)) continue;
      const isIdle = this.#parts.callers.unanswered(this.lane, member) === 0;
      if (isIdle && this.#rank(member) === RANK.notServing) due = { member, refusal };
    }
    if (due === undefined) return undefined;
    due.refusal.backoffMs = Math.min(2 * due.refusal.backoffMs, MAX_RECHECK_MS);
    due.refusal.recheckAt = now + due.refusal.backoffMs;
    return due.member;
  }

  /** Returns the member's `RANK`, or Infinity if it runs Go. */
  #rank(member: string): number {
    const { localName } = this.#state;
    const { links, servers } = this.#parts;
    const isLocal = member === localName;
    if (!isLocal && !links.supports(member)) return Infinity;
    if (isLocal && !servers.serves(this.lane)) return RANK.joining;
    const [isJoining, hasRefused] = [this.#isJoining(member), !!this.#refusalOf(member)];
    if (!isLocal && this.#seemsUnresponsive(member))
      return isJoining || hasRefused ? RANK.unlikely : RANK.suspect;
    if (isJoining) return RANK.joining;
    if (hasRefused) return RANK.notServing;
    return isDraining(this.#state, member) ? RANK.draining : RANK.ready;
  }

  /**
   * Whether a member is suspect, cannot be dialled, or is late in acknowledging a request. The count of unanswered
   * calls cannot reveal a frozen member, because a healthy one with slow handlers may have more.
   */
  #seemsUnresponsive(member: string): boolean {
    const { clock, membership } = this.#state;
    if (membership.isSuspect(member) || !this.#parts.links.isUsable(member)) return true;
    const limitMs = Math.max(membership.probeTimeoutMs, MIN_SILENCE_MS);
    return clock.now() - this.#silentSince(member) > limitMs;
  }

  /**
   * Returns since when a member owes a sign of life: the time of the first request that it was sent after anything last
   * arrived from it. Returns Infinity if there is no such request, or if nothing has ever arrived on its link.
   */
  #silentSince(member: string): number {
    const attachment = this.#state.attachments.peer(member, this.lane.network);
    const askedAt = (attachment && this.#askedAt.get(attachment)) ?? -Infinity;
    const heardAt = this.#parts.links.heardAt(member);
    return heardAt > -Infinity && heardAt <= askedAt ? askedAt : Infinity;
  }

  #isJoining(member: string): boolean {
    const { attachments, clock, localName } = this.#state;
    if (member === localName) return isJoining(attachments.copyOf(this.lane.network));
    const isNew = (this.#newcomers.get(member) ?? -Infinity) > clock.now();
    return isNew || !attachments.isReady(this.lane.network, member);
  }

  #forgetDeparted(): void {
    for (const name of this.#breakers.keys())
      if (!this.#state.attachments.isMember(this.lane.network, name)) this.#breakers.delete(name);
  }

  #refusalOf(member: string): Refusal | undefined {
    const attachment = this.#state.attachments.peer(member, this.lane.network);
    return attachment && this.#refusals.get(attachment);
  }
}

/**
 * A member counts as unresponsive only after a silence of at least this long. A healthy member acknowledges a request
 * within 0.2 s plus a round trip.
 */
const MIN_SILENCE_MS = 500;
const CALLS_PER_RECHECK = 10;
const MIN_RECHECK_MS = 1_000;
const MAX_RECHECK_MS = 30_000;

import type { Clock } from '../../../runtime/index.ts';

/*
 * Measures how far each member is behind this node, without sending anything. An equal checksum in an ack shows that
 * the member lacks nothing. A repair that the member runs against us (`comparison.ts`) shows how many entries it lacks.
 * Either counts as a check. Repairs ignore writes in flight, so a healthy member has no lag under load.
 *
 * Comparing a checksum of our writes up to some time would not work. An overwrite removes the old entry
 * from our checksum before it reaches the member, so a healthy member would seem to lag under load.
 */

/** How far a member was behind this node at the latest check, over all networks that they share. */
export interface MemberLag {
  /** Entries and deletes that this node had and the member lacked, without writes still in flight. */
  readonly missingEntries: number;
  /** Time from the first to the latest of the consecutive checks that found entries missing. */
  readonly behindMs: number;
  /** Age of the latest check. It keeps growing while the member is unreachable. */
  readonly checkedAgoMs: number;
}

/** The latest check of each active member. */
export class LagTracker {
  readonly #clock: Clock;
  readonly #checks = new Map<string, { missingEntries: number; behindMs: number; at: number }>();
  /** By member: how many missing entries its running repair has found so far. */
  readonly #running = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a finished check. */
  record(member: string, missingEntries: number): void {
    const at = this.#clock.now();
    const last = this.#checks.get(member);
    const isStillBehind = missingEntries > 0 && last !== undefined && last.missingEntries > 0;
    const behindMs = isStillBehind ? last.behindMs + at - last.at : 0;
    this.#checks.set(member, { missingEntries, behindMs, at });
  }

  /** Adds the result of one request of a member's repair. The last request finishes the check. */
  addRound(member: string, round: { missing: number; isFirst: boolean; isLast: boolean }): void {
    const earlier = round.isFirst ? 0 : this.#running.get(member);
    if (earlier === undefined) return;
    this.#running.delete(member);
    if (round.isLast) this.record(member, earlier + round.missing);
    else this.#running.set(member, earlier + round.missing);
  }

  forget(member: string): void {
    this.#checks.delete(member);
    this.#running.delete(member);
  }

  /** Returns the lag by member name. */
  snapshot(): Readonly<Record<string, MemberLag>> {
    const now = this.#clock.now();
    return Object.fromEntries(
      [...this.#checks].map(([name, { at, ...lag }]) => [name, { ...lag, checkedAgoMs: now - at }]),
    );
  }
}

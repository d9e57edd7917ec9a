import type { Clock } from '../../../../runtime/index.ts';

/*
 * Decides which members also get their direct packets (`direct.ts`) by a detour, that is, by way of two other members.
 * That triples the packets, so it is done in two cases:
 *
 * - The member has missed a packet, and has acknowledged nothing by its own path since. That path may be broken.
 * - Loss is heavy, on its path or on all paths together, and the member has missed a packet lately. Heavier loss
 *   keeps the detours on for longer after that miss, up to 20 s. So a short run of bad luck costs little.
 *
 * Loss is judged by a score: a missed packet adds 1, and a packet that arrives without a detour takes a little off.
 * Occasional loss keeps the score near 0. Loss of more than about one packet or acknowledgement in twenty drives it up.
 * A write that takes a link in place of a packet is scored like that packet.
 */

interface Path {
  missedAt: number;
  isProven: boolean;
  lossScore: number;
}

/** What the acknowledgements of direct packets have shown about the paths to the members. */
export class Detours {
  readonly #clock: Clock;
  /** By member. A member has an entry only once it has missed a packet. */
  readonly #paths = new Map<string, Path>();
  #lossScore = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  areNeeded(member: string): boolean {
    return this.#paths.get(member)?.isProven === false || this.isLossy(member);
  }

  /** Whether loss is heavy, and the member has missed a packet lately. */
  isLossy(member: string): boolean {
    const path = this.#paths.get(member);
    if (path === undefined) return false;
    const excess = Math.max(path.lossScore, this.#lossScore) - SLIGHT_SCORE;
    return this.#clock.now() - path.missedAt < excess * DETOUR_MS_PER_POINT;
  }

  /** Notes that a member's acknowledgement is overdue. The loss score stays, because the member may only be slow. */
  overdue(member: string): void {
    const { lossScore = 0 } = this.#paths.get(member) ?? {};
    this.#paths.set(member, { missedAt: this.#clock.now(), isProven: false, lossScore });
  }

  /** Notes that an acknowledgement has come straight from the member, which proves that the direct path works. */
  proven(member: string): void {
    const path = this.#paths.get(member);
    if (path !== undefined) path.isProven = true;
  }

  /** Updates the loss scores for a packet that took no detour. It counts as missed if it had to be sent again. */
  score(member: string, wasMissed: boolean): void {
    const change = wasMissed ? 1 : -ARRIVAL_SCORE;
    const path = this.#paths.get(member);
    this.#lossScore = bounded(this.#lossScore + change);
    if (path !== undefined) path.lossScore = bounded(path.lossScore + change);
  }

  forget(member: string): void {
    this.#paths.delete(member);
  }
}

function bounded(score: number): number {
  return Math.max(0, Math.min(score, MAX_SCORE));
}

const ARRIVAL_SCORE = 0.05;
/** Loss counts as heavy above this score, which slight loss seldom reaches. */
const SLIGHT_SCORE = 3;
const MAX_SCORE = 7;
const DETOUR_MS_PER_POINT = 5_000;

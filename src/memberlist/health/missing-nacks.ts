import type { MemberRecord } from '../members/member.ts';
import type { Awareness } from './awareness.ts';

interface Charge {
  readonly helpers: readonly MemberRecord[];
  readonly nacks: number;
  readonly points: number;
}

/**
 * Counts a failed probe against this node's health: one point for each helper (a member asked to probe indirectly) that
 * sent no nack, or one point if no helper was asked for one. A helper that is gone costs nothing, even if the node
 * learns that only afterwards.
 */
export class MissingNacks {
  readonly #awareness: Awareness;
  readonly #isGone: (helper: MemberRecord) => boolean;
  #charges: Charge[] = [];

  constructor(awareness: Awareness, isGone: (helper: MemberRecord) => boolean) {
    this.#awareness = awareness;
    this.#isGone = isGone;
  }

  charge(helpers: readonly MemberRecord[], nacks: number): void {
    if (helpers.length === 0) return this.#awareness.apply(1);
    const points = this.#pointsFor(helpers, nacks);
    this.#awareness.apply(points);
    this.#charges = [...this.#charges, { helpers, nacks, points }].slice(-MAX_CHARGES);
  }

  /** Takes back the points for helpers that have turned out to be gone. */
  review(): void {
    for (const { helpers, nacks, points } of this.#charges.splice(0)) {
      this.#awareness.apply(Math.min(0, this.#pointsFor(helpers, nacks) - points));
    }
  }

  #pointsFor(helpers: readonly MemberRecord[], nacks: number): number {
    return Math.max(0, helpers.filter((helper) => !this.#isGone(helper)).length - nacks);
  }
}

/**
 * How many failed probes are remembered for `review`. It runs after each roll call (`roll-call.ts`), and no more
 * probes than this can fail during one.
 */
const MAX_CHARGES = 2;

/** A wait to become ready that an answer of the seeds could end. */
export interface SeedWait {
  readonly waitedMs: number;
  /** The time until the wait needs its last answers, because it is about to run out. */
  readonly leftMs: number;
}

/** Why a seed is asked again before the periodic search. `tries` counts the earlier retries. */
export type Urgency =
  | ({ readonly reason: 'waiting' } & SeedWait)
  /** The node follows a seed source, and has no other member. */
  | { readonly reason: 'alone'; readonly tries: number }
  /** A join has failed, or the node has believed closed ports. Such seeds are often just starting. */
  | { readonly reason: 'unanswered'; readonly tries: number }
  /** The seed has turned one contact away for a passing cause (`contact-retries.ts`). */
  | { readonly reason: 'busy'; readonly tries: number };

export const LEAST_PAUSE_MS = 1_000;

/**
 * The pause before a seed is asked again.
 *
 * ```
 *   waiting      an eighth of the wait, from 1 s to 10 s, and 1 s just before the wait runs out
 *   alone        1 s, times 1.5, up to 30 s
 *   unanswered   1 s, times 1.5, until the periodic search takes over
 *   busy         0.2 s, times 2, up to 3.2 s
 * ```
 *
 * @param lot - from 0 to 1. It spreads the pauses, so that nodes that started together drift apart
 */
export function seedPauseMs(urgency: Urgency, lot: number): number {
  switch (urgency.reason) {
    case 'waiting': {
      const pauseMs = Math.min(urgency.waitedMs / 8, 10_000, urgency.leftMs);
      return LEAST_PAUSE_MS * Math.max(1, Math.ceil(pauseMs / LEAST_PAUSE_MS));
    }
    case 'alone':
    case 'unanswered': {
      const mostMs = urgency.reason === 'alone' ? 30_000 : Infinity;
      const pauseMs = Math.min(LEAST_PAUSE_MS * 1.5 ** urgency.tries, mostMs);
      return Math.max(LEAST_PAUSE_MS, pauseMs * (1 - lot / 4));
    }
    case 'busy':
      return Math.min(200 * 2 ** urgency.tries, 3_200) * (0.5 + lot);
  }
}

import type { LocalNode } from '../../networkdb/index.ts';

/*
 * In a quick deploy, the only limiter with the counts stops just as its successor asks for them. So a stop waits for
 * the answers that are being sent, and briefly for the question of a member that has just appeared.
 */

/** A question that was sent before the stop began has arrived after this long, even between busy hosts. */
const QUESTION_MS = 500;
/** The longest wait for an answer. It is below the 10 s after which a stop warns of a job that hangs. */
const ANSWER_MS = 8_000;
/** A member that had no room for this many messages in a row is not reading, so a longer wait would not help it. */
const STUCK_MESSAGES = 5;

/** An answer for which a stop waits. */
export interface AwaitedAnswer {
  readonly onSent: (hadRoom: boolean) => void;
  readonly end: () => void;
}

/** Makes a stop wait for a limiter's successors. */
export class StopDelays {
  readonly #node: LocalNode;
  readonly #expected = new Set<string>();
  #endWait: (() => void) | null = null;

  constructor(node: LocalNode) {
    this.#node = node;
  }

  /** Call this when a stop begins, with the members that may be about to ask. */
  expectQuestions(members: readonly string[]): void {
    for (const member of members) this.#expected.add(member);
    if (members.length > 0) this.#endWait = this.#delay(QUESTION_MS);
  }

  beginAnswer(member: string): AwaitedAnswer {
    const end = this.#delay(ANSWER_MS);
    if (this.#expected.delete(member) && this.#expected.size === 0) this.#endWait?.();
    let refused = 0;
    const onSent = (hadRoom: boolean): void => {
      refused = hadRoom ? 0 : refused + 1;
      if (refused === STUCK_MESSAGES) end();
    };
    return { onSent, end };
  }

  /** @returns the function that ends the delay early */
  #delay(limitMs: number): () => void {
    const endJob = this.#node.beginJob();
    const limit = this.#node.clock.schedule(limitMs, endJob);
    return () => {
      limit.cancel();
      endJob();
    };
  }
}

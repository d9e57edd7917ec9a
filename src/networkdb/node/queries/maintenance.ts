import type { Uses } from '../../replica/context.ts';
import type { DrainLine } from './lines.ts';

/*
 * Drains and resumes this node for an operator. A program often drains as the first step of ending, with or without
 * `stop()`. So an operator can end only an operator's drain, and the program's own calls always have the last word.
 */

/** What maintenance uses of its node. */
interface Drainable {
  isDraining(): boolean;
  /** Whether a stop, a leave or a close has begun. */
  isEnding(): boolean;
  announce(isDraining: boolean): void;
}

/** An operator's drain of this node. */
export class Maintenance {
  readonly #state: Uses<'clock' | 'localName' | 'logger' | 'membership'>;
  readonly #node: Drainable;
  #drainedAt: number | null = null;

  constructor(state: Uses<'clock' | 'localName' | 'logger' | 'membership'>, node: Drainable) {
    this.#state = state;
    this.#node = node;
  }

  /** How long ago an operator drained this node, or null if no such drain is in force. */
  get drainedAgoMs(): number | null {
    return this.#drainedAt === null ? null : Math.round(this.#state.clock.now() - this.#drainedAt);
  }

  /** Answers `drain` or `resume`. @param name - the member that is meant. Another may have taken over its address */
  answer(ask: 'drain' | 'resume', name: unknown): DrainLine {
    const { clock, localName, logger, membership } = this.#state;
    const [drains, wasDraining] = [ask === 'drain', this.#node.isDraining()];
    if (name !== localName || this.#node.isEnding()) return { outcome: 'stopping' };
    if (wasDraining && this.#drainedAt === null) return { outcome: 'drainsItself' };
    if (drains === wasDraining) return { outcome: 'same' };
    const text = `an operator ${drains ? 'drained' : 'resumed'}`;
    membership.recordEvent(ask, `${text} ${localName}`);
    logger.info({}, `${text} this member`);
    // Set this first, because a listener of the announcement may call `drain()` or `resume()`.
    this.#drainedAt = drains ? clock.now() : null;
    this.#node.announce(drains);
    return { outcome: 'changed' };
  }

  /** Call this when the program itself drains or resumes. */
  yieldToProgram(call: 'drain' | 'resume'): void {
    const { localName, membership } = this.#state;
    if (this.#drainedAt !== null && call === 'resume')
      membership.recordEvent(call, `the program of ${localName} ended an operator's drain`);
    this.#drainedAt = null;
  }
}

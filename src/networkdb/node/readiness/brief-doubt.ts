import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * A first member doubts its seeds' closed ports for a few seconds (`bootstrap-timeout.ts`), although nothing shows that
 * a cluster exists. A program with a shorter timeout would fail at every start. So the doubt ends shortly before the
 * timeout of a call that waits, but not before the seeds have had time to answer a ping. An answer is evidence of a
 * cluster, and no timeout overrides that.
 */

type Context = Uses<'life' | 'membership'>;

/** The doubt ends this long before a timeout, or halfway to it if that is later. */
const MARGIN_MS = 500;
/** How long the refusing seeds have at least to answer a ping. */
const PING_MS = 200;

/** Ends the doubt of closed ports on one network in time for the calls that wait. */
export class BriefDoubt {
  readonly #state: Context;
  readonly #onChange: () => void;
  /** The timers of the waiting calls whose time is nearly up. */
  readonly #urgent = new Set<Timer>();
  #ping: 'unsent' | 'sent' | 'over' = 'unsent';

  /** @param onChange - called when `isCutShort` may have become true */
  constructor(state: Context, onChange: () => void) {
    this.#state = state;
    this.#onChange = onChange;
  }

  get isCutShort(): boolean {
    return this.#urgent.size > 0 && this.#ping === 'over';
  }

  /** Call this whenever closed ports are all that the member waits for. */
  begin(): void {
    if (this.#ping !== 'unsent') return;
    this.#ping = 'sent';
    this.#state.membership.readiness.pingRefusingSeeds();
    this.#state.life.after(PING_MS, () => {
      this.#ping = 'over';
      this.#onChange();
    });
  }

  /**
   * Notes a call that waits for the member to be ready. One that cannot even wait for a ping only looks, as a probe does.
   *
   * @returns the function to call when it has ended, or null if the call changes nothing
   */
  endWithin(timeoutMs: number | undefined): (() => void) | null {
    if (timeoutMs === undefined || timeoutMs <= PING_MS) return null;
    const timer = this.#state.life.after(Math.max(timeoutMs - MARGIN_MS, timeoutMs / 2), () => {
      this.#urgent.add(timer);
      this.#onChange();
    });
    return () => {
      timer.cancel();
      this.#urgent.delete(timer);
    };
  }
}

import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * A first member that finds its seeds' ports closed gives them a grace period (`bootstrap-timeout.ts`), because a sidecar
 * or a network policy may be lagging. A program with a shorter timeout would fail at every first start. So the grace ends
 * shortly before that timeout, but not before the seeds have had time to answer a ping. An answer is evidence of a
 * cluster, and no timeout overrides that.
 *
 * A readiness probe must not end the grace, or a deploy would stop the members that have the tables. A call of `ready()`
 * with a short timeout is taken for a probe.
 */

type Context = Uses<'life' | 'membership'>;

/** The grace ends this long before a timeout, or halfway to it if that is later. */
const MARGIN_MS = 500;
/** How long those seeds have at least to answer a ping. */
const PING_MS = 200;
/** The least timeout of `ready()` that ends the grace. A probe of Kubernetes has 1 s by default. */
const LEAST_READY_TIMEOUT_MS = 3_000;

/** What the error of a probe says, for the program that is no probe. */
export const PROBE_CURE: string = `a timeoutMs under ${LEAST_READY_TIMEOUT_MS} does not shorten this wait, so at a first start pass 10000 to ready(), or none`;

/** Whether a call of `ready()` with this timeout is taken for a readiness probe. */
export function isProbe(timeoutMs: number): boolean {
  return timeoutMs < LEAST_READY_TIMEOUT_MS;
}

/** Ends the grace period of seeds with closed ports on one network, in time for the calls that wait. */
export class ClosedPortGrace {
  readonly #state: Context;
  readonly #onChange: () => void;
  /** The names of the waiting calls whose time is nearly up, by their timers. */
  readonly #urgent = new Map<Timer, string>();
  #ping: 'unsent' | 'sent' | 'over' = 'unsent';

  /** @param onChange - called when `endedBy` may have got a value */
  constructor(state: Context, onChange: () => void) {
    this.#state = state;
    this.#onChange = onChange;
  }

  /** The name of the call whose timeout ends the grace now, if there is one. */
  get endedBy(): string | undefined {
    const [call] = this.#urgent.values();
    return this.#ping === 'over' ? call : undefined;
  }

  /** Call this whenever seeds with closed ports are all that the member waits for. */
  begin(): void {
    if (this.#ping !== 'unsent') return;
    this.#ping = 'sent';
    this.#state.membership.readiness.pingClosedPorts();
    this.#state.life.after(PING_MS, () => {
      this.#ping = 'over';
      this.#onChange();
    });
  }

  /**
   * Ends the grace before a call times out, unless its timeout is too short even for the ping.
   *
   * @param call - its name, such as `ready()`
   * @returns the function to call when it has ended, or null if the call changes nothing
   */
  endWithin(timeoutMs: number, call: string): (() => void) | null {
    if (timeoutMs <= PING_MS) return null;
    const timer = this.#state.life.after(Math.max(timeoutMs - MARGIN_MS, timeoutMs / 2), () => {
      this.#urgent.set(timer, call);
      this.#onChange();
    });
    return () => {
      timer.cancel();
      this.#urgent.delete(timer);
    };
  }
}

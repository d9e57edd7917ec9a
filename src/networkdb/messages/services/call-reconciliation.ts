import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * After lost messages, one side may keep a call open that has ended on the other. So both reconcile their open calls:
 *
 *   either side   reconcile ─▶  the other side reconciles too
 *   caller        waiting ───▶  `lost`, unless the handler will still answer
 *   server        running ───▶  `cancel`, unless the caller still waits
 *
 * `waiting` is sent on the same lane (ordered queue of the link) as the request, and `lost` on the same lane as the
 * reply. So neither can overtake, and no call is given up while its request or reply is still on its way. Losing any of
 * these messages starts another reconciliation. Neither side keeps any state for a call that has ended.
 */

type Context = Uses<'life' | 'nodes'>;

/**
 * Decides when to reconcile the calls with a member: shortly after a loss. If the member has failed, the reconciliation
 * waits until it returns.
 */
export class CallReconciliation {
  readonly #state: Context;
  readonly #reconcile: (member: string, mustTell: boolean) => void;
  /**
   * The members with which a reconciliation is due. The value says whether to ask the member to reconcile its side too.
   */
  readonly #due = new Map<string, boolean>();
  #timer: Timer | null = null;

  constructor(state: Context, reconcile: (member: string, mustTell: boolean) => void) {
    this.#state = state;
    this.#reconcile = reconcile;
  }

  /** Schedules a reconciliation on both sides, because this node has lost a message or given up a call. */
  owe(member: string): void {
    this.#due.set(member, true);
    this.wake();
  }

  /** Schedules a reconciliation that the member has asked for. */
  asked(member: string): void {
    if (!this.#due.has(member)) this.#due.set(member, false);
    this.wake();
  }

  /**
   * Starts the timer if a reconciliation is due. Call this when a member goes or returns, because a reconciliation with
   * a failed member is postponed without a timer.
   */
  wake(): void {
    if (this.#due.size > 0) this.#timer ??= this.#state.life.after(DELAY_MS, () => this.#run());
  }

  #run(): void {
    this.#timer = null;
    for (const [member, mustTell] of [...this.#due]) {
      if (this.#state.nodes.isFailed(member)) continue;
      this.#due.delete(member);
      this.#reconcile(member, mustTell);
    }
  }
}

/** The delay limits how often losses, or a member's requests, can cause a reconciliation. */
const DELAY_MS = 500;

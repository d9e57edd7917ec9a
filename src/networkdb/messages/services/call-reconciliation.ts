import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * After a loss, one side may hold a call that has ended on the other. So both review their open calls:
 *
 *   either side   doubt ───▶  the other side reviews too
 *   caller        waiting ─▶  `lost`, unless the handler will still answer
 *   server        running ─▶  `cancel`, unless the caller still waits
 *
 * `waiting` follows the request on its lane, and `lost` follows the reply, so no call that is on its way is given up.
 * Losing any of these messages starts another review. Nothing is kept of a call that has ended.
 */

type Context = Uses<'life' | 'nodes'>;

/** Decides when the calls with a member are reviewed: shortly after a loss, or after its return if it has failed. */
export class CallReconciliation {
  readonly #state: Context;
  readonly #reconcile: (member: string, mustTell: boolean) => void;
  /** By member: whether it must be told to review as well. */
  readonly #due = new Map<string, boolean>();
  #timer: Timer | null = null;

  constructor(state: Context, reconcile: (member: string, mustTell: boolean) => void) {
    this.#state = state;
    this.#reconcile = reconcile;
  }

  /** This node has lost or given up something that the member may not know of. */
  owe(member: string): void {
    this.#due.set(member, true);
    this.wake();
  }

  /** The member has. */
  asked(member: string): void {
    if (!this.#due.has(member)) this.#due.set(member, false);
    this.wake();
  }

  /** Must be called when a member goes or returns. */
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

/** Bounds how often losses, or a member, can cause a review. */
const DELAY_MS = 500;

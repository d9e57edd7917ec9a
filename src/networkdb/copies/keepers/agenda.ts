import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/** Later reviews are rounded up to this, so that thousands of networks share a few timers. */
const GRID_MS = 250;
/** The cost of one review, in the bytes by which the scheduler limits the work per turn. */
const REVIEW_BYTES = 512;

/** Says when each network is reviewed next. A network in which nothing happens costs nothing. */
export class Agenda {
  readonly #state: Uses<'clock' | 'life' | 'slices'>;
  readonly #review: (network: string) => void;
  readonly #afterReviews: () => void;
  readonly #due = new Set<string>();
  readonly #later = new Map<string, number>();
  #isRunning = false;
  #next: { readonly at: number; readonly timer: Timer } | null = null;

  /** @param afterReviews - called when no review is left to do now */
  constructor(
    state: Uses<'clock' | 'life' | 'slices'>,
    review: (network: string) => void,
    afterReviews: () => void,
  ) {
    this.#state = state;
    this.#review = review;
    this.#afterReviews = afterReviews;
  }

  /** Reviews a network after the update that is under way. */
  soon(network: string): void {
    this.#due.add(network);
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#state.life.after(0, () => this.#state.slices.start(this.#reviewDue()));
  }

  /** Reviews a network after a delay, unless an earlier review comes first, which must then ask again. */
  after(network: string, delayMs: number): void {
    const at = Math.ceil((this.#state.clock.now() + Math.max(1, delayMs)) / GRID_MS) * GRID_MS;
    if (at >= (this.#later.get(network) ?? Infinity)) return;
    this.#later.set(network, at);
    this.#plan(at);
  }

  /** Brings all later reviews forward, because the cluster has a new member. */
  hurry(delayMs: number): void {
    for (const network of this.#later.keys()) this.after(network, delayMs);
  }

  #plan(at: number): void {
    const { clock, life } = this.#state;
    if (at >= (this.#next?.at ?? Infinity)) return;
    this.#next?.timer.cancel();
    const timer = life.after(Math.max(0, at - clock.now()), () => {
      this.#next = null;
      let nextAt = Infinity;
      for (const [network, dueAt] of this.#later)
        if (dueAt <= at) this.soon(network);
        else nextAt = Math.min(nextAt, dueAt);
      this.#plan(nextAt);
    });
    this.#next = { at, timer };
  }

  *#reviewDue(): Generator<number, void> {
    for (const network of this.#due) {
      this.#due.delete(network);
      this.#later.delete(network);
      this.#review(network);
      yield REVIEW_BYTES;
    }
    this.#isRunning = false;
    this.#afterReviews();
  }
}

import type { Clock } from '../../runtime/index.ts';
import { addAbortListener, checkFields, removeAbortListener } from '../../runtime/index.ts';
import type { LockRequest, LockWarnings } from './lock.ts';
import { runLocked } from './lock.ts';
import type { LockWait } from './lock-wait.ts';
import type { Tasks } from './tasks.ts';
import type { Term } from './term.ts';

/**
 * Queues a store's calls for each lock, so that only the first one campaigns. Otherwise every release would make all of
 * them try, and n calls would cost n² requests.
 */
export class LockQueue {
  readonly #tasks: Tasks;
  readonly #clock: Clock;
  readonly #warnings: LockWarnings | undefined;
  /**
   * For each lock, its calls in order: the function that lets a call proceed, and the call's wait. The first one
   * campaigns.
   */
  readonly #queues = new Map<string, Map<() => void, LockWait | undefined>>();

  constructor(tasks: Tasks, clock: Clock, warnings?: LockWarnings) {
    this.#tasks = tasks;
    this.#clock = clock;
    this.#warnings = warnings;
  }

  /** Carries out a store's `withLock()`. @param lead - the store's campaign for that lock */
  withLock<T>(
    name: string,
    work: (term: Term) => T | PromiseLike<T>,
    options: Partial<Pick<LockRequest, 'signal' | 'waitMs'>>,
    lead: LockRequest['campaign'],
  ): Promise<T> {
    checkFields('withLock', options, ['as', 'ttlMs', 'signal', 'waitMs']);
    const campaign: LockRequest['campaign'] = (signal, onProblem, wait) =>
      this.inTurn(name, signal, lead(signal, onProblem, wait), wait);
    const { signal, waitMs } = options;
    return runLocked(
      { name, signal, waitMs, clock: this.#clock, campaign, warnings: this.#warnings },
      work,
    );
  }

  /**
   * Starts a campaign once the earlier calls for its name have won or given up. It yields nothing if the signal aborts
   * or the store closes before that.
   */
  async *inTurn<T>(
    name: string,
    outer: AbortSignal,
    terms: AsyncIterable<T>,
    wait?: LockWait,
  ): AsyncGenerator<T, void, undefined> {
    const { signal, end } = this.#tasks.begin(outer);
    const queue = this.#queues.getOrInsertComputed(name, () => new Map());
    const { promise: turn, resolve: goOn }: PromiseWithResolvers<void> = Promise.withResolvers();
    const leave = (): void => {
      if (!queue.delete(goOn)) return;
      const [next] = queue.keys();
      if (next === undefined) this.#queues.delete(name);
      else next();
    };
    queue.set(goOn, wait);
    addAbortListener(signal, goOn);
    try {
      if (queue.size > 1 && !signal.aborted) {
        wait?.standBehind(() => queue.values().next().value);
        await turn;
      }
      if (signal.aborted) return;
      for await (const term of terms) {
        leave();
        yield term;
      }
    } finally {
      removeAbortListener(signal, goOn);
      leave();
      end();
    }
  }
}

import { addAbortListener, removeAbortListener } from '../../runtime/index.ts';
import type { LockWait } from './lock-wait.ts';
import type { Tasks } from './tasks.ts';

/**
 * Queues a store's calls for each lock, so that only the first one campaigns. Otherwise every release would make all of
 * them try, and n calls would cost n² requests.
 */
export class LockQueue {
  readonly #tasks: Tasks;
  /**
   * For each lock, its calls in order: the function that lets a call proceed, and the call's wait. The first one
   * campaigns.
   */
  readonly #queues = new Map<string, Map<() => void, LockWait | undefined>>();

  constructor(tasks: Tasks) {
    this.#tasks = tasks;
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
    const queue = this.#queues.get(name) ?? new Map<() => void, LockWait | undefined>();
    let goOn = (): void => undefined;
    const turn = new Promise<void>((resolve) => (goOn = () => resolve()));
    const leave = (): void => {
      if (!queue.delete(goOn)) return;
      const [next] = queue.keys();
      if (next === undefined) this.#queues.delete(name);
      else next();
    };
    this.#queues.set(name, queue.set(goOn, wait));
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

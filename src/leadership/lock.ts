import { addAbortListener, removeAbortListener, StateError } from '../runtime/index.ts';
import { isAborted } from './tasks.ts';
import { checkedSignal } from './term-control.ts';
import type { Term } from './term.ts';

/** One call of `withLock()`. */
export interface LockRequest {
  readonly name: string;
  /** The caller's signal. It ends the wait. Once the work runs, it only asks the work to stop. */
  readonly signal: AbortSignal | undefined;
  /** Campaigns until `signal` aborts, and passes each failure that it will retry to `onProblem`. */
  readonly campaign: (
    signal: AbortSignal,
    onProblem: (error: unknown) => void,
  ) => AsyncIterable<Term>;
  /** Prints a warning. A store with a logger has none, because the logger hears of every failure. */
  readonly print: ((text: string) => void) | undefined;
}

/** Runs `work` in the first term of a campaign. The term is renewed until the work has ended. */
export async function runLocked<T>(
  { name, signal, campaign, print }: LockRequest,
  work: (term: Term) => T | PromiseLike<T>,
): Promise<T> {
  if (typeof work !== 'function') {
    const text = 'withLock: work must be a function';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'work' });
  }
  const [waiting, working] = [new AbortController(), new AbortController()];
  let hasBegun = false;
  let hasWarned = false;
  const terms = campaign(waiting.signal, (error) => {
    if (hasBegun || hasWarned) return;
    hasWarned = true;
    print?.(`${textOf(error)}; withLock() waits for ${name} until the store answers`);
  });
  const onAbort = (): void => (hasBegun ? working : waiting).abort(signal?.reason);
  signal?.throwIfAborted();
  addAbortListener(signal, onAbort);
  try {
    for await (const term of terms) {
      // The process was frozen between the election and this line. The work has not begun, so it can wait for another term.
      if (term.signal.aborted) continue;
      hasBegun = true;
      const result = await runInTerm(name, term, working, work);
      // Work that was asked to stop may have returned without finishing.
      signal?.throwIfAborted();
      return result;
    }
  } finally {
    removeAbortListener(signal, onAbort);
  }
  signal?.throwIfAborted();
  const text = `the store or its node stopped before it got the lock ${name}`;
  throw new StateError('ERR_CLOSED', text, { name });
}

/** Gives the work a signal that aborts with `working` or with the term. A lost lock outranks every other outcome. */
async function runInTerm<T>(
  name: string,
  term: Term,
  working: AbortController,
  work: (term: Term) => T | PromiseLike<T>,
): Promise<T> {
  const followTerm = (): void => {
    if (term.signal.aborted) working.abort(term.signal.reason);
  };
  term.signal.addEventListener('abort', followTerm, { once: true });
  const signal = checkedSignal(working, followTerm);
  let result: T;
  try {
    result = await work({ revision: term.revision, signal });
  } catch (error) {
    if (isAborted(term.signal)) throw lossOf(name, term, error);
    signal.throwIfAborted();
    throw error;
  }
  if (isAborted(term.signal)) throw lossOf(name, term, term.signal.reason);
  return result;
}

function lossOf(name: string, term: Term, cause: unknown): StateError {
  const text = `the lock ${name} was lost before the work ended: ${textOf(term.signal.reason)}`;
  return new StateError('ERR_LOCK_LOST', text, { name, cause });
}

function textOf(reason: unknown): string {
  return reason instanceof Error ? reason.message : String(reason);
}

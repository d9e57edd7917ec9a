import { StateError } from '../runtime/index.ts';
import { isAborted } from './tasks.ts';
import type { Term } from './term.ts';

/**
 * Runs `work` in the first term of a campaign, and resigns.
 *
 * @param signal - the caller's signal, which also ends the campaign
 */
export async function runLocked<T>(
  name: string,
  terms: AsyncIterable<Term>,
  work: (term: Term) => T | PromiseLike<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  if (typeof work !== 'function') {
    const text = 'withLock: work must be a function';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'work' });
  }
  for await (const term of terms) {
    // The process was frozen between the election and this line. The work has not begun, so it can wait for another term.
    if (term.signal.aborted) continue;
    let result: T;
    try {
      result = await work(term);
    } catch (error) {
      throw isAborted(term.signal) ? lossOf(name, term, signal, error) : error;
    }
    if (isAborted(term.signal)) throw lossOf(name, term, signal, term.signal.reason);
    return result;
  }
  signal?.throwIfAborted();
  const text = `the store or its node stopped before it got the lock ${name}`;
  throw new StateError('ERR_CLOSED', text, { name });
}

/** A caller that has ended the term with its own signal gets that signal's reason, as from any other call. */
function lossOf(
  name: string,
  term: Term,
  signal: AbortSignal | undefined,
  cause: unknown,
): unknown {
  const reason: unknown = term.signal.reason;
  if (signal?.aborted === true && reason === signal.reason) return reason;
  const why = reason instanceof Error ? reason.message : String(reason);
  const text = `the lock ${name} was lost before the work ended: ${why}`;
  return new StateError('ERR_LOCK_LOST', text, { name, cause });
}

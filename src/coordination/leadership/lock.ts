import type { Clock, Logger } from '../../runtime/index.ts';
import {
  addAbortListener,
  checkWait,
  messageOf,
  removeAbortListener,
  StateError,
} from '../../runtime/index.ts';
import type { HeldTerm } from './held-term.ts';
import { RecordLost } from './held-term.ts';
import { LockWait } from './lock-wait.ts';
import { enclosingWork, runWork } from './running-work.ts';
import { isAborted } from './tasks.ts';
import { checkedSignal } from './term-control.ts';
import type { Term } from './term.ts';

/** One call of `withLock()`. */
export interface LockRequest {
  readonly name: string;
  /** The caller's signal. It ends the wait. Once the work runs, it only asks the work to stop. */
  readonly signal: AbortSignal | undefined;
  readonly waitMs: number | undefined;
  readonly clock: Clock;
  /** Campaigns until `signal` aborts. It passes each failure that it will retry to `onProblem`, and its tries to `wait`. */
  readonly campaign: (
    signal: AbortSignal,
    onProblem: (error: unknown) => void,
    wait: LockWait,
  ) => AsyncIterable<HeldTerm>;
  readonly warnings: LockWarnings | undefined;
}

/** Tells the application of problems that do not make `withLock()` reject. */
export interface LockWarnings {
  /** The first failure while a call waits for its lock. */
  waiting(name: string, error: unknown, isLimited?: boolean): void;
  /** A lock's own work has asked for it, and found it taken. */
  nested(name: string): void;
  /** The store did not answer the check after the work. */
  unconfirmed(name: string, error: unknown): void;
}

/** Warns through the application's logger, or with `print` if it has given none. */
export function lockWarnings(logger: Logger | null, print: (text: string) => void): LockWarnings {
  return {
    waiting(name, error, isLimited = false) {
      // A logger already hears of every failure that is retried.
      if (logger !== null) return;
      const effect = isLimited ? 'cannot get' : 'waits for';
      print(`${messageOf(error)}; withLock() ${effect} ${name} until the store answers`);
    },
    nested(name) {
      const text = `withLock() was called for the lock ${name} inside that lock's own work. Locks are not reentrant, so the inner call cannot begin until that work has ended: call its function directly instead`;
      if (logger === null) print(text);
      else logger.warn({ code: 'WARN_USAGE', lock: name }, text);
    },
    unconfirmed(name, error) {
      const text = 'withLock() could not check that nobody deleted the lock while the work ran';
      if (logger === null) print(`${messageOf(error)}; ${text}: ${name}`);
      else logger.warn({ lock: name, error }, text);
    },
  };
}

/**
 * Runs `work` in the first term of a campaign. The term is renewed until the work has ended. Once the work has
 * begun, the call settles as the work does, unless the lock was lost.
 */
export async function runLocked<T>(
  { name, signal, waitMs, clock, campaign, warnings }: LockRequest,
  work: (term: Term) => T | PromiseLike<T>,
): Promise<T> {
  if (typeof work !== 'function') {
    const text = 'withLock: work must be a function';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'work' });
  }
  checkWait({ signal });
  const [waiting, working] = [new AbortController(), new AbortController()];
  let hasBegun = false;
  let hasWarned = false;
  let outer = enclosingWork(name);
  const wait = new LockWait({
    name,
    clock,
    waitMs,
    // Another store may keep a lock of the same name elsewhere, so the name alone is no reason to warn.
    onTaken() {
      if (outer?.isRunning === true) warnings?.nested(name);
      outer = undefined;
    },
    onTimeout: (error) => waiting.abort(error),
  });
  const onProblem = (error: unknown): void => {
    wait.failed(error);
    if (hasBegun || hasWarned) return;
    hasWarned = true;
    warnings?.waiting(name, error, wait.isLimited);
  };
  const terms = campaign(waiting.signal, onProblem, wait);
  const onAbort = (): void => (hasBegun ? working : waiting).abort(signal?.reason);
  signal?.throwIfAborted();
  addAbortListener(signal, onAbort);
  try {
    for await (const term of terms) {
      // The process was frozen between the election and this line. The work has not begun, so it can wait for another term.
      if (term.signal.aborted) continue;
      hasBegun = true;
      wait.end();
      const outcome = await runInTerm(term, working, (held) => runWork(name, () => work(held)));
      const loss = await lossOf(term, (error) => warnings?.unconfirmed(name, error));
      if (loss !== null) {
        const text = `the lock ${name} was lost before the work ended: ${messageOf(loss.reason)}. Another process may have run meanwhile, so check what the work has changed`;
        const cause = 'error' in outcome ? outcome.error : loss.reason;
        throw new StateError('ERR_LOCK_LOST', text, { name, cause });
      }
      if ('error' in outcome) throw outcome.error;
      return outcome.result;
    }
  } finally {
    wait.end();
    removeAbortListener(signal, onAbort);
  }
  waiting.signal.throwIfAborted();
  const text = `the store or its node stopped before it got the lock ${name}`;
  throw new StateError('ERR_CLOSED', text, { name });
}

/** Gives the work a signal that aborts with `working` or with the term. */
async function runInTerm<T>(
  term: Term,
  working: AbortController,
  work: (term: Term) => T | PromiseLike<T>,
): Promise<{ readonly result: T } | { readonly error: unknown }> {
  const followTerm = (): void => {
    if (term.signal.aborted) working.abort(term.signal.reason);
  };
  term.signal.addEventListener('abort', followTerm, { once: true });
  const signal = checkedSignal(working, followTerm);
  try {
    return { result: await work({ revision: term.revision, signal }) };
  } catch (error) {
    return { error };
  }
}

/**
 * Finds out whether a term has lasted until now. Its signal alone cannot say that, because the news of a deleted key
 * or Lease takes a while to arrive.
 *
 * If the store does not answer, the term counts as having lasted. Its time had not run out, so only an operator could
 * have ended it, and a failure would make the caller repeat work that is done.
 *
 * @returns null if it has lasted
 */
async function lossOf(
  { signal, isOnRecord }: HeldTerm,
  onNoAnswer: (error: unknown) => void,
): Promise<{ readonly reason: unknown } | null> {
  if (isAborted(signal)) return { reason: signal.reason };
  try {
    return (await isOnRecord()) ? null : { reason: new RecordLost('it was deleted or taken') };
  } catch (error) {
    if (signal.reason instanceof RecordLost) return { reason: signal.reason };
    onNoAnswer(error);
    return null;
  }
}

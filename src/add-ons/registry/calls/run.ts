import { checkFields, checkWait, refusePromise, StateError } from '../../../runtime/index.ts';
import type { Outcome, Work } from './call.ts';
import { thrown } from './call.ts';

/** Options of `Registry.run`. */
export interface RunOptions {
  /** Rejects the call at once, and prevents further tries. Pass it to your client too, so that the work ends. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether another instance may get the call after this error. It must answer synchronously.
   *
   * @defaultValue no call is repeated
   */
  readonly retryIf?: ((error: unknown) => boolean) | undefined;
}

/** The work of `Registry.run`. @throws StateError `ERR_ARGUMENT_INVALID` */
export function runWork<Value, Result>(
  work: (instance: Value) => Result | PromiseLike<Result>,
  options: RunOptions,
): Work<Value, Result> {
  checkWait(options);
  checkFields('run', options, ['signal', 'retryIf']);
  const { retryIf, signal } = options;
  requireFunction('work', work);
  if (retryIf !== undefined) requireFunction('retryIf', retryIf);

  const send = async (value: Value): Promise<Outcome<Result>> => {
    try {
      const result = await work(value);
      return { showing: 'success', mayRepeat: false, take: () => result };
    } catch (error) {
      return failed(error, retryIf);
    }
  };
  return { signal, isHarmless: retryIf !== undefined, mayOverlap: false, send };
}

function failed(error: unknown, retryIf: RunOptions['retryIf']): Outcome<never> {
  try {
    return thrown(error, 'failure', Boolean(refusePromise('retryIf', retryIf?.(error))));
  } catch (bug) {
    return thrown(bug, 'failure');
  }
}

function requireFunction(argument: string, given: unknown): void {
  if (typeof given === 'function') return;
  throw new StateError('ERR_ARGUMENT_INVALID', `run: ${argument} must be a function`, { argument });
}

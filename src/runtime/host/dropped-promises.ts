import v8 from 'node:v8';

/**
 * Runs synchronous code of the application, and keeps the promises that it creates from ending the process. zod and Yup
 * start an asynchronous check and drop its promise, so only the engine's hook can reach that.
 *
 * The first use turns off a shortcut of V8 for `await`, as any async hook does. So ordinary reads do not use this.
 */
export function ignoringRejections<T>(run: () => T): T {
  const created: Promise<unknown>[] = [];
  const stop = watchPromises((promise) => void created.push(promise));
  try {
    return run();
  } finally {
    stop?.();
    for (const promise of created) promise.catch(() => undefined);
  }
}

/** @returns null on a runtime that lacks Node's hook */
function watchPromises(onCreated: (promise: Promise<unknown>) => void): (() => void) | null {
  try {
    return v8.promiseHooks.onInit(onCreated) as () => void;
  } catch {
    return null;
  }
}

import { CallScope, sharedState } from '../../runtime/index.ts';

/*
 * Tells a call of `withLock()` inside a lock's own work from one that merely comes while that work runs. Only the first
 * can wait for ever. All stores share this, because the inner call may use another store for the same server.
 */

/** A function that `withLock()` has started. */
export interface Work {
  readonly name: string;
  isRunning: boolean;
}

const scope = sharedState('lock work 2', () => new CallScope<readonly Work[]>());

/** The work of a lock with this name from which the present call comes, also through other locks' work. */
export function enclosingWork(name: string): Readonly<Work> | undefined {
  return enclosing().find((work) => work.name === name);
}

/** Runs a lock's work, so that {@link enclosingWork} finds it. */
export async function runWork<T>(name: string, run: () => T | PromiseLike<T>): Promise<T> {
  const work = { name, isRunning: true };
  try {
    return await scope.run([...enclosing(), work], async () => run());
  } finally {
    work.isRunning = false;
  }
}

function enclosing(): readonly Work[] {
  return scope.current?.filter(({ isRunning }) => isRunning) ?? [];
}

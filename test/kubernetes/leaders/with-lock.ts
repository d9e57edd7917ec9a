import type { Term } from '../../../src/kubernetes/index.ts';

/* The function that docs/leaders.md shows. A test keeps the two the same. */

interface Store {
  lead(office: string): AsyncIterable<Term>;
}

export async function withLock<T>(
  store: Store,
  name: string,
  work: (term: Term) => Promise<T>,
): Promise<T> {
  for await (const term of store.lead(name)) {
    const result = await work(term);
    term.signal.throwIfAborted(); // the lock was lost before the work ended
    return result;
  }
  throw new Error('the store was closed');
}

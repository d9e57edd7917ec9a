import type { Term } from './term.ts';

/** A term as a store's campaign yields it. Applications see only the {@link Term}. */
export interface HeldTerm extends Term {
  /**
   * Asks the store whether this term's key or Lease has been in place ever since the election.
   *
   * @throws TransportError if the store gives no answer within a few seconds
   */
  readonly isOnRecord: () => Promise<boolean>;
}

/** The reason of a term's signal if the store has said that its key or Lease is gone, or is another's. */
export class RecordLost extends Error {}

/** Yields each term without the parts that are internal. */
export async function* publicTerms(
  terms: AsyncIterable<HeldTerm>,
): AsyncGenerator<Term, void, undefined> {
  for await (const { revision, signal } of terms) yield { revision, signal };
}

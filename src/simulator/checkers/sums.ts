import { bytesOf } from '../../codec/index.ts';
import type { EntryStore, StoredEntry, Sum } from '../../networkdb/index.ts';
import { digestOf } from '../trace.ts';
import type { Checker } from './checker.ts';
import { CheckError } from './checker.ts';
import type { Fact, SumFact } from './facts.ts';
import { factText } from './facts.ts';

/*
 * Nodes skip a repair when their checksums are equal, so two rules must hold:
 *
 * - a sum that a node updates with each change equals the sum recomputed from its tables;
 * - equal sums mean equal states, across all nodes, networks and moments of a run. Networks count too,
 *   because a probe carries one total for all of them.
 *
 * A state is identified by a SHA-256 of its entries, which shares no code with the checksum.
 */

/** Checks the checksums that nodes compare. */
export class SumsChecker implements Checker {
  readonly name = 'sums';
  readonly #firstBySum = new Map<string, SumFact>();

  see(fact: Fact): void {
    if (fact.kind !== 'sum') return;
    if (fact.sum !== fact.recomputed) {
      this.#fail(fact, `a kept sum equals the recomputed one, which is ${fact.recomputed}`);
    }
    const first = this.#firstBySum.get(fact.sum);
    if (first === undefined) this.#firstBySum.set(fact.sum, fact);
    else if (first.state !== fact.state) {
      this.#fail(fact, `equal sums mean equal states, and at ${factText(first).trim()}`);
    }
  }

  #fail(fact: SumFact, expected: string): never {
    throw new CheckError({ checker: this.name, expected, found: factText(fact).trim() });
  }
}

/** Reads the sums of one node's tables. */
export class SumSampler {
  /** Stays null for a node of the first release, which has no sums. */
  store: EntryStore | null = null;
  /** The last sampled sum of each space, or null if its entries have changed since. */
  readonly #sampled = new Map<string, string | null>();

  /** Marks a space for the next sample. */
  changed(space: string): void {
    this.#sampled.set(space, null);
  }

  /** Yields a fact for each space whose entries or sum changed since the last sample. */
  *sample(at: Pick<SumFact, 'life' | 'atMs'>): Generator<SumFact, void> {
    const { store } = this;
    if (store === null) return;
    for (const [space, last] of this.#sampled) {
      const sum = totalOf([store.sumOf(space)]);
      if (sum === last) continue;
      this.#sampled.set(space, sum);
      const entries = store
        .snapshot({ network: space })
        .flatMap((table) => Array.from(table.entries.entries(), ([, entry]) => entry))
        .filter(isSummed);
      const state = digestOf(entries.map(entryDigest).join());
      yield { kind: 'sum', ...at, what: space, sum, recomputed: totalOf(entries), state };
    }
  }
}

/** Sums leave out only the entries of absent owners and tombstones that are close to expiry. */
function isSummed({ group, isDeleted, isCounted }: StoredEntry): boolean {
  return group.state === 'present' && (!isDeleted || isCounted);
}

function totalOf(sums: readonly Readonly<Sum>[]): string {
  const half = (name: keyof Sum): string =>
    sums.reduce((total, sum) => (total + sum[name]) >>> 0, 0).toString(16);
  return `${half('hashA')}-${half('hashB')}`;
}

/** Entries are immutable, so each is hashed once. */
const digests = new WeakMap<StoredEntry, string>();

function entryDigest(entry: StoredEntry): string {
  let digest = digests.get(entry);
  if (digest === undefined) {
    const { network, table, key, owner, time, isDeleted } = entry;
    const fields = JSON.stringify([network, table, key, owner, time, isDeleted]);
    digest = digestOf(fields, isDeleted ? '' : bytesOf(entry.value));
    digests.set(entry, digest);
  }
  return digest;
}

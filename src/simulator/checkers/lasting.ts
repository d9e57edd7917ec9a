import type { Checker } from './checker.ts';
import { CheckError } from './checker.ts';
import type { Fact, LastingFact } from './facts.ts';
import { factText, placeText, versionText } from './facts.ts';
import { compareVersions } from './version-order.ts';

/*
 * Checks the guarantees of network-owned tables on every change at every member. A key never reverts
 * to an older version, regardless of churn or delay, and no member of the network forgets an entry
 * or a tombstone. `problems` checks that all members eventually hold the same entries.
 */

type Entries = Map<string, LastingFact>;

/** Checks the entries that belong to networks. */
export class LastingChecker implements Checker {
  readonly name = 'lasting';
  /** By life and network. */
  readonly #held = new Map<string, Map<string, Entries>>();

  see(fact: Fact): void {
    if (fact.kind === 'end') this.#held.delete(fact.life);
    else if (
      fact.kind === 'attachment' &&
      fact.isOwn &&
      fact.state === 'left' &&
      fact.isKeeper !== true
    ) {
      this.#held.get(fact.life)?.delete(fact.network);
    } else if (fact.kind === 'lasting') this.#changed(fact);
  }

  /** Lists the differences between members of each network. `networks` maps each life to its networks. */
  problems(networks: ReadonlyMap<string, readonly string[]>): string[] {
    const newest = new Map<string, Entries>();
    for (const [life, joined] of networks) {
      for (const network of joined) {
        const all = newest.getOrInsertComputed(network, () => new Map());
        for (const [id, fact] of this.#entriesOf(life, network)) {
          const other = all.get(id);
          if (other === undefined || compareVersions(fact, other) > 0) all.set(id, fact);
        }
      }
    }
    return [...networks].flatMap(([life, joined]) =>
      joined.flatMap((network) =>
        [...(newest.get(network) ?? [])].flatMap(([id, fact]) => {
          const held = this.#entriesOf(life, network).get(id);
          if (held !== undefined && compareVersions(held, fact) === 0) return [];
          const has = held === undefined ? 'nothing' : versionText(held);
          return [`${placeText(fact)}: ${life} has ${has}, but it is ${versionText(fact)}`];
        }),
      ),
    );
  }

  #changed(fact: LastingFact): void {
    const entries = this.#entriesOf(fact.life, fact.network);
    const id = JSON.stringify([fact.table, fact.key]);
    const held = entries.get(id);
    if (fact.isForgotten)
      this.#fail(fact, 'no member forgets an entry that belongs to its network');
    if (held !== undefined && compareVersions(fact, held) < 0) {
      this.#fail(fact, `a key never returns to an older version, and it was ${versionText(held)}`);
    }
    entries.set(id, fact);
  }

  #entriesOf(life: string, network: string): Entries {
    const networks = this.#held.getOrInsertComputed(life, () => new Map());
    const entries = networks.getOrInsertComputed(network, () => new Map());
    return entries;
  }

  #fail(fact: Fact, expected: string): never {
    throw new CheckError({ checker: this.name, expected, found: factText(fact).trim() });
  }
}

import type { Checker } from './checker.ts';
import { CheckError } from './checker.ts';
import type { Fact, SizeFact } from './facts.ts';
import { factText } from './facts.ts';

/*
 * No size exceeds its cap (docs/reference/limits.md). In a calm period, queues drain and held state does not grow.
 */

/** Checks the size of every bounded collection. */
export class SizesChecker implements Checker {
  readonly name = 'sizes';
  readonly #last = new Map<string, Map<string, SizeFact>>();
  /** The peak of each `held` size per life in the current calm period. */
  readonly #peaks = new Map<string, number>();
  #isCalm = false;
  #isStill = false;

  see(fact: Fact): void {
    if (fact.kind === 'calm') {
      this.#isCalm = fact.isCalm;
      this.#isStill = fact.isStill;
      // Sizes from before the calm period are not a valid baseline.
      this.#last.clear();
      this.#peaks.clear();
    } else if (fact.kind === 'end') this.#last.delete(fact.life);
    else if (fact.kind === 'size') this.#sized(fact);
  }

  /** Lists the queues that are not empty. */
  problems(): string[] {
    const sizes = [...this.#last.values()].flatMap((of) => [...of.values()]);
    const waiting = sizes.filter(({ sort, size }) => sort === 'queue' && size > 0);
    return waiting.map(({ life, what, size }) => `${life} still has ${size} ${what}`);
  }

  #sized(fact: SizeFact): void {
    const { life, what, size, cap, sort } = fact;
    if (size > cap) this.#fail(fact, `there are never more than ${cap} ${what}`);
    const sizes = this.#last.getOrInsertComputed(life, () => new Map());
    const last = sizes.get(what)?.size;
    sizes.set(what, fact);
    if (!this.#isCalm || sort !== 'held') return;
    const id = JSON.stringify([life, what]);
    const before = (this.#isStill ? last : this.#peaks.get(id)) ?? Infinity;
    if (size > before) {
      this.#fail(fact, `nothing grows while the cluster is idle, and there were ${before} ${what}`);
    }
    this.#peaks.set(id, Math.max(size, this.#peaks.get(id) ?? 0));
  }

  #fail(fact: SizeFact, expected: string): never {
    throw new CheckError({ checker: this.name, expected, found: factText(fact).trim() });
  }
}

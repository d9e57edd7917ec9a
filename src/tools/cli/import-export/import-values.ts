import { counted } from '../../survey/index.ts';
import type { Actor } from '../actors.ts';
import type { Judged, Objection } from '../judges.ts';
import { adviceOn, excusedText, objectionText } from '../judges.ts';

/** A change, with its line in the backup, and whether the key has that value already. A delete has neither. */
type Line = Judged & { readonly line?: number | undefined; readonly isUnchanged?: boolean };

/** The first of the values that members cannot read, and the number of all. */
interface Tally {
  readonly named: Named[];
  count: number;
}

/** The changed values of one table from which the same members were excused. */
interface Excusal {
  readonly first: Line;
  readonly members: readonly string[];
  more: number;
}

interface Named {
  readonly change: Line;
  readonly objection: Objection;
}

/** What the members of one network say about the values of a backup. */
export class ImportValues {
  /** The tables that no member could judge. */
  readonly unjudged: Set<string> = new Set();
  readonly #actor: Actor;
  readonly #refused: Tally = { named: [], count: 0 };
  /** Unchanged values that no program has failed to read. They may belong to a service that does not run just now. */
  readonly #tolerated: Tally = { named: [], count: 0 };
  /** The refused values that would replace a readable one. */
  readonly #losses: Tally = { named: [], count: 0 };
  readonly #excusals = new Map<string, Excusal>();
  /** The first value that a limit has kept a member from checking. */
  #unchecked: Named | undefined;

  constructor(actor: Actor) {
    this.#actor = actor;
  }

  /**
   * Has the members judge a batch.
   *
   * @param asksAll - without it, only a table's first batch goes to all members, and the others to one member of
   * each service. A plain restore must not send a large backup to every member
   */
  async judge(batch: readonly Line[], asksAll: boolean): Promise<void> {
    const changes = batch.filter(({ value }) => value !== null);
    const rulings = await this.#actor.judges.judge(changes, asksAll);
    for (const [at, change] of changes.entries()) {
      const { table, isUnchanged = false } = change;
      const { verdict = 'unjudged', excused = [] } = rulings[at] ?? {};
      if (excused.length > 0 && !isUnchanged) this.#addExcusal(change, excused);
      if (verdict === 'readable') continue;
      if (verdict === 'unjudged') this.unjudged.add(table);
      else if (verdict.isUnchecked) this.#unchecked ??= { change, objection: verdict };
      else {
        const tallies = [isUnchanged && !verdict.hasFailedRead ? this.#tolerated : this.#refused];
        if (verdict.replacesReadable) tallies.push(this.#losses);
        for (const tally of tallies) {
          tally.count += 1;
          if (tally.count <= MAX_NAMED) tally.named.push({ change, objection: verdict });
        }
      }
    }
  }

  /** A sentence for each of the first values that fail the check, and one for the rest. */
  objections(verb: 'reads' | 'would read'): string[] {
    return this.#textsOf(this.#refused, verb, 'more value');
  }

  /** The same for those that would replace a readable value. */
  losses(): string[] {
    return this.#textsOf(this.#losses, 'would read', 'more value');
  }

  /** The same for the unreadable values that pass because the import leaves them unchanged. */
  tolerated(): string[] {
    return this.#textsOf(this.#tolerated, 'reads', 'more unchanged value');
  }

  /** A sentence for each group of members that was excused from changed values. */
  excusals(): string[] {
    return Array.from(this.#excusals.values(), ({ first, members, more }) =>
      excusedText(this.#placeOf(first), members, more),
    );
  }

  /** A sentence for the first value that could not be checked, if there is one. */
  unchecked(): string[] {
    return this.#unchecked === undefined ? [] : [this.#textOf(this.#unchecked, 'would read')];
  }

  /** What the operator can do about a failed check, apart from correcting the file. */
  advice(): string[] {
    const all = [
      ...this.#refused.named,
      ...(this.#unchecked === undefined ? [] : [this.#unchecked]),
    ];
    return [...new Set(all.flatMap(({ objection }) => adviceOn(objection)))];
  }

  #addExcusal(change: Line, members: readonly string[]): void {
    const id = JSON.stringify([change.table, members]);
    const known = this.#excusals.get(id);
    if (known === undefined) this.#excusals.set(id, { first: change, members, more: 0 });
    else known.more += 1;
  }

  #textsOf({ named, count }: Tally, verb: 'reads' | 'would read', noun: string): string[] {
    const texts = named.map((one) => this.#textOf(one, verb));
    const more = count - texts.length;
    return more === 0 ? texts : [...texts, `members cannot read ${counted(more, noun)}`];
  }

  #textOf({ change, objection }: Named, verb: 'reads' | 'would read'): string {
    return `line ${change.line ?? 0}: ${objectionText(this.#placeOf(change), verb, objection)}`;
  }

  #placeOf({ table, key }: Line): { table: string; key: string | null } {
    return { table, key: this.#actor.mayNameKeys(table) ? key : null };
  }
}

const MAX_NAMED = 20;

import type { TableLimits } from '../config.ts';
import type { TableWarnings } from '../warnings.ts';

/** The limits on what peers send. */
type PeerLimit = Exclude<keyof TableLimits, 'maxBytes' | 'maxKeptBytes'>;

/** Reports limits that are reached. */
export class LimitWarnings {
  readonly #limits: TableLimits & Record<PeerLimit, number>;
  readonly #warn: TableWarnings;
  /** The limit that most recently refused an entry. */
  #refusing: PeerLimit | null = null;

  constructor(limits: TableLimits & Record<PeerLimit, number>, warn: TableWarnings) {
    this.#limits = limits;
    this.#warn = warn;
  }

  /** @param fields - context, such as the affected node or network */
  reached(name: PeerLimit, fields: Readonly<Record<string, unknown>> = {}): void {
    if (name === 'maxEntries' || name === 'maxTombstones' || name === 'maxValueBytes')
      this.#refusing = name;
    this.#warn.tableLimit(name, this.#limits[name], fields);
  }

  /** Warns that tombstones and expired stubs have used up their budget of `maxBytes`. */
  tombstoneBytesReached(): void {
    this.#warn.tombstoneBytes(this.#limits.maxBytes ?? Infinity);
  }

  /** Warns that a repair cannot make the tables equal, because a limit refuses a member's entries. */
  diverged(node: string): void {
    const name = this.#refusing;
    if (name !== null) this.#warn.tablesDiverge(name, this.#limits[name], node);
  }
}

import type { Uses } from '../../replica/context.ts';
import type { SavedEntry, StoredEntry } from '../../store/entry.ts';
import { locationKey } from '../../store/map-keys.ts';
import { endOf, isExpiredStub } from '../../store/expired-stubs.ts';
import { isExpiring, networkOf } from '../../store/keyspaces.ts';
import { compareText } from '../../store/text-order.ts';
import { canBeCut, isEmptyLine } from './damaged-lines.ts';
import type { Sorting, Span } from './shrink.ts';
import { roleOf } from './tables-file-text.ts';

/*
 * Decides which lines a full tables file can lose without losing a saved entry. A line can go if a newer line of its
 * key is in the file, or if its entry has since been deleted or has expired. A line whose successor is only in
 * memory must stay until that has been appended.
 */

type Context = Uses<'store'>;

interface Line extends Span {
  /**
   * A `dropped` line may simply be overwritten when the file shrinks. A `struck` line goes too, but must be turned into
   * a comment before any line moves (`shrink.ts`).
   */
  fate: 'kept' | 'struck' | 'dropped';
  /** For an entry: its network, and whether it has the mark of `waiting-marks.ts`. */
  of?: { readonly network: string; readonly isMarked: boolean };
}

/** The newest line of a key so far. */
interface Newest {
  readonly line: Line;
  readonly time: number;
  readonly owner: string;
  readonly deadline: number;
}

/** Decides which lines of a file are still needed, once its entries have been merged into the store. */
export class LineSorter {
  /**
   * The tombstones and expired stubs (`store/expired-stubs.ts`) that must be appended, because the lines with the
   * values of their keys are dropped.
   */
  readonly endings: StoredEntry[] = [];
  readonly #state: Context;
  readonly #givenUp: WeakSet<StoredEntry>;
  readonly #lines: Line[] = [];
  readonly #entries = new Map<string, Newest>();
  readonly #notes = new Map<string, Line>();
  readonly #versions = new Set<string>();
  readonly #smaller = new Map<string, StoredEntry>();
  /** The latest unreadable line, until the next one shows whether it was only cut short. */
  #unreadable: Line | null = null;

  /** @param givenUp - tombstones whose keys need no line at all */
  constructor(state: Context, givenUp: WeakSet<StoredEntry>) {
    this.#state = state;
    this.#givenUp = givenUp;
  }

  /** Unsaved values that are smaller than the saved ones. Once they are appended, more lines can go. */
  get smaller(): readonly StoredEntry[] {
    return [...this.#smaller.values()];
  }

  /** The networks whose last kept entry is marked, so that the shrunk file would not count as their copy. */
  get markedNetworks(): string[] {
    const last = new Map<string, boolean>();
    for (const { fate, of } of this.#lines)
      if (of && fate === 'kept') last.set(of.network, of.isMarked);
    return [...last].flatMap(([network, isMarked]) => (isMarked ? network : []));
  }

  /** Whether the file's newest line for an entry's key holds exactly this version of the entry. */
  has(entry: StoredEntry): boolean {
    const { keyspace, time, owner, isDeleted, value } = entry;
    const newest = this.#entries.get(locationKey(entry));
    const deadline = isExpiring(keyspace) && !isDeleted ? endOf(value) : 0;
    return newest?.time === time && newest.owner === owner && newest.deadline === deadline;
  }

  /** Takes the next line. @param text - with its line feed, if it has one */
  add({ start, end }: Span, text: string): void {
    if (isEmptyLine(text)) return void (this.#unreadable = null);
    const role = roleOf(text);
    const line: Line = { start, end, fate: 'kept' };
    if (role.kind === 'cut' && this.#unreadable !== null) this.#unreadable.fate = 'struck';
    this.#unreadable = role.kind === 'unreadable' && canBeCut(text) ? line : null;
    if (role.kind === 'cut' || role.kind === 'spare') return;
    if (role.kind === 'version') {
      if (this.#versions.has(text)) return;
      this.#versions.add(text);
    }
    this.#lines.push(line);
    // A damaged line stays, because it tells readers that the file may lack entries.
    if (role.kind === 'unreadable' && !text.endsWith('\n')) line.fate = 'struck';
    if (role.kind === 'seen') line.fate = 'struck';
    if (role.kind === 'entry') this.#addEntry(line, role.entry);
    if (role.kind !== 'note') return;
    const earlier = this.#notes.get(role.subject);
    if (earlier !== undefined) earlier.fate = 'struck';
    this.#notes.set(role.subject, line);
  }

  /**
   * Returns which lines to keep and which to turn into comments. Returns null if no line gave the format's version, as
   * happens if the file is in another text encoding.
   */
  result(): Sorting | null {
    if (this.#versions.size === 0) return null;
    return {
      kept: this.#lines.filter(({ fate }) => fate === 'kept'),
      struck: this.#lines.filter(({ fate }) => fate === 'struck'),
    };
  }

  #addEntry(line: Line, { address, isMarked, version }: SavedEntry): void {
    const { keyspace, table, key } = address;
    line.of = { network: networkOf(keyspace), isMarked: isMarked === true };
    const { time, owner, isDeleted, value } = version;
    const location = locationKey(address);
    const isTimed = isExpiring(keyspace) && !isDeleted;
    const found = { line, time, owner, deadline: isTimed ? endOf(value) : 0 };
    const earlier = this.#entries.get(location);
    if (earlier !== undefined) {
      const order =
        time - earlier.time ||
        compareText(owner, earlier.owner) ||
        found.deadline - earlier.deadline;
      // Turn the older line into a comment first. Otherwise its value would return if a crash left it without the newer
      // line.
      (order < 0 ? line : earlier.line).fate = 'struck';
      if (order < 0) return;
    }
    this.#entries.set(location, found);
    this.#smaller.delete(location);
    const held = this.#state.store.get(keyspace, table, key);
    const hasValue = !isDeleted && !(isTimed && isExpiredStub(value));
    if (held === undefined || this.#givenUp.has(held)) line.fate = 'dropped';
    else if (hasValue && !held.isLive) {
      line.fate = 'dropped';
      this.endings.push(held);
    } else if (hasValue && held.valueBytes < value.length) this.#smaller.set(location, held);
  }
}

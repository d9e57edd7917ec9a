import type { GossipError } from '../../runtime/index.ts';
import { checkFields, StateError } from '../../runtime/index.ts';
import type { Change, ClusterChange, Notice } from './change.ts';
import type { TableCodec } from './codecs.ts';
import { decodeValue } from './codecs.ts';
import type { EntryAddress } from '../store/entries/entry.ts';
import { toChange } from './change.ts';
import type { RadixRange } from '../store/radix.ts';
import type { EntryView, FrozenView } from './table-view.ts';

/*
 * Entries with decoded values.
 *
 * A value that the codec cannot decode is treated as absent, counted and reported. One bad writer must
 * not cause exceptions or end watches on every node. So a watch reports a delete when an entry becomes
 * unreadable, and a create when it becomes readable.
 */

/** An entry with its value. */
export interface TableEntry<T> {
  readonly key: string;
  readonly value: T;
  /** The member that wrote it. */
  readonly owner: string;
  /** Lamport time of the write. */
  readonly time: number;
}

/** A value that the codec of a table could not read. */
export interface Unreadable extends EntryAddress {
  /** The member that wrote it. */
  readonly owner: string;
  readonly bytes: Uint8Array;
  /** `ERR_TABLE_CODEC`, caused by the codec's error. */
  readonly error: GossipError;
}

/** A key range and direction. Omitted fields do not restrict it. */
export interface KeyRange extends RadixRange {
  /** Maximum number of entries, 0 or more. */
  readonly limit?: number | undefined;
}

/** Reads values, and reports those it cannot read. */
export class ValueReader<T> {
  readonly #codec: TableCodec<T>;
  readonly #report: (unreadable: Unreadable) => void;

  /** @param report - must not throw */
  constructor(codec: TableCodec<T>, report: (unreadable: Unreadable) => void) {
    this.#codec = codec;
    this.#report = report;
  }

  /** Decodes an entry, or returns undefined if it is unreadable. */
  entry(view: EntryView): TableEntry<T> | undefined {
    const { key, owner, time } = view;
    const decoded = this.#decode(view, view.value);
    return decoded === null ? undefined : Object.freeze({ key, value: decoded.value, owner, time });
  }

  /** Decodes entries, skipping unreadable ones. */
  *entries(views: Iterable<EntryView>, limit: number = Infinity): Generator<TableEntry<T>, void> {
    if (limit <= 0) return;
    let count = 0;
    for (const view of views) {
      const entry = this.entry(view);
      if (entry === undefined) continue;
      yield entry;
      count += 1;
      if (count >= limit) return;
    }
  }

  /** Decodes a change, or returns null if it affects no readable value. */
  change(notice: Notice): Change<T> | null {
    const change = toChange(notice);
    switch (change.kind) {
      case 'resync':
        return change;
      case 'create':
        return this.#between(change, null, this.#decode(change, change.value));
      case 'update': {
        const previous = this.#decode(change, change.previous, true);
        return this.#between(change, previous, this.#decode(change, change.value));
      }
      case 'delete':
        return this.#between(change, this.#decode(change, change.previous, true), null);
      case 'nodeJoin':
      case 'nodeUpdate':
      case 'nodeGone':
        return null;
    }
  }

  #between(
    change: Exclude<ClusterChange, { kind: `node${string}` | 'resync' }>,
    previous: Decoded<T> | null,
    current: Decoded<T> | null,
  ): Change<T> | null {
    const { network, table, key, owner } = change;
    const base = { network, table, key, owner };
    if (current !== null && change.kind !== 'delete') {
      const { value } = current;
      const { time } = change;
      return previous === null
        ? Object.freeze({ kind: 'create', ...base, time, value })
        : Object.freeze({ kind: 'update', ...base, time, value, previous: previous.value });
    }
    if (previous === null) return null;
    return Object.freeze({ kind: 'delete', ...base, previous: previous.value });
  }

  /** @param isKnown - true for a previous value, which was already reported */
  #decode(
    at: EntryAddress & { readonly owner: string },
    bytes: Uint8Array,
    isKnown = false,
  ): Decoded<T> | null {
    try {
      return { value: decodeValue(this.#codec, bytes) };
    } catch (error) {
      const { network, table, key, owner } = at;
      if (!isKnown) {
        const about = { network, table, key, owner, bytes, error: error as GossipError };
        this.#report(Object.freeze(about));
      }
      return null;
    }
  }
}

interface Decoded<T> {
  readonly value: T;
}

/**
 * A point-in-time view of a table, unaffected by later writes, failures and leaves.
 *
 * Taking a snapshot has no per-entry cost. Holding it keeps replaced entries in memory.
 */
export class TableSnapshot<T> {
  readonly #view: FrozenView;
  readonly #reader: ValueReader<T>;

  constructor(view: FrozenView, reader: ValueReader<T>) {
    this.#view = view;
    this.#reader = reader;
  }

  /** Number of visible entries, including those with unreadable values. */
  get size(): number {
    return this.#view.size;
  }

  /** Returns a key's value, or undefined if it is absent or unreadable. Linear in the key length. */
  get(key: string): T | undefined;
  /** The value with its owner and time. */
  get(key: string, options: { readonly detail: true }): TableEntry<T> | undefined;
  get(key: string, options?: { readonly detail: true }): T | TableEntry<T> | undefined {
    const view = this.#view.get(key);
    const entry = view === undefined ? undefined : this.#reader.entry(view);
    return options?.detail === true ? entry : entry?.value;
  }

  /** Whether the key had a visible entry. */
  has(key: string): boolean {
    return this.#view.get(key) !== undefined;
  }

  /** Iterates lazily over the entries, in UTF-8 byte order of the keys. */
  entries(range: KeyRange = {}): Generator<TableEntry<T>, void> {
    const checked = checkRange(range);
    return this.#reader.entries(this.#view.entries(checked), checked.limit);
  }
}

/**
 * Validates a range.
 *
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 */
export function checkRange(range: KeyRange): KeyRange {
  const given = (range as KeyRange | null) ?? { limit: -1 };
  checkFields('range', given, ['prefix', 'from', 'to', 'limit', 'reverse']);
  const { prefix, from, to, limit, reverse } = given as Record<keyof KeyRange, unknown>;
  const isText = [prefix, from, to].every((name) => name === undefined || typeof name === 'string');
  const isCount = limit === undefined || (Number.isSafeInteger(limit) && Number(limit) >= 0);
  const isFlag = reverse === undefined || typeof reverse === 'boolean';
  if (isText && isCount && isFlag) return given;
  const text = !isText
    ? 'prefix, from and to of a range must be text'
    : isCount
      ? 'reverse of a range must be true or false'
      : 'limit of a range must be an integer of 0 or more';
  throw new StateError('ERR_ARGUMENT_INVALID', text, { limit, reverse });
}

import type { SavedEntry, StoredEntry } from '../../store/entry.ts';
import type { TableLocation } from '../../store/map-keys.ts';
import { TableMap } from '../../store/map-keys.ts';

/*
 * Estimates how large a new tables file would be, without formatting the entries. An entry's weight is the size of its
 * key and value, plus a constant. Its line can be far longer, because binary values take two digits per byte and JSON
 * escapes characters. So each table's weight is multiplied by the ratio of real size to weight in the lines that were
 * read or written for it.
 *
 * In practice, a line takes 80 to 110 bytes besides its key and value.
 */

/** About what a line takes besides its key and value. */
export const LINE_BYTES = 80;

interface Tally {
  /** The weight of the entries in the store. */
  held: number;
  /** The weight and the size of the lines that were read or written. */
  lineWeight: number;
  lineBytes: number;
}

/** The size that the store's lasting entries (those with `lifetime: 'network'`) and tombstones need in the file. */
export class NeededSize {
  bytes = 0;
  /** The total weight of those entries. */
  weight = 0;
  readonly #values = new TableMap<Tally>();
  readonly #deletes = new TableMap<Tally>();

  /** Counts an entry that enters or leaves the store. */
  count(entry: StoredEntry, change: 1 | -1): void {
    const tables = entry.isDeleted ? this.#deletes : this.#values;
    let tally = tables.get(entry);
    if (tally === undefined) tables.set(entry, (tally = { held: 0, lineWeight: 1, lineBytes: 1 }));
    const weight = change * weightOf(entry);
    this.weight += weight;
    this.bytes -= bytesOf(tally);
    tally.held += weight;
    this.bytes += bytesOf(tally);
    if (tally.held === 0) tables.delete(entry);
  }

  /** Learns from a line that was written. */
  wrote(entry: StoredEntry, lineBytes: number): void {
    this.#learn(entry, entry.isDeleted, weightOf(entry), lineBytes);
  }

  /** Learns from a line that was merged into the store. @returns its weight */
  read({ address, version }: SavedEntry, lineBytes: number): number {
    const weight = LINE_BYTES + address.key.length + version.value.length;
    this.#learn(address, version.isDeleted, weight, lineBytes);
    return weight;
  }

  #learn(location: TableLocation, isDeleted: boolean, weight: number, lineBytes: number): void {
    const tally = (isDeleted ? this.#deletes : this.#values).get(location);
    if (tally === undefined) return;
    this.bytes -= bytesOf(tally);
    tally.lineWeight += weight;
    tally.lineBytes += lineBytes;
    this.bytes += bytesOf(tally);
  }
}

/**
 * Returns an entry's weight. A tombstone's value does not count, because it may be kept in memory but is never saved.
 */
function weightOf({ isDeleted, key, valueBytes }: StoredEntry): number {
  return LINE_BYTES + key.length + (isDeleted ? 0 : valueBytes);
}

function bytesOf({ held, lineBytes, lineWeight }: Tally): number {
  return Math.round(held * (lineBytes / lineWeight));
}

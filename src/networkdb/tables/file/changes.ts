import { isBatchRecord } from '../../store/batches.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { locationKey } from '../../store/map-keys.ts';

/**
 * The most keys in one map. Changes are spread over many maps, because one map of a million keys would block the event
 * loop whenever it grows or shrinks.
 */
const MAP_SIZE = 16_384;

/** A change that is on its way to the file. */
export interface Change {
  readonly entry: StoredEntry;
  /**
   * Call this once the change is saved. It removes the change from the unsaved ones, unless its key has been written
   * again.
   */
  readonly settle?: () => void;
  /** Whether the changes up to this one must be on the disk before the next is written. */
  readonly endsPiece?: boolean;
}

/**
 * Unsaved changes, oldest first. A write replaces a recent one of the same key. The records of batches are synced before
 * all others, because a power cut can leave any lines of an append.
 */
export class Changes {
  #maps: Map<string, StoredEntry>[] = [];
  readonly #records = new Map<string, StoredEntry>();
  /** Whether an append may be reading the last map. */
  #isLastTaken = false;

  get size(): number {
    return this.#maps.reduce((sum, { size }) => sum + size, this.#records.size);
  }

  note(entry: StoredEntry): void {
    if (isBatchRecord(entry)) {
      // The running append lacks this record, so the batch's writes must not replace any that it has yet to read.
      if (this.#isLastTaken) this.#maps.push(new Map());
      this.#isLastTaken = false;
      return void this.#records.set(locationKey(entry), entry);
    }
    let map = this.#maps.at(-1);
    if (map === undefined || map.size >= MAP_SIZE)
      this.#maps.push((map = new Map<string, StoredEntry>()));
    map.set(locationKey(entry), entry);
  }

  /** The changes noted until now, in their latest version. */
  pending(): Iterable<Change> {
    this.#maps = this.#maps.filter(({ size }) => size > 0);
    this.#isLastTaken = true;
    return changesIn([this.#records, ...this.#maps].map((map) => [map, map.size]));
  }
}

function* changesIn(
  maps: readonly (readonly [Map<string, StoredEntry>, count: number])[],
): Generator<Change, void> {
  for (const [map, count] of maps) {
    let left = count;
    for (const [location, entry] of map) {
      if ((left -= 1) < 0) break;
      const settle = (): void => {
        if (map.get(location) === entry) map.delete(location);
      };
      yield { entry, settle, endsPiece: left === 0 && isBatchRecord(entry) };
    }
  }
}

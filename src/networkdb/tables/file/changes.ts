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
}

/** Unsaved changes, oldest first. A write replaces a recent one of the same key. */
export class Changes {
  #maps: Map<string, StoredEntry>[] = [];

  get size(): number {
    return this.#maps.reduce((sum, { size }) => sum + size, 0);
  }

  note(entry: StoredEntry): void {
    let map = this.#maps.at(-1);
    if (map === undefined || map.size >= MAP_SIZE)
      this.#maps.push((map = new Map<string, StoredEntry>()));
    map.set(locationKey(entry), entry);
  }

  /** The changes noted until now, in their latest version. */
  pending(): Iterable<Change> {
    this.#maps = this.#maps.filter(({ size }) => size > 0);
    return changesIn(this.#maps.map((map) => [map, map.size]));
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
      yield { entry, settle };
    }
  }
}

import { compareText, sortedTexts } from '../../store/text-order.ts';
import { countLeading } from '../../store/entry-pages.ts';

/** For each network, a set of nodes that can be read as a sorted list. */
export class NameLists {
  readonly #names = new Map<string, Set<string>>();
  /** The names in order, kept up to date from the first read on, and the frozen copies that readers get. */
  readonly #ordered = new Map<string, string[]>();
  readonly #frozen = new Map<string, readonly string[]>();

  /** The networks that have any node. */
  networks(): Iterable<string> {
    return this.#names.keys();
  }

  count(network: string): number {
    return this.#names.get(network)?.size ?? 0;
  }

  has(network: string, node: string): boolean {
    return this.#names.get(network)?.has(node) ?? false;
  }

  /** The nodes in name order. It is the same array until they change, so readers can cache by it. */
  list(network: string): readonly string[] {
    let frozen = this.#frozen.get(network);
    if (frozen === undefined) {
      const ordered = this.#ordered.get(network) ?? sortedTexts(this.#names.get(network) ?? []);
      frozen = Object.freeze([...ordered]);
      if (frozen.length === 0) return frozen;
      this.#ordered.set(network, ordered);
      this.#frozen.set(network, frozen);
    }
    return frozen;
  }

  /** Call this only for a node that is not listed. */
  add(network: string, node: string): void {
    this.#names.getOrInsertComputed(network, () => new Set()).add(node);
    const ordered = this.#ordered.get(network);
    ordered?.splice(placeIn(ordered, node), 0, node);
    this.renew(network);
  }

  /** @returns whether the node was listed */
  delete(network: string, node: string): boolean {
    const names = this.#names.get(network);
    if (names?.delete(node) !== true) return false;
    const ordered = this.#ordered.get(network);
    ordered?.splice(placeIn(ordered, node), 1);
    if (names.size === 0) {
      this.#names.delete(network);
      this.#ordered.delete(network);
    }
    this.renew(network);
    return true;
  }

  /** Makes the next `list()` return a new array. */
  renew(network: string): void {
    this.#frozen.delete(network);
  }
}

/** The index that a name has in a sorted list, or would have. */
function placeIn(names: readonly string[], name: string): number {
  return countLeading(names, (other) => compareText(other, name) < 0);
}

import type { RadixRange, RadixSnapshot } from '../../../src/networkdb/store/radix.ts';
import { RadixTree } from '../../../src/networkdb/store/radix.ts';

/** A leaf with a value, so that a tree can be compared with a `Map`. */
export interface Pair<V> {
  readonly key: string;
  readonly value: V;
}

export type Reader<V> = RadixTree<Pair<V>> | RadixSnapshot<Pair<V>>;

/** Sets a key. @returns its previous value */
export function put<V>(tree: RadixTree<Pair<V>>, key: string, value: V): V | undefined {
  return tree.set({ key, value })?.value;
}

export function pairsOf<V>(reader: Reader<V>, range?: RadixRange): [string, V][] {
  const snapshot = reader instanceof RadixTree ? reader.snapshot() : reader;
  return Array.from(snapshot.range(range), ({ key, value }) => [key, value]);
}

import type { RadixRange, RadixSnapshot } from '../../../src/networkdb/store/radix.ts';
import { RadixTree, utf8Bytes, utf8Text } from '../../../src/networkdb/store/radix.ts';

/** A leaf with a value, so that a tree can be compared with a `Map`. */
export interface Pair<V> {
  readonly text: string;
  readonly value: V;
}

export type Reader<V> = RadixTree<Pair<V>> | RadixSnapshot<Pair<V>>;

/** Sets a key. @returns its previous value */
export function put<V>(tree: RadixTree<Pair<V>>, key: string, value: V): V | undefined {
  return tree.set({ text: utf8Bytes(key), value })?.value;
}

export function pairsOf<V>(reader: Reader<V>, range?: RadixRange): [string, V][] {
  const snapshot = reader instanceof RadixTree ? reader.snapshot() : reader;
  return Array.from(snapshot.range(range), ({ text, value }) => [utf8Text(text), value]);
}

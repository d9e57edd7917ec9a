import type { Space } from '../../codec/index.ts';

/** Combines network, table and key into one map key. */
export function placeKey(place: {
  readonly space: Space;
  readonly table: string;
  readonly key: string;
}): string {
  return tupleKey(place.space, tupleKey(place.table, place.key));
}

/** Combines two strings into a collision-free map key. */
export function tupleKey(first: string, second: string): string {
  return `${first.length}:${first}${second}`;
}

/** Changes the count of a name, and forgets the name at zero. */
export function tally(counts: Map<string, number>, name: string, change: number): void {
  const count = (counts.get(name) ?? 0) + change;
  if (count > 0) counts.set(name, count);
  else counts.delete(name);
}

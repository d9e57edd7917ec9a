import type { Address } from '../../../runtime/index.ts';
import type { Uses } from '../context.ts';

/*
 * Two members are on one machine if they have the same address, or announce the same id (`kinds.ts`). So a wrong id is
 * hardly worse than none. Sandboxes that each invent one count by their addresses, and among clones that all have the
 * same, the copies still go to two addresses.
 */

/** Where a member runs, or ran. */
export interface Place {
  readonly address: Pick<Address, 'host'>;
  /** The id of its machine, or 0 if it announces none. */
  readonly machine: number;
}

/** How far apart two members are. The further, the fewer faults take both. */
export const APART = { nobody: 0, process: 1, address: 2, machine: 3 } as const;

/** One of {@link APART}. Of a member that is not listed, nothing shows that it is on another machine. */
export function apart({ nodes }: Uses<'nodes'>, one: string, other: string): number {
  const a = nodes.get(one);
  const b = nodes.get(other);
  if (a === undefined || b === undefined) return APART.address;
  if (a.address.host === b.address.host) return APART.process;
  return a.machine !== 0 && a.machine === b.machine ? APART.address : APART.machine;
}

/** How far the furthest of some members is from this node. */
export function furthest(state: Uses<'localName' | 'nodes'>, members: readonly string[]): number {
  let most: number = APART.nobody;
  for (const member of members) {
    most = Math.max(most, apart(state, state.localName, member));
    if (most === APART.machine) break;
  }
  return most;
}

/** On how many machines some members are. */
export function countMachines(places: Iterable<Place>): number {
  const idAt = new Map<string, number>();
  for (const { address, machine } of places)
    idAt.set(address.host, idAt.get(address.host) || machine);
  return new Set(idAt.entries().map(([host, id]) => id || host)).size;
}

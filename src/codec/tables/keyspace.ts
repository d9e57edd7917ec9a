declare const KEYSPACE: unique symbol;

/**
 * The name of one of the four keyspaces in which a network keeps its entries; see `networkdb/store/keyspaces.ts`.
 * The brand keeps a network's name from being passed in its place, which would miss three of the four.
 */
export type Keyspace = string & { readonly [KEYSPACE]: true };

/** Takes a name from the wire or a file as a keyspace. Every text names one. */
export function asKeyspace(name: string): Keyspace {
  return name as Keyspace;
}

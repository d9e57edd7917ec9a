import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';
import { isLasting, networkOf } from '../../store/keyspaces.ts';

/*
 * A flush waits for a disk only if it covers a lasting write that no earlier flush has seen saved. So this node remembers
 * its latest such write to each table.
 */

type Context = Uses<'localName' | 'networks' | 'store'>;

/** This node's latest lasting write to a table. */
export interface LatestWrite {
  /** The store's `putCount` after it. */
  readonly number: number;
  /** The members whose files have it. */
  saved: readonly string[] | null;
}

/** Beyond this many tables of a network, the writes to further ones count as writes to all. */
const MAX_TABLES = 256;
const ALL_TABLES = '';

/** The lasting writes that flushes are about. */
export class LatestWrites {
  readonly #tables: PerNetwork<Map<string, LatestWrite>>;

  constructor({ localName, networks, store }: Context) {
    this.#tables = networks.untilReaped(() => new Map<string, LatestWrite>());
    store.watchers.push({
      stored: ({ isTouchedHere, keyspace, owner, table }) => {
        if (!isLasting(keyspace) || (owner !== localName && !isTouchedHere)) return;
        const network = networkOf(keyspace);
        // The tables file restores its entries before any join.
        if (!networks.has(network)) return;
        const tables = this.#tables.of(network);
        const name = tables.size < MAX_TABLES || tables.has(table) ? table : ALL_TABLES;
        tables.set(name, { number: store.putCount, saved: null });
      },
    });
  }

  /** @param tables - undefined for all */
  of(network: string, tables: readonly string[] | undefined): LatestWrite[] {
    const known = this.#tables.get(network);
    if (known === undefined) return [];
    if (tables === undefined) return [...known.values()];
    return [...tables, ALL_TABLES].flatMap((name) => known.get(name) ?? []);
  }
}

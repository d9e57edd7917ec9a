import type { Network, Table } from '../../networkdb/index.ts';
import { REGISTRY_PREFIXES } from '../../networkdb/index.ts';

/*
 * An instance has an ephemeral entry in one of two tables. Its key is the member's name, and its value is what the
 * service's codec encodes. The number in a table's name is the version of that format.
 *
 *   registry:1:SERVICE           while it should get requests
 *   registry-failing:1:SERVICE   after a failed check has ended that
 *
 * A reader can see both entries for a moment. The first one then counts. The node knows these names
 * (`networkdb/store/headroom.ts`), so that an entry can move between them in full tables too.
 */

/** The tables of one service. */
export type Tables = Readonly<Record<'listed' | 'failing', Table<Uint8Array>>>;

/** The name of the table of a service's listed instances. */
export function tableOf(service: string): string {
  return REGISTRY_PREFIXES.listed + service;
}

/** Opens the tables of a service. */
export function tablesOf(network: Network, service: string): Tables {
  return {
    listed: network.table(tableOf(service)),
    failing: network.table(REGISTRY_PREFIXES.failing + service),
  };
}

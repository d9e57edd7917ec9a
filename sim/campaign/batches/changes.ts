import type { Network, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';

/*
 * The changes that members make, and what a reader must find of them. A plan is changed again and again, by any member.
 * A tenant is created once, with many entries and a secret, which a plain delete may revoke later.
 */

/** Outlasts a run by any of its clocks. */
const TTL_MS = 30 * 86_400_000;

export const TABLE_NAMES = ['accounts', 'keys', 'trials', 'secrets'] as const;

export type Tables = Readonly<Record<(typeof TABLE_NAMES)[number], Table<string>>>;

export interface Tenant {
  readonly name: string;
  /** How many entries it has in each of three tables. */
  readonly size: number;
  /** The machines that are known to have it, once a flush has confirmed it. It must survive while there is one. */
  readonly copies: Set<string>;
  /** The same for the delete of its secret. Null until somebody has made that. */
  revocation: Set<string> | null;
}

export const PLANS = ['plan-a', 'plan-b'] as const;

export function tablesOn(network: Network): Tables {
  const lasting = (name: string): Table<string> =>
    network.table(name, utf8(), { lifetime: 'network' });
  return {
    accounts: lasting('accounts'),
    keys: lasting('keys'),
    trials: network.table('trials', utf8(), { lifetime: 'network', ttlMs: TTL_MS }),
    secrets: lasting('secrets'),
  };
}

function spanned({ accounts, keys, trials }: Tables): Table<string>[] {
  return [accounts, keys, trials];
}

/** @param value - null deletes the plan */
export function changePlan(tables: Tables, plan: string, value: string | null): void {
  for (const table of spanned(tables)) {
    if (value === null) table.delete(plan);
    else table.set(plan, value);
  }
}

export function planIn(tables: Tables, plan: string): (string | undefined)[] {
  return spanned(tables).map((table) => table.get(plan));
}

export function secretOf({ name }: Tenant): string {
  return `the secret of ${name}.`;
}

export function createTenant(tables: Tables, tenant: Tenant, valueBytes: number): void {
  for (const table of spanned(tables))
    for (let at = 0; at < tenant.size; at += 1)
      table.create(`${tenant.name}:${at}`, 'x'.repeat(valueBytes));
  tables.secrets.set(tenant.name, secretOf(tenant));
}

/** How much of a tenant a member has, apart from its secret. */
export function shareOf(tables: Tables, { name, size }: Tenant): 'none' | 'a part' | 'all' {
  const count = spanned(tables).reduce((sum, it) => sum + it.count({ prefix: `${name}:` }), 0);
  if (count === 0) return 'none';
  return count === 3 * size ? 'all' : 'a part';
}

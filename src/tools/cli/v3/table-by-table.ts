/**
 * A member of 3.0 gives no copy of a whole network, so it is read table by table. While it holds the network, batches
 * travel as plain writes anyway.
 *
 * @returns the scope of each table, and a checksum of all
 */
export async function tableByTable<Scope extends object>(
  network: Scope,
  tables: readonly string[],
  sumOf: (scope: Scope) => Promise<{ readonly sum?: unknown } | undefined>,
): Promise<{ readonly sum: string; readonly scopes: readonly Scope[] }> {
  const scopes = tables.map((table) => ({ ...network, table }));
  const sums: unknown[] = [];
  for (const scope of scopes) sums.push((await sumOf(scope))?.sum);
  return { sum: JSON.stringify(sums), scopes };
}

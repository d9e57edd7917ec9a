/*
 * The entries of `networkdb/registry` belong to running members. A command can only write lasting entries, and one of
 * those in such a table makes `registry()` throw on every member that has not opened the service yet.
 */

/** Whether a table holds the listed or the failing instances of a service. */
export function isRegistryTable(table: string): boolean {
  return /^registry(?:-failing)?:1:/.test(table);
}

/** Says why a command does not change such a table. */
export function registryText(table: string): string {
  return `the table ${JSON.stringify(table)} belongs to networkdb/registry, where each instance lists itself`;
}

/** What to do instead. */
export const REGISTRY_ADVICE: string = `to add an instance, run a member that calls register() for it, as in docs/use/service-discovery.md
to take one out, run: networkdb drain MEMBER`;

import { readFileSync } from 'node:fs';

/*
 * Finds the interfaces that have a default route, from two Linux routing tables:
 *
 *   /proc/net/route        name destination gateway flags refcount use metric mask …     numbers in hex
 *   /proc/net/ipv6_route   destination length source length gateway metric refcount use flags name
 */

/** Returns the names of interfaces with an active default route. Empty if the tables are unavailable. */
export function defaultRouteInterfaces(): ReadonlySet<string> {
  return new Set([
    ...defaultRoutesV4(textOf('/proc/net/route')),
    ...defaultRoutesV6(textOf('/proc/net/ipv6_route')),
  ]);
}

/** Interfaces with a default route in the text of `/proc/net/route`. */
export function defaultRoutesV4(table: string): string[] {
  return rowsOf(table).flatMap(([name, destination, , flags, , , , mask]) => {
    const isDefault = destination === '00000000' && mask === '00000000';
    return isDefault && name !== undefined && isUsable(flags) ? [name] : [];
  });
}

/** Interfaces with a default route in the text of `/proc/net/ipv6_route`. */
export function defaultRoutesV6(table: string): string[] {
  return rowsOf(table).flatMap(([destination, length, , , , , , , flags, name]) => {
    const isDefault = destination === '0'.repeat(32) && length === '00';
    return isDefault && name !== undefined && isUsable(flags) ? [name] : [];
  });
}

function isUsable(flags: string | undefined): boolean {
  const bits = Number.parseInt(flags ?? '', 16);
  return (bits & ROUTE_IS_UP) !== 0 && (bits & ROUTE_REJECTS) === 0;
}

function rowsOf(table: string): string[][] {
  return table.split('\n').map((line) => line.trim().split(/\s+/));
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return ''; // not Linux, or hidden by a sandbox
  }
}

const ROUTE_IS_UP = 0x1;
const ROUTE_REJECTS = 0x200;

import { groupBy, named } from './asking.ts';
import type { Survey, Surveyed } from './surveyed.ts';
import { isPresent } from './surveyed.ts';

/** A machine, and the members that run on it. */
export interface Machine {
  /** Its id or, if its members announce none, their address. */
  readonly machine: string;
  readonly members: readonly string[];
}

/** The machines of the members that are up, as the members count them for their two copies. */
export function machinesOf({ members }: Survey): Machine[] {
  const present = members.filter(isPresent);
  const names = machineNames(present);
  const groups = groupBy(present, ({ name }) => names.get(name) ?? '');
  return [...groups].map(([machine, same]) => ({ machine, members: same.map(({ name }) => name) }));
}

/** For each of these members, what `Machine.machine` calls its machine. */
export function machineNames(members: readonly Surveyed[]): Map<string, string> {
  const idAt = new Map<string, string | null>();
  for (const { address, machine } of members)
    idAt.set(address.host, idAt.get(address.host) ?? machine);
  return new Map(
    members.map(({ name, address }) => [name, idAt.get(address.host) ?? address.host]),
  );
}

/** One line, such as `3f09a1 (web-1, web-2), 10.0.0.7 (web-3)`. */
export function describeMachines(machines: readonly Machine[]): string {
  const [only] = machines;
  if (only !== undefined && machines.length === 1) return `${only.machine} (all members)`;
  return named(machines.map(({ machine, members }) => `${machine} (${named(members)})`));
}

import { groupBy, named } from './asking.ts';
import type { Survey } from './surveyed.ts';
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
  const idAt = new Map<string, string | null>();
  for (const { address, machine } of present)
    idAt.set(address.host, idAt.get(address.host) ?? machine);
  const groups = groupBy(present, ({ address }) => idAt.get(address.host) ?? address.host);
  return [...groups].map(([machine, same]) => ({ machine, members: same.map(({ name }) => name) }));
}

/** One line, such as `3f09a1 (web-1, web-2), 10.0.0.7 (web-3)`. */
export function describeMachines(machines: readonly Machine[]): string {
  return named(machines.map(({ machine, members }) => `${machine} (${named(members)})`));
}

import type { MemberlistConfig } from '../config/config.ts';
import type { MemberRecord } from './member.ts';
import type { MemberTable } from './member-table.ts';

/**
 * Our neighbours in the ring of members sorted by name. Nodes with the same member list see the same
 * ring. Only newcomer announcements use it; `newcomers.ts` has the measured savings.
 */
export class Neighbours {
  readonly #table: MemberTable;
  readonly #localName: string;
  #local: MemberRecord | undefined;

  constructor(table: MemberTable, localName: string) {
    this.#table = table;
    this.#localName = localName;
  }

  /** Returns the successor and the predecessor, or fewer if there are fewer than two peers. */
  both(): readonly MemberRecord[] {
    this.#local ??= this.#table.get(this.#localName);
    return this.#local === undefined ? [] : this.#table.beside(this.#local);
  }
}

/**
 * Whether newcomer announcements go around the ring. They use random gossip instead on the Go wire,
 * and when gossip rounds or prompt sends are off.
 */
export function usesRingRelay({ wire, gossip }: MemberlistConfig): boolean {
  return wire !== 'memberlist' && gossip.intervalMs !== false && gossip.prompt;
}

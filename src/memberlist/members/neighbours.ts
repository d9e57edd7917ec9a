import type { MemberlistConfig } from '../config/options.ts';
import type { MemberRecord } from './member.ts';
import type { MemberTable } from './member-table.ts';

/**
 * Our neighbours in the ring of members sorted by name. Nodes with the same member list see the same
 * ring. The result is cached until the table changes.
 */
export class Neighbours {
  readonly #table: MemberTable;
  readonly #localName: string;
  #both: readonly MemberRecord[] = [];
  /** The table version of the cached result. */
  #asOf = -1;

  constructor(table: MemberTable, localName: string) {
    this.#table = table;
    this.#localName = localName;
  }

  /** Returns the successor and the predecessor, or fewer if there are fewer than two peers. */
  both(): readonly MemberRecord[] {
    const { version } = this.#table;
    if (this.#asOf === version) return this.#both;
    this.#asOf = version;
    const local = this.#table.get(this.#localName);
    this.#both = local === undefined ? [] : this.#table.beside(local);
    return this.#both;
  }
}

/**
 * Whether newcomer announcements go around the ring. They use random gossip instead on the Go wire,
 * and when gossip rounds or prompt sends are off.
 */
export function goesRound({ wire, gossip }: MemberlistConfig): boolean {
  return wire !== 'memberlist' && gossip.intervalMs !== false && gossip.prompt;
}

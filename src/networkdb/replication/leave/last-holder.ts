import { knowsSpace } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnerGroup } from '../../store/entry.ts';
import { spacesFor } from '../../store/spaces.ts';
import type { Scope } from '../flush/link-checks.ts';
import { othersOn } from '../repair/peers.ts';

/*
 * A node that leaves a network drops its lasting entries at once, so it must already know who else holds them. A ready
 * member does. One that is still joining holds only what this node has sent to it, or what it has confirmed in a flush.
 */

type Context = Uses<'attachments' | 'localName' | 'nodes' | 'options' | 'store' | 'warn'>;

/** The lasting entries that a joining member is known to hold. */
interface Held {
  hasAll: boolean;
  /** Whether it has confirmed this node's writes to all tables, and else to which. */
  hasOwn: boolean;
  readonly ownTables: Set<string>;
}

/** Warns if this node is the last that holds some lasting entries. */
export class LastHolder {
  readonly #state: Context;
  /** By network and member, for as long as that member is joining. */
  readonly #joiners = new Map<string, Map<string, Held>>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** Notes that a member has received all lasting entries, or those of this node's writes that a flush covered. */
  noteHeld(network: string, member: string, scope: Scope): void {
    if (!this.#isJoiner(network, member)) return;
    const joiners = this.#joiners.get(network) ?? new Map<string, Held>();
    const held = joiners.get(member) ?? { hasAll: false, hasOwn: false, ownTables: new Set() };
    this.#joiners.set(network, joiners.set(member, held));
    if (scope === 'lasting') held.hasAll = true;
    else if (scope.tables === undefined) held.hasOwn = true;
    else for (const table of scope.tables) held.ownTables.add(table);
  }

  /** Call when a network's members or their standings have changed. */
  changed(network: string): void {
    const joiners = this.#joiners.get(network);
    if (joiners === undefined) return;
    for (const member of joiners.keys())
      if (!this.#isJoiner(network, member)) joiners.delete(member);
    if (joiners.size === 0) this.#joiners.delete(network);
  }

  /** Call before this node drops the lasting entries of a network. Warns of those that no other member holds. */
  warnOfLoss(network: string): void {
    const { attachments, options, store, warn } = this.#state;
    const others = othersOn(this.#state, network);
    const joiners = new Set<string>();
    let entries = 0;
    for (const space of spacesFor(network, 'network')) {
      const takers = others.filter((name) => knowsSpace(this.#state, name, space));
      if (takers.some((name) => attachments.isReady(network, name))) continue;
      const held = takers.flatMap((name) => this.#joiners.get(network)?.get(name) ?? []);
      for (const group of store.groupsOf(space)) entries += this.#countUnheld(group, held);
      for (const name of takers) joiners.add(name);
    }
    if (entries === 0) return;
    if (joiners.size > 0) warn.lastingEntriesUnsent(network, entries, [...joiners]);
    else warn.lastingEntriesLost(network, entries, options.file !== null);
  }

  #countUnheld({ liveCounts, owner }: OwnerGroup, held: readonly Held[]): number {
    const isOwn = owner === this.#state.localName;
    let count = 0;
    for (const [table, entries] of liveCounts) {
      const holds = ({ hasAll, hasOwn, ownTables }: Held): boolean =>
        hasAll || (isOwn && (hasOwn || ownTables.has(table)));
      if (!held.some(holds)) count += entries;
    }
    return count;
  }

  #isJoiner(network: string, member: string): boolean {
    const { attachments } = this.#state;
    if (attachments.isReady(network, member)) return false;
    return attachments.isParticipant(network, member) && attachments.joined(network) !== undefined;
  }
}

import { profileOf } from '../../../codec/index.ts';
import { knowsKeyspace } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnerGroup } from '../../store/entry.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import type { Scope } from '../flush/link-checks.ts';
import { othersOn } from '../sync/peers.ts';

/*
 * A node that leaves a network drops its lasting entries (`lifetime: 'network'`) at once, so it must already know who
 * else holds them. A ready member, which has finished its join, holds them all. One that is still joining holds only
 * what this node has sent to it, or what it has confirmed in a flush.
 *
 * A draining member may be stopping, and may have handed its entries over to this very node. It may also stay, or hand
 * them to another member. So if only draining members hold the entries that this node drops, this node warns only if
 * all those members go soon afterwards.
 */

type Context = Uses<'attachments' | 'clock' | 'localName' | 'nodes' | 'options' | 'store' | 'warn'>;

/** The lasting entries that a joining member is known to hold. */
interface Held {
  hasAll: boolean;
  /**
   * Whether it has confirmed this node's writes to all tables. If not, `ownTables` lists the tables for which it has.
   */
  hasOwn: boolean;
  readonly ownTables: Set<string>;
}

/**
 * How long this node watches the draining members after it has dropped a network's entries. A member that had already
 * handed its entries over is gone within this time. One that hands them over later notices by itself that no member is
 * left to hold them.
 */
const STOPPING_MS = 30_000;

/** Warns if this node is the last that holds some lasting entries. */
export class LastHolder {
  readonly #state: Context;
  /** What each joining member is known to hold, by network and then by member. A record ends with the member's join. */
  readonly #joiners = new Map<string, Map<string, Held>>();
  /** By network whose entries this node has dropped: how many of them only draining members hold, and since when. */
  readonly #atRisk = new Map<string, { readonly entries: number; readonly since: number }>();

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

  /** Call when a network's members have changed, or one of them has become ready or begun to drain. */
  changed(network: string): void {
    this.#reviewRisk(network);
    const joiners = this.#joiners.get(network);
    if (joiners === undefined) return;
    for (const member of joiners.keys())
      if (!this.#isJoiner(network, member)) joiners.delete(member);
    if (joiners.size === 0) this.#joiners.delete(network);
  }

  /** Call before this node drops the lasting entries of a network. Warns of those that no other member holds. */
  warnOfLoss(network: string): void {
    const { attachments, clock, options, store, warn } = this.#state;
    const others = othersOn(this.#state, network);
    const joiners = new Set<string>();
    let entries = 0;
    let atRisk = 0;
    for (const keyspace of keyspacesFor(network, 'network')) {
      const eligible = others.filter((name) => knowsKeyspace(this.#state, name, keyspace));
      if (eligible.some((name) => this.#stays(network, name))) continue;
      if (eligible.some((name) => attachments.isReady(network, name))) {
        for (const group of store.groupsOf(keyspace)) atRisk += this.#countUnheld(group, []);
        continue;
      }
      const held = eligible.flatMap((name) => this.#joiners.get(network)?.get(name) ?? []);
      for (const group of store.groupsOf(keyspace)) entries += this.#countUnheld(group, held);
      for (const name of eligible) joiners.add(name);
    }
    if (atRisk > 0 && options.file !== null)
      this.#atRisk.set(network, { entries: atRisk, since: clock.now() });
    if (entries === 0) return;
    if (joiners.size > 0) warn.lastingEntriesUnsent(network, entries, [...joiners]);
    else warn.lastingEntriesLost(network, entries, options.file !== null);
  }

  #reviewRisk(network: string): void {
    const risk = this.#atRisk.get(network);
    if (risk === undefined) return;
    const { attachments, clock, warn } = this.#state;
    const others = othersOn(this.#state, network);
    const isOver =
      clock.now() - risk.since > STOPPING_MS ||
      attachments.joined(network) !== undefined ||
      others.some((name) => this.#stays(network, name));
    if (!isOver && others.length > 0) return;
    this.#atRisk.delete(network);
    if (!isOver) warn.lastingEntriesLost(network, risk.entries, true);
  }

  #stays(network: string, member: string): boolean {
    const { attachments, nodes } = this.#state;
    if (!attachments.isReady(network, member)) return false;
    const record = nodes.get(member);
    return record === undefined || !profileOf(record.metadata).isDraining;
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

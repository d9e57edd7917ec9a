import type { Keyspace } from '../../codec/index.ts';
import { StateError } from '../../runtime/index.ts';
import type { PerNetwork } from '../network-states.ts';
import type { Uses } from '../replica/context.ts';
import { isExpiring, isLasting, networkOf, keyspacesOf } from '../store/keyspaces.ts';

/*
 * A table has one kind: a lifetime, and whether its entries expire. Each kind is stored in a keyspace of its own
 * (`store/keyspaces.ts`), so a handle of one kind never sees the entries of another. A member refuses to open a table
 * if it has entries of another kind for it. If two members open an empty table with different kinds, neither can notice
 * at that time. So each warns later, once it has received the other's entries.
 */

type Context = Uses<'networks' | 'slices' | 'store' | 'warn'>;

/**
 * The cost of checking one table. The scheduler limits the work in one turn of the event loop, and measures it in
 * bytes.
 */
const LOOK_BYTES = 128;

/** The kind of each table that this process has opened. */
export class TableKinds {
  readonly #state: Context;
  /** The keyspace of each table. */
  readonly #opened: PerNetwork<Map<string, Keyspace>>;
  readonly #changedKeyspaces: () => readonly Keyspace[];
  /**
   * The networks in which the last check found an opened table with entries of another kind. They are checked again
   * even without a change, so that the warning is repeated while the clash lasts.
   */
  readonly #clashing = new Set<string>();

  constructor(state: Context) {
    this.#state = state;
    this.#opened = state.networks.untilLeave(() => new Map<string, Keyspace>());
    this.#changedKeyspaces = state.store.changes.reader();
  }

  /** The keyspace of a table: the one it was opened in, or else one in which it has entries. */
  keyspaceOf(network: string, table: string): Keyspace | undefined {
    return this.#opened.get(network)?.get(table) ?? this.#keyspaceWithEntries(network, table);
  }

  /** Fixes the kind of a table. @throws StateError `ERR_TABLE_LIFETIME` if it has another */
  open(network: string, table: string, wanted: Keyspace): void {
    const opened = this.#opened.of(network);
    const known = opened.get(table) ?? this.#keyspaceWithEntries(network, table, wanted) ?? wanted;
    if (known === wanted) return void opened.set(table, wanted);
    const text = `the table ${JSON.stringify(table)} has ${kindText(known, wanted)} in this network: open it ${optionsText(known, wanted)}, also if you only read it. To change the table instead, use another name, or restart all members without its entries`;
    const lifetime = isLasting(known) ? 'network' : 'owner';
    const fields = { network, table, lifetime, ...(isExpiring(known) && { isExpiring: true }) };
    throw new StateError('ERR_TABLE_LIFETIME', text, fields);
  }

  /**
   * Warns of each opened table that has entries of another kind. Only a change of entries can cause such a clash, so it
   * checks just the networks that have changed or already had one.
   */
  check(): void {
    const networks = new Set([...this.#clashing, ...this.#changedKeyspaces().map(networkOf)]);
    this.#clashing.clear();
    if (networks.size > 0) this.#state.slices.start(this.#findClashes(networks));
  }

  #keyspaceWithEntries(network: string, table: string, except?: Keyspace): Keyspace | undefined {
    const { store } = this.#state;
    return keyspacesOf(network).find(
      (keyspace) =>
        keyspace !== except &&
        store
          .presentGroups(keyspace)
          .values()
          .some((it) => it.liveCounts.has(table)),
    );
  }

  *#findClashes(networks: Iterable<string>): Generator<number, void> {
    for (const network of networks) {
      for (const [table, ours] of this.#opened.get(network) ?? []) {
        const theirs = this.#keyspaceWithEntries(network, table, ours);
        if (theirs !== undefined) {
          this.#clashing.add(network);
          const kinds = { ours: kindText(ours, theirs), theirs: kindText(theirs, ours) };
          this.#state.warn.tableKindsDiffer({ network, table, ...kinds });
        }
        yield LOOK_BYTES;
      }
    }
  }
}

/**
 * Describes the kind of `keyspace` for a message that contrasts it with `other`. It mentions `ttlMs` only if one of the
 * two has expiring entries.
 */
function kindText(keyspace: Keyspace, other: Keyspace): string {
  const ttl = isExpiring(keyspace) ? ' and ttlMs' : isExpiring(other) ? ' and no ttlMs' : '';
  return `the lifetime '${isLasting(keyspace) ? 'network' : 'owner'}'${ttl}`;
}

/** Describes the options that open a table in `keyspace`, for a user whose options have asked for `other`. */
function optionsText(keyspace: Keyspace, other: Keyspace): string {
  const lifetime = `lifetime: '${isLasting(keyspace) ? 'network' : 'owner'}'`;
  if (isExpiring(keyspace)) return `with { ${lifetime}, ttlMs }`;
  return `with { ${lifetime} }${isExpiring(other) ? ' and without ttlMs' : ''}`;
}

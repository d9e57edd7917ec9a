import type { PushPullNode } from '../../codec/index.ts';
import { MAX_BLOCK_RECORDS } from '../../codec/index.ts';
import type { MemberContext } from '../member-context.ts';
import type { VersionedNode } from '../config/compatibility.ts';
import { LargeTable, toNode } from './large-table.ts';

/*
 * Caches for push/pull in a stable cluster, whose members keep exchanging identical records.
 * While the table is unchanged:
 *
 *   SaidRecords     reuses the list that was last sent
 *   MergedRecords   skips a list whose last merge changed nothing
 *
 * Both are invalidated by `MemberTable.version`. Lists are compared by identity: the codec returns the same
 * list for bytes that this process has encoded itself (see its `record-blocks.ts`). Members sort their
 * records by name so that they all encode the same bytes. Joins, and tables too large to sort, use the
 * table's own random order.
 *
 * Invariant: these caches affect only speed. Without them, exchanges would produce the same tables.
 */

/** The records that we send in a push/pull. */
export class SaidRecords {
  readonly #core: MemberContext;
  /** Caches only shared lists. Private ones would cost a list per member in a large simulation. */
  #last: KnownList | null = null;
  /** Null until the table is too large to scan in one turn. */
  #large: LargeTable | null = null;

  constructor(core: MemberContext) {
    const { table } = core;
    this.#core = core;
    table.watch(() => {
      if (table.size > MAX_BLOCK_RECORDS) this.#large ??= new LargeTable(table);
    });
  }

  /** Returns nodes that together cover every version vector in use. */
  versions(): readonly VersionedNode[] {
    return this.#large?.versions() ?? this.#core.table.all();
  }

  /** Returns the current records. Do not modify them. @param isJoin - whether they are for a join */
  now(isJoin: boolean): readonly PushPullNode[] {
    const { table, wire } = this.#core;
    if (this.#large !== null) return this.#large.nodes();
    if (isJoin || wire.name !== 'protobuf') return table.all().map(toNode);
    const { version } = table;
    if (this.#last?.version === version) return this.#last.nodes;
    const own = table.all().map(toNode).sort(byName);
    const nodes = wire.sharedNodes(own);
    this.#last = nodes === own ? null : { nodes, version };
    return nodes;
  }
}

/** Remembers the last list whose merge changed nothing. */
export class MergedRecords {
  readonly #core: MemberContext;
  #last: KnownList | null = null;

  constructor(core: MemberContext) {
    this.#core = core;
  }

  /** Whether merging a list would do nothing. */
  has(nodes: readonly PushPullNode[]): boolean {
    return this.#last?.nodes === nodes && this.#last.version === this.#core.table.version;
  }

  /** Records that merging a list changed nothing. @param version - the table's version before the merge */
  add(nodes: readonly PushPullNode[], version: number): void {
    // Only shared lists can recur, and only they are frozen.
    if (Object.isFrozen(nodes)) this.#last = { nodes, version };
  }
}

interface KnownList {
  readonly nodes: readonly PushPullNode[];
  readonly version: number;
}

function byName(a: PushPullNode, b: PushPullNode): number {
  return a.name < b.name ? -1 : 1;
}

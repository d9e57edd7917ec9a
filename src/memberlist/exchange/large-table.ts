import type { PushPullNode, VersionVector } from '../../codec/index.ts';
import type { VersionedNode } from '../config/compatibility.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import type { MemberTable } from '../members/member-table.ts';

/**
 * An incrementally updated view of a table too large to scan in one turn of the event loop. It holds
 * the records in push/pull form and the version vectors in use.
 */
export class LargeTable {
  readonly #nodes = new Map<string, PushPullNode>();
  /** Member counts per version vector, keyed by the vector's bytes packed into a number. */
  readonly #versions = new Map<number, { readonly versions: VersionVector; count: number }>();

  constructor(table: MemberTable) {
    for (const record of table.all()) this.#set(record);
    table.watch((record, what) => {
      if (what !== 'forgotten') return this.#set(record);
      this.#count(this.#nodes.get(record.name), -1);
      this.#nodes.delete(record.name);
    });
  }

  /** Returns a snapshot of all records. */
  nodes(): readonly PushPullNode[] {
    return [...this.#nodes.values()];
  }

  /** Returns one nameless placeholder node for each version vector in use. */
  versions(): readonly VersionedNode[] {
    return [...this.#versions.values()].map(({ versions }) => ({
      name: '',
      state: 'alive',
      versions,
    }));
  }

  #set(record: Readonly<MemberRecord>): void {
    const node = toNode(record);
    this.#count(this.#nodes.get(record.name), -1);
    this.#count(node, 1);
    this.#nodes.set(record.name, node);
  }

  #count(node: PushPullNode | undefined, change: 1 | -1): void {
    if (node === undefined || !isMember(node)) return;
    const { versions } = node;
    const key = versions.reduce((number, byte) => 256 * number + byte, 0);
    const known = this.#versions.get(key) ?? { versions, count: 0 };
    known.count += change;
    if (known.count === 0) this.#versions.delete(key);
    else this.#versions.set(key, known);
  }
}

/** Converts a record to its push/pull form. */
export function toNode({ facts, incarnation, state }: Readonly<MemberRecord>): PushPullNode {
  return {
    name: facts.name,
    address: facts.addressBytes,
    port: facts.address.port,
    metadata: facts.metadata,
    incarnation,
    state,
    versions: facts.versions,
    startId: facts.startId,
  };
}

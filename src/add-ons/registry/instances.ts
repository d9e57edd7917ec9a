import type { FollowedMember, Network, Table } from '../../networkdb/index.ts';
import type { RegistryNode } from './node.ts';

/** One value of one member. The object is replaced when the value changes. */
export interface Instance {
  readonly member: string;
  readonly bytes: Uint8Array;
}

/** Operators are told of at most this many other members' instances in each state. */
export const MAX_REPORTED = 10;

interface Known {
  instance: Instance;
  /** Null for this node. */
  readonly followed: FollowedMember | null;
}

/**
 * The instances of a service, as this member sees them. An instance is listed while its entry exists and its member is
 * not down. The table hides a failed member's entry, but a reader that is cut off counts all members as failed. So the
 * last value stays here for as long as the member may be running.
 */
export class Instances {
  /** The latest members whose instances have ended with their failure. */
  readonly failed: Set<string> = new Set();
  readonly #network: Network;
  readonly #node: RegistryNode;
  readonly #table: Table<Uint8Array>;
  readonly #onChange: () => void;
  readonly #known = new Map<string, Known>();
  #listed: readonly Instance[] | null = null;

  /** @param onChange - called when `listed` may have changed */
  constructor(
    network: Network,
    node: RegistryNode,
    table: Table<Uint8Array>,
    onChange: () => void,
  ) {
    this.#network = network;
    this.#node = node;
    this.#table = table;
    this.#onChange = onChange;
  }

  /** The instances that should get requests, in the order of their members' names. A change makes a new array. */
  get listed(): readonly Instance[] {
    return (this.#listed ??= [...this.#known.values()]
      .filter(({ followed }) => followed?.state !== 'down')
      .map(({ instance }) => instance)
      .sort((a, b) => (a.member < b.member ? -1 : 1)));
  }

  /** The members in one state that have an instance. */
  members(state: FollowedMember['state']): string[] {
    return [...this.#known].flatMap(([name, { followed }]) =>
      followed?.state === state ? name : [],
    );
  }

  /** Reads a member's entry again. */
  refresh(member: string): void {
    if (!this.#node.isOpen) return;
    const entry = this.#table.get(member, { detail: true });
    const known = this.#known.get(member);
    // Only a member itself can register. Another's write, as with `networkdb set`, has no health check behind it.
    if (entry?.owner === member) {
      if (known !== undefined && isSame(known.instance.bytes, entry.value)) return;
      this.failed.delete(member);
      const instance = { member, bytes: entry.value };
      this.#known.set(member, { instance, followed: known?.followed ?? this.#follow(member) });
    } else {
      const isKept = known?.followed?.state === 'hidden' && this.#network.standing !== 'left';
      if (known === undefined || isKept) return;
      if (known.followed?.state === 'down') this.#noteFailure(member);
      known.followed?.close();
      this.#known.delete(member);
    }
    this.#changed();
  }

  refreshAll(): void {
    if (!this.#node.isOpen) return;
    for (const member of new Set([...this.#known.keys(), ...this.#table.keys()]))
      this.refresh(member);
  }

  close(): void {
    for (const { followed } of this.#known.values()) followed?.close();
    this.#known.clear();
    this.#listed = null;
  }

  #noteFailure(member: string): void {
    const [oldest = member] = this.failed.add(member);
    if (this.failed.size > MAX_REPORTED) this.failed.delete(oldest);
  }

  #follow(member: string): FollowedMember | null {
    if (member === this.#node.name) return null;
    return this.#node.follow(member, () => {
      this.refresh(member);
      this.#changed();
    });
  }

  #changed(): void {
    this.#listed = null;
    this.#onChange();
  }
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}

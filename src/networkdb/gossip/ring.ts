import type { Address, Random } from '../../runtime/index.ts';
import { randomBelow, sameAddress } from '../../runtime/index.ts';
import type { Attachments } from '../store/attachments.ts';
import { FEATURE } from '../store/capabilities.ts';
import type { NodeTable } from '../store/nodes.ts';
import { isLasting, networkOf } from '../store/names.ts';

/*
 * The members of a network form a ring in name order, so nodes with the same member list see the same
 * ring. Events go to both neighbours and to random members. A node may stop sending an event once both
 * neighbours have sent it. Random gossip alone needs about 14 copies per member to miss only one in a
 * million. With the ring, a member is missed only if both neighbours fail to reach it.
 *
 * Network-owned entries (`names.ts`) use a separate ring of the members that support them.
 */

/** This node's neighbours in the ring. */
export interface Neighbours {
  /** Null if there are no other members. */
  readonly next: string | null;
  /** Null with fewer than three members, where it would equal `next`. */
  readonly previous: string | null;
}

/** One of two neighbours. */
export type Side = keyof Neighbours;

/** Both sides, in sending order. */
export const SIDES: readonly Side[] = ['next', 'previous'];

const NO_NEIGHBOURS: Neighbours = { next: null, previous: null };

/** This node's position in the ring of one space. */
interface Place {
  /** The network's member list that this position was computed from. */
  readonly all: readonly string[];
  readonly members: readonly string[];
  /** Our index; less than 0 on a network that we have left. */
  readonly at: number;
  readonly neighbours: Neighbours;
  readonly allCompare: boolean;
}

/** Picks neighbours and random members. Caches our position until the members change. */
export class Ring {
  readonly #attachments: Attachments;
  readonly #nodes: NodeTable;
  readonly #localName: string;
  readonly #places = new Map<string, Place>();

  constructor(attachments: Attachments, nodes: NodeTable, localName: string) {
    this.#attachments = attachments;
    this.#nodes = nodes;
    this.#localName = localName;
  }

  /** Our neighbours on a network. */
  neighbours(network: string): Neighbours {
    return this.#place(network).neighbours;
  }

  /** The members that hold a space, including this node, in name order. */
  members(network: string): readonly string[] {
    return this.#place(network).members;
  }

  /** Whether all members support table comparison, and so fetch missing entries themselves. */
  allCompare(network: string): boolean {
    return this.#place(network).allCompare;
  }

  /** How many other members there are. */
  peerCount(network: string): number {
    const { members, at } = this.#place(network);
    return at < 0 ? members.length : members.length - 1;
  }

  /** Returns which neighbour has this address, or null if neither does. */
  sideOf(network: string, from: Address): Side | null {
    const neighbours = this.neighbours(network);
    for (const side of SIDES) {
      const name = neighbours[side];
      const record = name === null ? undefined : this.#nodes.get(name);
      if (record !== undefined && sameAddress(record.address, from)) return side;
    }
    return null;
  }

  /** The other members in ring order, starting with `next`. */
  order(network: string): readonly string[] {
    const { members, at } = this.#place(network);
    return at < 0 ? members : [...members.slice(at + 1), ...members.slice(0, at)];
  }

  /**
   * Picks up to `count` distinct peers. The cost does not depend on the ring size.
   *
   * @param besides - `neighbours` excludes our neighbours, `all` picks from all peers
   */
  random(random: Random, network: string, count: number, besides: 'all' | 'neighbours'): string[] {
    const { members, at, neighbours } = this.#place(network);
    // Counted from the member after us, the neighbours are the first and the last.
    const skipsNext = besides === 'neighbours' && neighbours.next !== null;
    const skipsPrevious = besides === 'neighbours' && neighbours.previous !== null;
    const first = skipsNext ? 1 : 0;
    const end = this.peerCount(network) - (skipsPrevious ? 1 : 0);
    // Floyd's sampling algorithm: one draw per result.
    const chosen: number[] = [];
    for (let last = Math.max(first, end - count); last < end; last += 1) {
      const drawn = first + randomBelow(random, last - first + 1);
      chosen.push(chosen.includes(drawn) ? last : drawn);
    }
    return chosen.map((place) => members[(at + 1 + place) % members.length] as string);
  }

  #place(network: string): Place {
    const all = this.#attachments.participants(networkOf(network));
    const known = this.#places.get(network);
    if (known?.all === all) return known;
    const members = isLasting(network) ? this.#able(all, FEATURE.lastingEntries) : all;
    const at = members.indexOf(this.#localName);
    const allCompare = this.#able(members, FEATURE.comparison).length === members.length;
    const place = { all, members, at, neighbours: neighboursAt(members, at), allCompare };
    if (members.length > 0) this.#places.set(network, place);
    else this.#places.delete(network);
    return place;
  }

  #able(members: readonly string[], feature: number): readonly string[] {
    const isAble = (name: string): boolean => this.#nodes.announces(name, feature);
    return members.filter((name) => name === this.#localName || isAble(name));
  }
}

function neighboursAt(members: readonly string[], at: number): Neighbours {
  if (at < 0 || members.length < 2) return NO_NEIGHBOURS;
  const next = members[(at + 1) % members.length] as string;
  const previous = members[(at + members.length - 1) % members.length] as string;
  return { next, previous: previous === next ? null : previous };
}

import type { Space } from '../../../codec/index.ts';
import { randomBelow, TokenBucket } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { EntryPlace } from '../../store/entry.ts';
import { networkOf } from '../../store/spaces.ts';
import type { Outboxes } from '../outboxes/outboxes.ts';
import type { Write } from '../../replica/write.ts';
import type { Circle } from './name-order.ts';

/*
 * Chooses who gets the writes that do not suit packets: large values, backlogs, and every write while a space
 * is busy.
 *
 *   direct    the writer sends one copy to each member, and nobody relays it
 *   relayed   each member sends what is new to it to its successor in the circle and to one distant member.
 *             The circle reaches everybody, and the distant members double the coverage with each hop
 *
 * Writes are direct if every member has a link and there are few. Large values are direct also if some member
 * has none, because such a member may not relay them. A member that dies before it has relayed a write leaves
 * a gap, which comparison repairs.
 */

type Context = Uses<'clock' | 'random'>;

/** Above this many other members, a writer no longer serves each one itself. */
const MAX_DIRECT = 32;

/** More writes than this, by all members together, make a space busy. */
const OCCASIONAL = { perSecond: 20, burst: 8 };

/** A space stays busy for this long. */
const BUSY_MS = 1_000;

/** Unreachable successors that are skipped before relaying falls back to packets. */
const MAX_PASSED_OVER = 3;

/** The routes of one space. */
export class HeavyWrites {
  readonly #state: Context;
  readonly #outboxes: Outboxes;
  readonly #network: string;
  readonly #occasional: TokenBucket;
  #busyUntil = -Infinity;
  /** Drawn once per circle, so that relaying needs only two links. */
  #distant: { readonly circle: Circle; readonly name: string | undefined } | null = null;

  constructor(state: Context, outboxes: Outboxes, space: Space) {
    this.#state = state;
    this.#outboxes = outboxes;
    this.#network = networkOf(space);
    this.#occasional = new TokenBucket(state.clock, OCCASIONAL);
  }

  /** Counts a new write of any member. */
  count(): void {
    if (!this.#occasional.tryTake()) this.#busyUntil = this.#state.clock.now() + BUSY_MS;
  }

  /** Sends a small local write over links, if the space is busy and they work. @returns whether it was sent */
  sendIfBusy(address: EntryPlace, message: Uint8Array, circle: Circle): boolean {
    const now = this.#state.clock.now();
    if (now >= this.#busyUntil || !circle.allHaveLinks) return false;
    const isDirect = circle.peers.length <= MAX_DIRECT;
    const members = isDirect ? circle.peers : this.#relays(circle);
    if (members.length === 0 || !this.#outboxes.canCarry(this.#network, members)) return false;
    this.#outboxes.send(members, writeOf(address, message, now), !isDirect);
    if (!isDirect) this.#outboxes.noteGossiped(address);
    return true;
  }

  /** Sends a value that is too large for a packet. @param owner - its writer, if that is another member */
  sendLarge(address: EntryPlace, message: Uint8Array, circle: Circle, owner?: string): void {
    const write = writeOf(address, message, this.#state.clock.now());
    const relays = circle.allHaveLinks && circle.peers.length > MAX_DIRECT && this.#relays(circle);
    if (relays === false || relays.length === 0) {
      const members = owner === undefined ? circle.peers : circle.peers.filter((n) => n !== owner);
      return this.#outboxes.send(members, write, false);
    }
    this.#outboxes.send(relays, write, true);
    this.#outboxes.noteBypassed(this.#network);
  }

  /** Whether a backlog of local writes would go to each member over a link. */
  isDirect({ allHaveLinks, peers }: Circle): boolean {
    const { links } = this.#outboxes;
    return allHaveLinks && peers.length <= MAX_DIRECT && peers.every((n) => links.isUsable(n));
  }

  /** Whether some member can be asked to relay. */
  canRelay(circle: Circle): boolean {
    return this.#successor(circle) !== undefined;
  }

  /** Sends writes directly, or has them relayed. */
  send(writes: readonly Write[], circle: Circle, isDirect: boolean): void {
    const members = isDirect ? circle.peers : this.#relays(circle);
    for (const write of writes) this.#outboxes.send(members, write, !isDirect);
  }

  /** Hands a write that a relay did not get to the next successor. @returns false if there is none */
  reroute(write: Write, circle: Circle): boolean {
    const successor = this.#successor(circle);
    if (successor !== undefined) this.#outboxes.send([successor], write, true);
    return successor !== undefined;
  }

  #successor({ peers }: Circle): string | undefined {
    return peers.slice(0, 1 + MAX_PASSED_OVER).find((name) => !this.#outboxes.isAvoided(name));
  }

  #relays(circle: Circle): readonly string[] {
    const successor = this.#successor(circle);
    if (successor === undefined) return [];
    if (this.#distant?.circle !== circle) {
      const { peers } = circle;
      const at = peers.length > 1 ? 1 + randomBelow(this.#state.random, peers.length - 1) : 0;
      this.#distant = { circle, name: peers[at] };
    }
    const { name = successor } = this.#distant;
    return name === successor || this.#outboxes.isAvoided(name) ? [successor] : [successor, name];
  }
}

/** Makes the write that all recipients' queues share. */
export function writeOf({ space, table, key }: EntryPlace, message: Uint8Array, at: number): Write {
  return { space, table, key, message, at };
}

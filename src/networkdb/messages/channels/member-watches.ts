import type { LaneId, WatchListChanges } from '../../../codec/index.ts';
import { encodeWatchListMessage } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Links } from '../../links/links.ts';
import { listLane } from './watch-keys.ts';

/*
 * This node's copies of what the other members watch in one network. This node subscribes to a member's list of watches
 * when it first publishes with `route: 'watchers'`. Invariant: a message skips a member only if this node has its
 * complete list, received since the member last joined the network. Otherwise the member gets every message.
 */

type Context = Uses<'attachments'>;

interface Copy {
  /** `unknown` means that this node has not subscribed, and `oversized` that the list exceeds `MAX_LIST_BYTES`. */
  state: 'unknown' | 'asked' | 'arriving' | 'whole' | 'oversized';
  /** The Lamport time of the member's join when this node subscribed. It changes if the member restarts. */
  attachedAt: number | undefined;
  readonly keys: Set<string>;
  costBytes: number;
  /** Whether this node has left the member out of a message because of this list. */
  wasLeftOut: boolean;
}

/** Knows which members of a network watch what. */
export class MemberWatches {
  /** Changes whenever a result of `watches` may have changed, so that callers can cache their routes. */
  version = 0;
  readonly #state: Context;
  readonly #links: Links;
  readonly #lane: LaneId;
  readonly #copies = new Map<string, Copy>();

  constructor(state: Context, links: Links, network: string) {
    this.#state = state;
    this.#links = links;
    this.#lane = listLane(network);
  }

  get isUnused(): boolean {
    return this.#copies.size === 0;
  }

  /**
   * Whether a member's list has one of the keys, or null if the list is not known yet. A result of false also records
   * that the member was left out.
   */
  watches(member: string, keys: readonly string[]): boolean | null {
    const attachedAt = this.#state.attachments.peer(member, this.#lane.network)?.time;
    let copy = this.#copies.get(member);
    if (copy === undefined) {
      copy = { state: 'unknown', attachedAt, keys: new Set(), costBytes: 0, wasLeftOut: false };
      this.#copies.set(member, copy);
    }
    if (copy.state === 'unknown' || copy.attachedAt !== attachedAt) {
      copy.attachedAt = attachedAt;
      this.#empty(copy, 'asked');
      this.#links.send(member, this.#lane, [encodeWatchListMessage({ kind: 'subscribe' })]);
    }
    if (copy.state !== 'whole') return null;
    for (const key of keys) if (copy.keys.has(key)) return true;
    copy.wasLeftOut = true;
    return false;
  }

  /**
   * Applies and confirms changes to a member's list.
   *
   * @returns whether the member may have missed messages, because this node left it out while its copy of the list was
   * out of date
   */
  apply(member: string, changes: WatchListChanges): boolean {
    const { version } = changes;
    if (version > 0) {
      this.#links.send(member, this.#lane, [encodeWatchListMessage({ kind: 'applied', version })]);
    }
    const copy = this.#copies.get(member);
    if (copy === undefined) return false;
    this.version += 1;
    if (changes.startsList && copy.state !== 'unknown') this.#empty(copy, 'arriving');
    if (copy.state === 'arriving' || copy.state === 'whole') this.#change(copy, changes);
    else if (copy.state === 'oversized') this.#weigh(copy, changes);
    const hasMissed = changes.isLate && copy.wasLeftOut;
    if (hasMissed) copy.wasLeftOut = false;
    return hasMissed;
  }

  /** Discards the copy of a member's list. The next message subscribes again. @returns whether there was a copy */
  invalidate(member: string): boolean {
    const copy = this.#copies.get(member);
    if (copy !== undefined) this.#empty(copy, 'unknown');
    return copy !== undefined;
  }

  /** Drops the copies of the members that pass a test. */
  forget(isOver: (member: string) => boolean): void {
    for (const member of this.#copies.keys()) if (isOver(member)) this.#copies.delete(member);
    this.version += 1;
  }

  #change(copy: Copy, { keys, endsList }: WatchListChanges): void {
    for (const [key, isListed] of keys) {
      if (isListed === copy.keys.has(key)) continue;
      if (isListed) copy.keys.add(key);
      else copy.keys.delete(key);
      copy.costBytes += (isListed ? 1 : -1) * (key.length + KEY_COST_BYTES);
    }
    const { costBytes } = copy;
    if (costBytes > MAX_LIST_BYTES) {
      this.#empty(copy, 'oversized');
      copy.costBytes = costBytes;
    } else if (endsList) copy.state = 'whole';
  }

  /**
   * Tracks only the size of a list that is too large to keep. Once the list is well below the limit, the next message
   * subscribes again.
   */
  #weigh(copy: Copy, { keys }: WatchListChanges): void {
    for (const [key, isListed] of keys)
      copy.costBytes += (isListed ? 1 : -1) * (key.length + KEY_COST_BYTES);
    if (copy.costBytes < 0.75 * MAX_LIST_BYTES) this.#empty(copy, 'unknown');
  }

  #empty(copy: Copy, state: Copy['state']): void {
    copy.state = state;
    copy.keys.clear();
    copy.costBytes = 0;
    this.version += 1;
  }
}

const KEY_COST_BYTES = 64;
/** The limit on one member's list. It allows about 300,000 short topics. */
const MAX_LIST_BYTES = 33_554_432;

import type { Timer } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import { FEATURE } from '../peers/capabilities.ts';
import type { EntryAddress } from '../store/entry.ts';
import { placeKey, tupleKey } from '../store/map-keys.ts';
import type { BulkSync } from '../sync/bulk-sync.ts';
import type { Circle } from './name-order.ts';

/*
 * Sends events too large for a packet. In Go they stay queued forever and spread only by bulk sync.
 * Here the writer streams them to every peer on the network, a few at a time and within the send
 * budget. They are not relayed. A joiner that the writer did not know yet gets them in its initial sync,
 * and table comparison or bulk sync covers any other peer that was missed.
 *
 * A joiner that cannot compare tables may skip its initial sync. If one appears soon after a large write, the
 * writer sends it all its own entries. Without this, it waits for a periodic sync: the slowest convergence
 * in `npm run sim -- campaign --mixed --seeds 100` then takes 531 s instead of 22 s.
 *
 * For an event from a Go node, the first non-Go member that receives it by bulk sync does the sending.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'counters'
  | 'life'
  | 'limits'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'options'
  | 'pacer'
>;

const MAX_STREAMS = 8;

/** Late joiners that are served at once. Each gets all our entries. */
const MAX_PUSHES = 2;

/** A peer that appears within this time after a write may have joined before it. */
const RECENT_MS = 5_000;

/** Time for a new peer to learn of this node, or it would reject our entries. */
const SETTLE_MS = 500;

/** Sends large events by stream. */
export class LargeEventSender {
  readonly #state: Context;
  readonly #bulkSync: BulkSync;
  readonly #queue = new Map<string, { message: Uint8Array; peers: string[] }>();
  /** By network and peer, oldest first. */
  readonly #lateJoiners = new Map<string, { network: string; peer: string; isDue: boolean }>();
  #pushes = 0;
  #lastWriteAt = -Infinity;
  #bytes = 0;
  #inFlight = 0;
  #timer: Timer | null = null;

  constructor(state: Context, bulkSync: BulkSync) {
    this.#state = state;
    this.#bulkSync = bulkSync;
  }

  /** Number of queued events. */
  get length(): number {
    return this.#queue.size;
  }

  /**
   * Sends an event to all peers on its network, replacing any queued event for the same key.
   *
   * @param owner - the writer, which is skipped
   */
  send(address: EntryAddress, message: Uint8Array, circle: Circle, owner?: string): void {
    const { clock, counters, limits, options } = this.#state;
    if (owner === undefined) this.#lastWriteAt = clock.now();
    const { maxQueuedEvents, maxWaitingBytes } = options.limits;
    const peers = circle.peers.filter((name) => name !== owner);
    if (peers.length === 0) return;
    const key = placeKey(address);
    this.#remove(key);
    for (const oldest of this.#queue.keys()) {
      const isFull = this.#queue.size >= maxQueuedEvents;
      if (!isFull && this.#bytes + message.length <= maxWaitingBytes) break;
      counters.add('tables.oversize.dropped');
      limits.reached(isFull ? 'maxQueuedEvents' : 'maxWaitingBytes');
      this.#remove(oldest);
    }
    this.#queue.set(key, { message, peers });
    this.#bytes += message.length;
    counters.add('tables.oversize.events');
    this.#pump();
  }

  /** Sends our entries to a new peer that may have missed a large write and cannot compare tables. */
  participantAdded(network: string, peer: string): void {
    const { clock, limits, localName, nodes, options } = this.#state;
    if (clock.now() - this.#lastWriteAt > RECENT_MS || peer === localName) return;
    const id = tupleKey(network, peer);
    if (nodes.announces(peer, FEATURE.comparison) || this.#lateJoiners.has(id)) return;
    if (this.#lateJoiners.size >= options.limits.maxQueuedEvents) {
      return limits.reached('maxQueuedEvents', { network });
    }
    const joiner = { network, peer, isDue: false };
    this.#lateJoiners.set(id, joiner);
    this.#state.life.after(SETTLE_MS, () => {
      joiner.isDue = true;
      this.#pushToJoiners();
    });
  }

  stop(): void {
    this.#queue.clear();
    this.#lateJoiners.clear();
  }

  #pushToJoiners(): void {
    const { attachments, localName } = this.#state;
    for (const [id, { network, peer, isDue }] of this.#lateJoiners) {
      if (!isDue || this.#pushes === MAX_PUSHES) return;
      this.#lateJoiners.delete(id);
      if (![localName, peer].every((name) => attachments.isParticipant(network, name))) continue;
      this.#pushes += 1;
      this.#bulkSync.tell({ peer, networks: [network], owners: [localName] }, () => {
        this.#pushes -= 1;
        this.#pushToJoiners();
      });
    }
  }

  #pump(): void {
    const { pacer } = this.#state;
    while (this.#inFlight < MAX_STREAMS) {
      const [next] = this.#queue;
      if (next === undefined || this.#timer !== null) return;
      if (!pacer.hasCredit()) {
        this.#timer = this.#state.life.after(pacer.msUntilCredit(), () => {
          this.#timer = null;
          this.#pump();
        });
        return;
      }
      const [key, delivery] = next;
      const peer = delivery.peers.shift();
      if (delivery.peers.length === 0) this.#remove(key);
      if (peer !== undefined) this.#sendTo(peer, delivery.message);
    }
  }

  #sendTo(peer: string, message: Uint8Array): void {
    const { counters, membership, pacer } = this.#state;
    this.#inFlight += 1;
    pacer.spend(message.length);
    counters.add('tables.sent.bytes', message.length);
    membership.sendStream(peer, message, (error) => {
      this.#inFlight -= 1;
      if (error !== null) counters.add('tables.oversize.failed');
      this.#pump();
    });
  }

  #remove(key: string): void {
    this.#bytes -= this.#queue.get(key)?.message.length ?? 0;
    this.#queue.delete(key);
  }
}

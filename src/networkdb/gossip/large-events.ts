import type { Clock, Timer } from '../../runtime/index.ts';
import { placeKey, tupleKey } from './broadcasts.ts';
import type { EntryAddress } from '../store/entries/entry.ts';
import type { Membership } from '../config/ports.ts';
import type { Ring } from './ring.ts';
import { networkOf } from '../store/names.ts';
import type { TablePacing } from './table-pacing.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Sends events too large for a packet. In Go they stay queued forever and spread only by bulk sync.
 * Here the writer streams them to every peer on the network, a few at a time and within the send
 * budget. Bulk sync covers any peer that was missed.
 *
 * For an event from a Go node, the first non-Go member that receives it by bulk sync does the sending.
 *
 * Large events are not relayed, and two members that join together may write before they know each
 * other. So each event is kept for a few seconds and sent to newly discovered peers, unless they request
 * our tables first, as a joiner does. Peers may also reject our writes until our own join reaches them.
 * We resend after the initial sync, whose request tells them that we are a member.
 */

const MAX_STREAMS = 8;

/** A peer that appears within this time after a write still receives it. */
const RECENT_MS = 5_000;

/** How long to wait for a new peer to request our tables, to avoid sending events twice. */
const ASKING_MS = 500;
const KEPT_MS = RECENT_MS + ASKING_MS;

/** Caps on the number and size of recent events. */
const MAX_RECENT = 1_024;
const MAX_RECENT_BYTES = 8_388_608;

interface Delivery {
  readonly message: Uint8Array;
  readonly peers: string[];
}

interface Recent {
  readonly address: EntryAddress;
  readonly message: Uint8Array;
  readonly sentAt: number;
  readonly told: Set<string>;
}

/** Collaborators of {@link LargeEventSender}. */
export interface LargeEventParts {
  readonly clock: Clock;
  readonly membership: Membership;
  readonly state: TableState;
  readonly pacer: TablePacing;
  readonly ring: Ring;
  /** When we last started a sync reply to this peer for this network, or null. */
  readonly answeredAt: (peer: string, network: string) => number | null;
}

/** Sends large events by stream. */
export class LargeEventSender {
  readonly #parts: LargeEventParts;
  readonly #queue = new Map<string, Delivery>();
  readonly #recent = new Map<string, Recent>();
  #recentBytes = 0;
  #bytes = 0;
  #inFlight = 0;
  #timer: Timer | null = null;
  /** New peers that may still request our tables, by network and name. */
  readonly #newcomers = new Map<string, Timer>();
  #isStopped = false;

  constructor(parts: LargeEventParts) {
    this.#parts = parts;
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
  send(address: EntryAddress, message: Uint8Array, owner?: string): void {
    const { ring, state } = this.#parts;
    const { maxQueuedEvents, maxWaitingBytes } = state.options.limits;
    const peers = ring
      .members(address.network)
      .filter((name) => name !== state.localName && name !== owner);
    this.#remember(address, message, owner === undefined ? peers : [...peers, owner]);
    if (peers.length === 0) return;
    const key = placeKey(address);
    this.#remove(key);
    for (const oldest of this.#queue.keys()) {
      const isFull = this.#queue.size >= maxQueuedEvents;
      if (!isFull && this.#bytes + message.length <= maxWaitingBytes) break;
      state.counters.add('tables.oversize.dropped');
      state.limits.reached(isFull ? 'maxQueuedEvents' : 'maxWaitingBytes');
      this.#remove(oldest);
    }
    this.#queue.set(key, { message, peers: [...peers] });
    this.#bytes += message.length;
    state.counters.add('tables.oversize.events');
    this.#pump();
  }

  /** Drops a key's recent event after a packet-sized write has replaced it. */
  forget(address: EntryAddress): void {
    if (this.#recent.size > 0) this.#forgetRecent(placeKey(address));
  }

  /** Resends recent events after the initial sync, now that peers know we are a member. */
  synced(network: string): void {
    const { attachments } = this.#parts.state;
    for (const { address, told } of this.#recent.values()) {
      if (networkOf(address.network) === network) told.clear();
    }
    for (const peer of attachments.participants(network)) this.#sendRecent(network, peer);
  }

  /** Drops the recent events of a network that we have left. */
  left(network: string): void {
    for (const [key, { address }] of this.#recent) {
      if (networkOf(address.network) === network) this.#forgetRecent(key);
    }
  }

  /** Schedules recent events for a new peer, which may have joined before we wrote them. */
  participantAdded(network: string, peer: string): void {
    const { clock, state } = this.#parts;
    const id = tupleKey(network, peer);
    if (peer === state.localName || this.#recent.size === 0 || this.#newcomers.has(id)) return;
    const timer = clock.schedule(ASKING_MS, () => {
      this.#newcomers.delete(id);
      this.#sendRecent(network, peer);
    });
    this.#newcomers.set(id, timer);
  }

  /** Sends a peer the recent events that it has not received directly or in a sync reply. */
  #sendRecent(network: string, peer: string): void {
    const { answeredAt, clock, ring, state } = this.#parts;
    if (peer === state.localName) return;
    const before = clock.now() - KEPT_MS;
    const toldUntil = answeredAt(peer, network) ?? -Infinity;
    for (const [key, recent] of this.#recent) {
      if (recent.sentAt < before) this.#forgetRecent(key);
      else if (networkOf(recent.address.network) === network && !recent.told.has(peer)) {
        recent.told.add(peer);
        if (!ring.members(recent.address.network).includes(peer)) continue;
        if (recent.sentAt < toldUntil) continue;
        const waiting = this.#queue.get(key);
        if (waiting !== undefined) waiting.peers.push(peer);
        else {
          this.#queue.set(key, { message: recent.message, peers: [peer] });
          this.#bytes += recent.message.length;
        }
      }
    }
    this.#pump();
  }

  stop(): void {
    this.#isStopped = true;
    this.#recent.clear();
    this.#recentBytes = 0;
    this.#timer?.cancel();
    this.#timer = null;
    for (const timer of this.#newcomers.values()) timer.cancel();
    this.#newcomers.clear();
    this.#queue.clear();
  }

  #pump(): void {
    const { clock, pacer } = this.#parts;
    while (this.#inFlight < MAX_STREAMS && !this.#isStopped) {
      const [next] = this.#queue;
      if (next === undefined || this.#timer !== null) return;
      if (!pacer.hasCredit()) {
        this.#timer = clock.schedule(pacer.msUntilCredit(), () => {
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
    const { membership, pacer, state } = this.#parts;
    this.#inFlight += 1;
    pacer.spend(message.length);
    state.counters.add('tables.sent.bytes', message.length);
    membership.sendStream(peer, message, (error) => {
      this.#inFlight -= 1;
      if (error !== null) state.counters.add('tables.oversize.failed');
      this.#pump();
    });
  }

  #remember(address: EntryAddress, message: Uint8Array, told: readonly string[]): void {
    const key = placeKey(address);
    this.#forgetRecent(key);
    if (message.length > MAX_RECENT_BYTES) return;
    const sentAt = this.#parts.clock.now();
    const { network, table } = address;
    const kept = { network, table, key: address.key };
    this.#recent.set(key, { address: kept, message, sentAt, told: new Set(told) });
    this.#recentBytes += message.length;
    for (const [oldest, recent] of this.#recent) {
      const isOld = recent.sentAt < sentAt - KEPT_MS;
      const isFull = this.#recent.size > MAX_RECENT || this.#recentBytes > MAX_RECENT_BYTES;
      if (!isOld && !isFull) break;
      this.#forgetRecent(oldest);
    }
  }

  #forgetRecent(key: string): void {
    const recent = this.#recent.get(key);
    if (recent === undefined) return;
    this.#recent.delete(key);
    this.#recentBytes -= recent.message.length;
  }

  #remove(key: string): void {
    const delivery = this.#queue.get(key);
    if (delivery === undefined) return;
    this.#queue.delete(key);
    this.#bytes -= delivery.message.length;
  }
}

import {
  encodeNetworkEvent,
  encodeNodeEvent,
  encodeTableEventMessage,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../codec/index.ts';
import type { Address, Random } from '../../runtime/index.ts';
import { sample } from '../../runtime/index.ts';
import type { Broadcasts } from './broadcasts.ts';
import { EVENT_OVERHEAD_BYTES } from './broadcasts.ts';
import type { EntryAddress, EntryVersion } from '../store/entries/entry.ts';
import type { TableGossip } from './gossip.ts';
import type { Membership } from '../config/ports.ts';
import type { LargeEventSender } from './large-events.ts';
import type { Ring } from './ring.ts';
import type { TablePacing } from './table-pacing.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Turns events into queued messages. Local events are encoded. Peers' events are relayed in their
 * original bytes, so that unknown fields survive.
 */

/** Above this relay queue length, bulk-synced events are not relayed. Later syncs spread them. */
const MAX_RELAYED_ON_SYNC = 16_384;

/** Maximum number of members notified directly when we join or leave a network. */
const MAX_NOTIFIED = 128;

/**
 * How an event arrived: gossip by packet or stream, a bulk sync, a repair after a table comparison, or
 * a push/pull. Gossip and bulk-synced table events are relayed. Repairs are relayed only if some member
 * cannot compare tables.
 */
export type EventPath = 'gossip' | 'stream' | 'bulk-sync' | 'repair' | 'push-pull';

/** Collaborators of {@link Publisher}. */
export interface PublisherParts {
  readonly random: Random;
  readonly state: TableState;
  readonly membership: Membership;
  readonly broadcasts: Broadcasts;
  readonly gossip: TableGossip;
  readonly oversize: LargeEventSender;
  readonly ring: Ring;
  readonly pacer: TablePacing;
}

/** Queues outgoing events. */
export class Publisher {
  readonly #parts: PublisherParts;

  constructor(parts: PublisherParts) {
    this.#parts = parts;
  }

  /** Tells the cluster that we joined or left a network. */
  networkEvent(kind: 'join' | 'leave', network: string, time: number): void {
    const { localName } = this.#parts.state;
    const inner = encodeNetworkEvent({ kind, time, node: localName, network });
    this.relayNetworkEvent(network, localName, inner);
    this.#notifyMembers(network, inner);
  }

  /**
   * Notifies members directly, because gossip takes a tick or two to reach a few dozen. Until then, peers
   * keep showing our entries after a leave, and buffer or reject our writes after a join.
   */
  #notifyMembers(network: string, inner: Uint8Array): void {
    const { membership, pacer, random, state } = this.#parts;
    if (!pacer.hasCredit()) return;
    const message = wrapGossip(GOSSIP_TYPE.networkEvent, inner);
    const others = state.attachments
      .participants(network)
      .filter((name) => name !== state.localName);
    const members = sample(random, others, MAX_NOTIFIED);
    membership.sendPackets(members, message);
    pacer.spend(message.length * members.length);
  }

  /** Relays a network event. */
  relayNetworkEvent(network: string, node: string, inner: Uint8Array): void {
    const message = wrapGossip(GOSSIP_TYPE.networkEvent, inner);
    this.#parts.broadcasts.queueNetworkEvent(network, node, message);
    this.#parts.membership.nudge();
  }

  /** Tells the cluster that we joined or are leaving. */
  nodeEvent(kind: 'join' | 'leave', time: number, finished?: () => void): void {
    const inner = encodeNodeEvent({ kind, time, node: this.#parts.state.localName });
    this.relayNodeEvent(inner, finished);
  }

  /** Relays a node event. */
  relayNodeEvent(inner: Uint8Array, finished?: () => void): void {
    const message = wrapGossip(GOSSIP_TYPE.nodeEvent, inner);
    this.#parts.broadcasts.queueNodeEvent(message, finished);
    this.#parts.membership.nudge();
  }

  /** Encodes a new write. A tombstone gets the full retention time. */
  encodeWrite(
    kind: 'create' | 'update' | 'delete',
    address: EntryAddress,
    version: EntryVersion,
  ): Uint8Array {
    const { network, table, key } = address;
    const { time, owner, value } = version;
    const residualReapSeconds =
      kind === 'delete' ? Math.max(1, Math.floor(this.#parts.state.options.reapEntryMs / 1000)) : 0;
    const event = { kind, time, owner, network, table, key, value, residualReapSeconds };
    return encodeTableEventMessage(event);
  }

  /** Size of the largest table message that fits in a packet. */
  packetRoomBytes(): number {
    return this.#parts.membership.packetRoomBytes() - EVENT_OVERHEAD_BYTES;
  }

  /** Stores and publishes an entry or tombstone as ours, with a new Lamport time. */
  rewrite(
    address: EntryAddress,
    { isDeleted, value }: Pick<EntryVersion, 'isDeleted' | 'value'>,
  ): void {
    const { state } = this.#parts;
    const time = state.tableClock.increment();
    const version: EntryVersion = { time, owner: state.localName, isDeleted, value };
    const expiresAt = isDeleted ? state.tombstoneExpiry(address.network, time) : 0;
    state.write(address, version, expiresAt, 'local');
    this.write(address, this.encodeWrite(isDeleted ? 'delete' : 'update', address, version));
  }

  /** Publishes a local write. */
  write(address: EntryAddress, message: Uint8Array): void {
    const { broadcasts, gossip, oversize, state } = this.#parts;
    if (message.length <= this.packetRoomBytes()) {
      broadcasts.queueTableEvent('own', address, message);
      gossip.newsQueued();
    } else if (state.options.oversize === 'reliable') {
      oversize.send(address, message);
    } else {
      state.counters.add('tables.oversize.bulkOnly');
    }
  }

  /**
   * Relays a peer's write the way it arrived, by packet or by stream. Oversized events are not relayed,
   * because the writer sends them to every member. Go nodes do not, so a member that receives one of
   * theirs by bulk sync sends it on their behalf.
   *
   * @param from - the packet's source address
   */
  relayWrite(
    address: EntryAddress & { readonly owner: string },
    inner: Uint8Array,
    path: EventPath,
    from?: Address,
  ): void {
    const { broadcasts, gossip, oversize, ring, state } = this.#parts;
    const { owner } = address;
    if (path === 'repair' && ring.allCompare(address.network)) return;
    const queued = broadcasts.tableLength(address.network, 'relay');
    if (path === 'bulk-sync' && queued > MAX_RELAYED_ON_SYNC) {
      state.counters.add('tables.relay.skipped');
      return;
    }
    const message = wrapGossip(GOSSIP_TYPE.tableEvent, inner);
    if (message.length > this.packetRoomBytes()) {
      const isLeftToSyncs = path === 'bulk-sync' && state.nodes.isForeign(owner);
      if (isLeftToSyncs && state.options.oversize === 'reliable')
        oversize.send(address, message, owner);
      return;
    }
    const side = from === undefined ? null : ring.sideOf(address.network, from);
    const list = path === 'gossip' ? 'relay' : 'streamed';
    broadcasts.queueTableEvent(list, address, message, side);
    state.counters.add('tables.relayed');
    gossip.newsQueued();
  }

  /** Stops retransmitting a write to the neighbour that just sent us a copy. */
  acknowledge(address: EntryAddress, from: Address): void {
    const { broadcasts, ring } = this.#parts;
    const side = ring.sideOf(address.network, from);
    if (side !== null) broadcasts.acknowledge(address, side);
  }
}

import { encodeNetworkEvent, encodeNodeEvent, GOSSIP_TYPE, wrapGossip } from '../../codec/index.ts';
import type { Broadcast } from '../../memberlist/index.ts';
import { BroadcastQueue } from '../../memberlist/index.ts';
import { sample } from '../../runtime/index.ts';
import type { TableState } from '../engine/table-state.ts';
import { tupleKey } from '../store/names.ts';

/*
 * Gossips joins and leaves, of the cluster (node events) and of networks (network events). They go to the
 * whole cluster in membership packets. Relayed events keep their bytes, so that unknown fields survive.
 */

/** Maximum number of members notified directly when we join or leave a network. */
const MAX_NOTIFIED = 128;

/** The queues of node and network events. */
export class ClusterGossip {
  readonly networkEvents: BroadcastQueue;
  readonly nodeEvents: BroadcastQueue;
  readonly #state: TableState;

  constructor(state: TableState) {
    const { retransmitMult, limits } = state.options;
    const nodeCount = (): number => state.nodes.activeCount;
    const options = { nodeCount, retransmitMult, maxQueued: limits.maxQueuedEvents };
    this.networkEvents = new BroadcastQueue(options);
    this.nodeEvents = new BroadcastQueue(options);
    this.#state = state;
  }

  get length(): number {
    return this.networkEvents.length + this.nodeEvents.length;
  }

  /** Tells the cluster that we joined or left a network. */
  announceNetwork(kind: 'join' | 'leave', network: string, time: number): void {
    const { attachments, localName, membership, pacer, random } = this.#state;
    const inner = encodeNetworkEvent({ kind, time, node: localName, network });
    this.relayNetworkEvent(network, localName, inner);
    // Also notify the members directly, because gossip takes a tick or two to reach a few dozen. Until then,
    // they keep showing our entries after a leave, and buffer or reject our writes after a join.
    if (!pacer.hasCredit()) return;
    const message = wrapGossip(GOSSIP_TYPE.networkEvent, inner);
    const others = attachments.participants(network).filter((name) => name !== localName);
    const members = sample(random, others, MAX_NOTIFIED);
    membership.sender.sendToMembers(members, message);
    pacer.spend(message.length * members.length);
  }

  /** Queues a network event, replacing any older one for the same node and network. */
  relayNetworkEvent(network: string, node: string, inner: Uint8Array): void {
    const message = wrapGossip(GOSSIP_TYPE.networkEvent, inner);
    this.#queue(this.networkEvents, { message, key: tupleKey(network, node) });
  }

  /** Tells the cluster that we joined or are leaving. Calls `finished` after the last transmission. */
  announceNode(kind: 'join' | 'leave', time: number, finished?: () => void): void {
    this.relayNodeEvent(encodeNodeEvent({ kind, time, node: this.#state.localName }), finished);
  }

  relayNodeEvent(inner: Uint8Array, finished?: () => void): void {
    const message = wrapGossip(GOSSIP_TYPE.nodeEvent, inner);
    this.#queue(this.nodeEvents, { message, key: null, ...(finished && { finished }) });
  }

  /** Takes events for a membership packet: network events first, then node events. */
  take(overheadBytes: number, limitBytes: number, freshOnly: boolean): Uint8Array[] {
    const taken: Uint8Array[] = [];
    let left = limitBytes;
    for (const queue of [this.networkEvents, this.nodeEvents]) {
      if (left <= overheadBytes) break;
      const messages = freshOnly
        ? queue.takeFresh(overheadBytes, left)
        : queue.getBroadcasts(overheadBytes, left);
      for (const message of messages) left -= message.length + overheadBytes;
      taken.push(...messages);
    }
    return taken;
  }

  #queue(queue: BroadcastQueue, broadcast: Broadcast): void {
    const { droppedCount } = queue;
    queue.queue(broadcast);
    if (queue.droppedCount > droppedCount) this.#state.limits.reached('maxQueuedEvents');
    this.#state.membership.nudge();
  }
}

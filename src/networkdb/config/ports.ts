import type { StandingAcceptor, StandingDialler } from '../../memberlist/index.ts';
import type { Address } from '../../runtime/index.ts';

/*
 * The tables' interface to the membership layer, which reconnects to lost nodes and reports their
 * return. Only `networkdb.ts` wires in the real implementation. Tests use a small fake.
 */

/** A cluster node as the membership reports it. */
export interface ClusterNode {
  readonly name: string;
  readonly address: Address;
  readonly metadata: Uint8Array;
  /** Whether the node left on purpose. Only meaningful in `nodeGone`. */
  readonly hasLeft: boolean;
  /** Random ID chosen when its process started. Missing or empty if unknown. */
  readonly startId?: Uint8Array;
}

/** Calls from the tables to the membership layer. */
export interface Membership {
  readonly localName: string;
  /** Whether a node is suspected of failure and can still refute it. */
  isSuspect(node: string): boolean;
  /** Size of the largest best-effort message that fits in a packet. */
  packetRoomBytes(): number;
  /** Sends the same packet directly to each node, unacknowledged. Skips unknown nodes. */
  sendPackets(nodes: readonly string[], message: Uint8Array): void;
  /** Sends one message over a stream. `done` reports whether it was fully written. */
  sendStream(
    node: string | Address,
    message: Uint8Array,
    done: (error: Error | null) => void,
  ): void;
  /** Size of the largest message that a stream accepts. */
  readonly maxStreamMessageBytes: number;
  /** Opens a persistent stream to a node. @returns a function that cancels a pending attempt */
  openStream(node: string, greeting: Uint8Array, dialler: StandingDialler): () => void;
  /** Signals new broadcasts, so that gossip runs within 5 ms instead of at the next tick. */
  nudge(): void;
}

/** Calls from the membership layer to the tables. */
export interface MembershipEvents {
  nodeJoined(node: ClusterNode): void;
  nodeGone(node: ClusterNode): void;
  nodeUpdated(node: ClusterNode): void;
  /** @param from - where a packet came from; undefined when it came by stream */
  message(bytes: Uint8Array, from?: Address): void;
  /** Returns the payload for our ack to a node's probe, usually a few bytes. */
  probedBy(node: string): Uint8Array;
  /** Receives the ack payload from a node that we probed. */
  probeAnswered(node: string, bytes: Uint8Array): void;
  /** Handles a node's request to open a persistent stream. */
  readonly streamOffered: StandingAcceptor;
  getBroadcasts(overheadBytes: number, limitBytes: number, freshOnly: boolean): Uint8Array[];
  /** Whether there is anything to gossip to the cluster. */
  hasBroadcasts(): boolean;
  localState(join: boolean, peerSum?: Uint8Array): Uint8Array;
  /** Returns a sum of that state. Peers with equal sums need not exchange it. @internal */
  stateSum(): Uint8Array;
  mergeRemoteState(state: Uint8Array, join: boolean): void;
}

import { equalBytes, NO_BYTES } from '../../codec/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import { replay } from './handlers.ts';
import type { Inbound, InboundParts } from './inbound.ts';
import type { StandingAcceptor } from '../../memberlist/index.ts';
import type { Channels } from '../channels/channels.ts';
import type { ClusterNode } from '../config/ports.ts';
import { attachmentSum, localPushPull } from './attachment-exchange.ts';
import type { NodeRecord } from '../store/nodes.ts';
import type { SyncRounds } from '../sync/sync-rounds.ts';

/*
 * Handles calls from the membership layer: node changes, incoming messages and piggybacked data.
 */

/** The parts of the engine that the membership layer reaches. */
export interface EngineParts extends InboundParts {
  readonly inbound: Inbound;
  readonly channels: Channels;
  readonly rounds: SyncRounds;
}

/** The engine's entry point for the membership layer. */
export class MembershipHandler {
  message: Inbound['message'];
  readonly #parts: EngineParts;

  constructor(parts: EngineParts) {
    this.#parts = parts;
    this.message = parts.inbound.message.bind(parts.inbound);
  }

  nodeJoined(node: ClusterNode): void {
    const { state, early, rounds } = this.#parts;
    if (state.isClosed) return;
    this.#forgetFailedAt(node);
    const known = state.nodes.get(node.name);
    if (known !== undefined) {
      const isRestart = isOtherProcess(known, node);
      state.renew(known, node);
      known.isMember = true;
      if (known.state === 'active') return;
      if (isRestart) state.restart(node.name);
      state.activate(known);
      state.logger.info({ node: node.name }, 'tables: node is back');
      if (isRestart) rounds.nodeRestarted(node.name);
      else rounds.nodeReturned(node.name);
    } else {
      if (state.nodes.size >= state.options.limits.maxNodes) {
        state.drop('limit');
        state.limits.reached('maxNodes', { node: node.name });
        return;
      }
      state.admit(node);
    }
    replay(this.#parts, early.takeAttachments(node.name));
    this.#parts.bulkSync.nodeJoined(node.name);
    this.#parts.channels.memberBack(node.name);
  }

  nodeGone(node: ClusterNode): void {
    const { state, bulkSync } = this.#parts;
    const record = state.nodes.get(node.name);
    if (state.isClosed || record === undefined || node.name === state.localName) return;
    record.isMember = false;
    record.startId = node.startId ?? NO_BYTES;
    const isReplaced = state.nodes.atAddress(record.address, record.name)?.state === 'active';
    if ((node.hasLeft || isReplaced) && record.state !== 'left') state.depart(record);
    else if (record.state === 'active') state.fail(record);
    state.logger.info({ node: node.name, state: record.state }, 'tables: node is gone');
    bulkSync.peerGone(node.name);
    this.#parts.comparison.peerGone(node.name);
    this.#parts.gossip.streams.peerGone(node.name);
    this.#parts.channels.memberGone(node.name);
  }

  nodeUpdated(node: ClusterNode): void {
    const { state } = this.#parts;
    const record = state.nodes.get(node.name);
    if (record !== undefined) state.renew(record, node);
  }

  /** Returns the payload for our ack to a node's probe. */
  probedBy(node: string): Uint8Array {
    return this.#parts.state.isClosed ? NO_BYTES : this.#parts.comparison.sumFor(node);
  }

  probeAnswered(node: string, bytes: Uint8Array): void {
    if (!this.#parts.state.isClosed) this.#parts.comparison.heardSum(node, bytes);
  }

  readonly streamOffered: StandingAcceptor = (greeting, stream) =>
    this.#parts.channels.accept(greeting, stream);

  getBroadcasts(overheadBytes: number, limitBytes: number, freshOnly: boolean): Uint8Array[] {
    if (this.#parts.state.isClosed) return [];
    return this.#parts.clusterGossip.take(overheadBytes, limitBytes, freshOnly);
  }

  hasBroadcasts(): boolean {
    return !this.#parts.state.isClosed && this.#parts.clusterGossip.length > 0;
  }

  /** Peers with equal sums need not exchange `localState`. */
  stateSum(): Uint8Array {
    return attachmentSum(this.#parts.state);
  }

  localState(join: boolean, peerSum?: Uint8Array): Uint8Array {
    return this.#parts.state.isClosed ? NO_BYTES : localPushPull(this.#parts.state, join, peerSum);
  }

  mergeRemoteState(state: Uint8Array): void {
    if (!this.#parts.state.isClosed) this.#parts.inbound.pushPull(state);
  }

  /**
   * Drops failed nodes at a joining node's address: they were earlier processes and will not return.
   * An active node is left to the failure detector, because news of a crashed process can arrive after
   * news of its successor.
   *
   * @remarks networkdb: node reincarnation, as of Docker 2.0.0-beta.28.
   */
  #forgetFailedAt(node: ClusterNode): void {
    const { state } = this.#parts;
    if (state.nodes.failedCount === 0) return;
    for (const earlier of [...state.nodes.allAt(node.address)]) {
      if (earlier.name !== node.name && earlier.state === 'failed') state.depart(earlier);
    }
  }
}

/** Whether a returning node has restarted. Compares start IDs, or addresses if either ID is missing. */
function isOtherProcess(gone: NodeRecord, { startId = NO_BYTES, address }: ClusterNode): boolean {
  if (gone.startId.length === 0 || startId.length === 0) return !sameAddress(gone.address, address);
  return !equalBytes(gone.startId, startId);
}

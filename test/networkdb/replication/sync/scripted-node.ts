import assert from 'node:assert/strict';

import type {
  BulkSync as BulkSyncMessage,
  Comparison,
  GossipMessage,
  Keyspace,
} from '../../../../src/codec/index.ts';
import {
  CompoundReader,
  decodeBulkSync,
  decodeComparison,
  decodeGossip,
  decodeNetworkEvent,
  encodeComparison,
  GOSSIP_TYPE,
  NO_BYTES,
} from '../../../../src/codec/index.ts';
import { GoBridge } from '../../../../src/networkdb/go/index.ts';
import type { TablesOptions } from '../../../../src/networkdb/index.ts';
import { LinkWatermarks } from '../../../../src/networkdb/replication/spread/outboxes/link-watermarks.ts';
import { BulkSync } from '../../../../src/networkdb/replication/sync/bulk-sync.ts';
import { RepairScheduler } from '../../../../src/networkdb/replication/repair/scheduler.ts';
import { SyncRounds } from '../../../../src/networkdb/replication/sync/sync-rounds.ts';
import type { EntryVersion, StoredEntry } from '../../../../src/networkdb/store/entry.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import type { Address } from '../../../../src/runtime/index.ts';
import { StateError } from '../../../../src/runtime/index.ts';
import { decodeTableEvent } from '../../../../testkit/peers/messages.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import type { Announced } from '../bare-node.ts';
import { BareNode, PACKET_ROOM_BYTES } from '../bare-node.ts';

export const OWNED: Keyspace = keyspaceOf('prod', 'owner');
export const LASTING: Keyspace = keyspaceOf('prod', 'network');

export const GO: Announced = { features: 'go' };

export const UNREACHABLE: StateError = new StateError('ERR_DIAL_FAILED', 'nobody answers');

/** A chunk of a bulk sync that the node is writing. */
export interface SentSync extends BulkSyncMessage {
  readonly to: string;
  /** Ends the write. */
  readonly end: (error: Error | null) => void;
}

export interface SentComparison extends Comparison {
  readonly to: string;
  readonly at: number;
  readonly route: 'packets' | 'stream';
}

/** A node that syncs and compares. The test plays its peers, and decides when and how each write ends. */
export class ScriptedNode extends BareNode {
  readonly bulkSync: BulkSync = new BulkSync(this.state);
  readonly watermarks: LinkWatermarks = new LinkWatermarks(this.clock);
  readonly repairs: RepairScheduler = new RepairScheduler(
    this.state,
    this.bulkSync,
    {
      isBehindWithWrites: () => false,
      isOpen: () => false,
    },
    this.watermarks,
    () => undefined,
  );
  readonly rounds: SyncRounds = new SyncRounds({
    state: this.state,
    bulkSync: this.bulkSync,
    repairs: this.repairs,
    go: new GoBridge(this.state, this.bulkSync),
    inbound: { whenMerged: (run) => run() },
    presence: { ask: (_network, nodes, done) => done(nodes) },
  });
  readonly #syncs: SentSync[] = [];
  readonly #comparisons: SentComparison[] = [];

  constructor(options: Partial<TablesOptions> = {}) {
    super(options);
    const { membership } = this.state;
    const note = (to: string, data: Uint8Array, route: SentComparison['route']): void =>
      void this.#comparisons.push({ ...decodeComparison(data), to, route, at: this.clock.now() });
    membership.sender = {
      packetRoomBytes: PACKET_ROOM_BYTES,
      sendToMembers: (members, message) => {
        for (const to of members) note(to, decodeGossip(message).data, 'packets');
      },
    };
    membership.sendStream = (peer: string | Address, message, end) => {
      const { type, data } = decodeGossip(message.slice());
      const to = typeof peer === 'string' ? peer : `port ${peer.port}`;
      if (type === GOSSIP_TYPE.bulkSync) this.#syncs.push({ ...decodeBulkSync(data), to, end });
      else note(to, data, 'stream');
    };
  }

  /** Lets time pass. @returns the bulk syncs that were sent since the last call */
  syncs(ms = 0): SentSync[] {
    this.clock.runFor(ms);
    return this.#syncs.splice(0);
  }

  /** Lets time pass. @returns the comparison messages that were sent since the last call */
  comparisons(ms = 0): SentComparison[] {
    this.clock.runFor(ms);
    return this.#comparisons.splice(0);
  }

  /** A peer's bulk sync has been applied. By default it is the last chunk of an answer about `prod`. */
  receiveSync(from: string, fields: Partial<BulkSyncMessage> = {}): void {
    const time = this.state.tableClock.increment();
    const empty = { node: from, time, isRequest: false, networks: ['prod'], payload: NO_BYTES };
    const message = { ...empty, ...fields };
    this.bulkSync.applied(message, Number(message.time));
  }

  /** The peer takes a request and answers it. */
  answerSync({ to, end, networks, numbers, ownOnly = false }: SentSync): void {
    end(null);
    this.receiveSync(to, { networks, ownOnly, ...(numbers && { numbers }) });
  }

  /** A peer's comparison message arrives. By default it is an invitation. */
  receiveComparison(from: string, fields: Partial<Comparison> = {}): void {
    const empty = { node: from, isAnswer: false, number: 0, settled: 0, keyspaces: [] };
    this.repairs.message(encodeComparison({ ...empty, ...fields }), 'packets');
  }

  /** The peer answers a comparison request. By default it says that the checksums match. */
  answerComparison({ to, number }: SentComparison, fields: Partial<Comparison> = {}): void {
    this.receiveComparison(to, { isAnswer: true, number, ...fields });
  }

  /** Stores an entry of the table `t`, by default an owned one of this node. */
  put(
    key: string,
    given: Partial<EntryVersion> & { readonly keyspace?: Keyspace } = {},
  ): StoredEntry {
    const { replica, store, tableClock } = this.state;
    const { keyspace = OWNED, ...fields } = given;
    const version = { owner: 'self', time: tableClock.increment(), isDeleted: false, value: 'x' };
    replica.write({ keyspace, table: 't', key }, { ...PLAIN, ...version, ...fields }, 0, 'remote');
    return store.get(keyspace, 't', key) ?? assert.fail('not stored');
  }

  fill(count: number, given: Parameters<ScriptedNode['put']>[1] = {}): void {
    for (let at = 0; at < count; at += 1) this.put(`${given.owner ?? 'self'} ${at}`, given);
  }

  /** Lets a member fail or leave. */
  remove(name: string, how: 'fail' | 'depart' = 'fail'): void {
    this.state.replica[how](this.record(name));
    this.bulkSync.peerGone(name);
    this.repairs.peerGone(name);
  }

  /** Stops the parts in the engine's order. */
  close(): void {
    this.state.life.isClosed = true;
    this.rounds.stop();
    this.bulkSync.stop();
    this.state.life.close();
  }

  count(counter: string): number {
    return this.state.counters.get(`tables.${counter}`);
  }
}

/** A node with these members on `prod`. */
export function nodeWith(
  members: readonly string[],
  announced: Announced = {},
  options: Partial<TablesOptions> = {},
): ScriptedNode {
  const node = new ScriptedNode(options);
  node.add(members, announced);
  return node;
}

export function names(count: number, prefix = 'm'): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${at}`);
}

export const peersOf = (sent: readonly { to: string }[]): string[] => sent.map(({ to }) => to);

/** The only item of a list. */
export function only<T>(items: readonly T[]): T {
  assert.equal(items.length, 1);
  return items[0] as T;
}

export function partsOf({ payload }: SentSync): GossipMessage[] {
  const reader = new CompoundReader(decodeGossip(payload).data);
  const parts: GossipMessage[] = [];
  while (reader.next()) parts.push(decodeGossip(reader.view()));
  return parts;
}

/** What a chunk carries, in order: the key of each entry, and `@NAME` for each attachment. */
export function contentOf(sync: SentSync): string[] {
  return partsOf(sync).flatMap(({ type, data }) => {
    if (type === GOSSIP_TYPE.networkEvent) return [`@${decodeNetworkEvent(data).node}`];
    return type === GOSSIP_TYPE.tableEvent ? [decodeTableEvent(data).key] : [];
  });
}

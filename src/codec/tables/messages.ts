import type $protobuf from 'protobufjs/minimal.js';

import { concatBytes } from '../bytes/bytes.ts';
import { decodeGuarded, encodeBody, readerOf, skipField } from '../bytes/protobuf.ts';
import type { WireTime } from '../bytes/wire-time.ts';
import { fromWireTime, toWireTime } from '../bytes/wire-time.ts';
import { requireWithin } from '../errors.ts';
import { MAX_ATTACHMENTS, MAX_BULK_SYNC_NETWORKS } from '../limits.ts';
import { networkdb as schema } from '../generated/networkdb.js';

/*
 * NetworkDB message bodies, byte-compatible with Docker's NetworkDB: fields are in ascending order, and
 * zero or empty fields are omitted. `gossip.ts` has table events, compounds and the envelope.
 *
 * Lamport times have 64 bits and convert losslessly: to a number up to 2^53 - 1, and to a bigint above.
 * Names must be valid UTF-8, because lenient decoding would alter them. A relay forwards the body it
 * received instead of re-encoding it.
 */

/** A node joined or is leaving. */
export interface NodeEvent {
  readonly kind: 'join' | 'leave' | 'invalid';
  readonly time: WireTime;
  /** The node that the event is about, and its originator. */
  readonly node: string;
}

/** A node attached itself to a network, or left it. */
export interface NetworkEvent extends NodeEvent {
  readonly network: string;
}

/** One attachment in a push/pull. */
export interface AttachmentEntry {
  readonly network: string;
  readonly time: WireTime;
  readonly node: string;
  readonly isLeaving: boolean;
}

/** All attachments that a node knows; travels as the user state of a push/pull. */
export interface NetworkPushPull {
  readonly time: WireTime;
  readonly node: string;
  readonly networks: readonly AttachmentEntry[];
}

/** A request or reply that carries the entries of whole networks. */
export interface BulkSync {
  readonly time: WireTime;
  /** An answer is expected. */
  readonly isRequest: boolean;
  readonly node: string;
  readonly networks: readonly string[];
  /** Each side sends only its own entries. This is our extension, which Go ignores. */
  readonly ownOnly?: boolean;
  /** A gossip compound of table events. */
  readonly payload: Uint8Array;
}

const NODE_KINDS = ['invalid', 'join', 'leave'] as const;

/** Encodes the body of a node event. */
export function encodeNodeEvent(event: NodeEvent): Uint8Array {
  return encodeBody(schema.NodeEvent, {
    type: NODE_KINDS.indexOf(event.kind),
    lTime: toWireTime(event.time),
    nodeName: event.node,
  });
}

/** Encodes the body of a network event. */
export function encodeNetworkEvent(event: NetworkEvent): Uint8Array {
  return encodeBody(schema.NetworkEvent, {
    type: NODE_KINDS.indexOf(event.kind),
    lTime: toWireTime(event.time),
    nodeName: event.node,
    networkId: event.network,
  });
}

/**
 * Encodes the body of a push/pull.
 *
 * @throws CodecError `ERR_CODEC_LIMIT` for more attachments than a peer accepts
 */
export function encodeNetworkPushPull(message: NetworkPushPull): Uint8Array {
  requireWithin('attachments', message.networks.length, MAX_ATTACHMENTS);
  return joinNetworkPushPull(message, [encodeAttachments(message.networks)]);
}

/** Encodes a run of push/pull attachments, which can be cached and joined with other runs. */
export function encodeAttachments(attachments: readonly AttachmentEntry[]): Uint8Array {
  return encodeBody(schema.NetworkPushPull, {
    networks: attachments.map((entry) => ({
      networkId: entry.network,
      lTime: toWireTime(entry.time),
      nodeName: entry.node,
      leaving: entry.isLeaving,
    })),
  });
}

/** Builds the body of a push/pull from encoded runs of attachments. */
export function joinNetworkPushPull(
  { time, node }: Pick<NetworkPushPull, 'time' | 'node'>,
  runs: readonly Uint8Array[],
): Uint8Array {
  return concatBytes([
    encodeBody(schema.NetworkPushPull, { lTime: toWireTime(time) }),
    ...runs,
    encodeBody(schema.NetworkPushPull, { nodeName: node }),
  ]);
}

/**
 * Encodes the body of a bulk sync.
 *
 * @throws CodecError `ERR_CODEC_LIMIT` for more networks than a peer accepts
 */
export function encodeBulkSync(message: BulkSync): Uint8Array {
  return concatBytes([
    bulkSyncFields(message),
    encodeBody(schema.BulkSyncMessage, { payload: message.payload }),
    bulkSyncTail(message),
  ]);
}

/** Encodes the bulk sync fields before the payload. @throws as {@link encodeBulkSync} */
export function bulkSyncFields(
  message: Pick<BulkSync, 'time' | 'isRequest' | 'node' | 'networks'>,
): Uint8Array {
  requireWithin('networks of a bulk sync', message.networks.length, MAX_BULK_SYNC_NETWORKS);
  return encodeBody(schema.BulkSyncMessage, {
    lTime: toWireTime(message.time),
    unsolicited: message.isRequest,
    nodeName: message.node,
    networks: [...message.networks],
  });
}

/** Encodes the bulk sync fields after the payload. */
export function bulkSyncTail({ ownOnly }: Pick<BulkSync, 'ownOnly'>): Uint8Array {
  return encodeBody(schema.BulkSyncMessage, { ownOnly: ownOnly === true });
}

/** Decodes a node event. @throws CodecError for invalid input */
export function decodeNodeEvent(data: Uint8Array): NodeEvent {
  return decodeGuarded('node event', () => {
    const m = schema.NodeEvent.decode(readerOf(data));
    return { kind: NODE_KINDS[m.type] ?? 'invalid', time: fromWireTime(m.lTime), node: m.nodeName };
  });
}

/** Decodes a network event. @throws CodecError for invalid input */
export function decodeNetworkEvent(data: Uint8Array): NetworkEvent {
  return decodeGuarded('network event', () => {
    const m = schema.NetworkEvent.decode(readerOf(data));
    return {
      kind: NODE_KINDS[m.type] ?? 'invalid',
      time: fromWireTime(m.lTime),
      node: m.nodeName,
      network: m.networkId,
    };
  });
}

const LENGTH_DELIMITED = 2;
const VARINT = 0;

/** Tag of a field as protobuf writes it. */
function tagOf(field: number, wireType: number): number {
  return (field << 3) | wireType;
}

const PUSH_PULL_TIME = tagOf(1, VARINT);
const PUSH_PULL_NETWORKS = tagOf(2, LENGTH_DELIMITED);
const PUSH_PULL_NODE = tagOf(3, LENGTH_DELIMITED);

/**
 * Decodes a whole push/pull.
 *
 * @throws CodecError for invalid input, `ERR_CODEC_LIMIT` for too many attachments
 */
export function decodeNetworkPushPull(data: Uint8Array): NetworkPushPull {
  const networks: AttachmentEntry[] = [];
  const walk = networkPushPullEntries(data);
  for (let step = walk.next(); ; step = walk.next()) {
    if (step.done === true) return { ...step.value, networks };
    networks.push(step.value);
  }
}

/**
 * Lazily yields a push/pull's attachments in order. Then it returns the sender and its clock, wherever
 * they appear in the input.
 *
 * @throws CodecError on reaching invalid input, `ERR_CODEC_LIMIT` for too many attachments; earlier
 * attachments have already been yielded
 */
export function* networkPushPullEntries(
  data: Uint8Array,
): Generator<AttachmentEntry, Pick<NetworkPushPull, 'time' | 'node'>, void> {
  const reader = readerOf(data);
  let count = 0;
  let time: WireTime = 0;
  let node = '';
  while (reader.pos < reader.len) {
    const entry = decodeGuarded('network push/pull', () => {
      const tag = reader.tag();
      if (tag === PUSH_PULL_NETWORKS) return decodeAttachment(reader);
      if (tag === PUSH_PULL_TIME) time = fromWireTime(reader.uint64());
      else if (tag === PUSH_PULL_NODE) node = reader.stringVerify();
      else skipField(reader, tag);
      return null;
    });
    if (entry === null) continue;
    count += 1;
    requireWithin('attachments', count, MAX_ATTACHMENTS);
    yield entry;
  }
  return { time, node };
}

function decodeAttachment(reader: $protobuf.Reader): AttachmentEntry {
  const m = schema.NetworkEntry.decode(reader, reader.uint32());
  return {
    network: m.networkId,
    time: fromWireTime(m.lTime),
    node: m.nodeName,
    isLeaving: m.leaving,
  };
}

const BULK_SYNC_TIME = tagOf(1, VARINT);
const BULK_SYNC_UNSOLICITED = tagOf(2, VARINT);
const BULK_SYNC_NODE = tagOf(3, LENGTH_DELIMITED);
const BULK_SYNC_NETWORKS = tagOf(4, LENGTH_DELIMITED);
export const BULK_SYNC_PAYLOAD: number = tagOf(5, LENGTH_DELIMITED);
const BULK_SYNC_OWN_ONLY = tagOf(16, VARINT);

/**
 * Decodes a bulk sync. The payload is a view, to be iterated with `compoundParts`.
 *
 * @throws CodecError for invalid input, `ERR_CODEC_LIMIT` for too many networks
 */
export function decodeBulkSync(data: Uint8Array): BulkSync {
  return decodeGuarded('bulk sync', () => {
    const reader = readerOf(data);
    const networks: string[] = [];
    let time: WireTime = 0;
    let isRequest = false;
    let node = '';
    let payload: Uint8Array = new Uint8Array(0);
    let ownOnly = false;
    while (reader.pos < reader.len) {
      const tag = reader.tag();
      if (tag === BULK_SYNC_TIME) time = fromWireTime(reader.uint64());
      else if (tag === BULK_SYNC_UNSOLICITED) isRequest = reader.bool();
      else if (tag === BULK_SYNC_NODE) node = reader.stringVerify();
      else if (tag === BULK_SYNC_PAYLOAD) payload = reader.bytes();
      else if (tag === BULK_SYNC_OWN_ONLY) ownOnly = reader.bool();
      else if (tag === BULK_SYNC_NETWORKS) {
        requireWithin('networks of a bulk sync', networks.length + 1, MAX_BULK_SYNC_NETWORKS);
        networks.push(reader.stringVerify());
      } else skipField(reader, tag);
    }
    const message = { time, isRequest, node, networks, payload };
    return ownOnly ? { ...message, ownOnly } : message;
  });
}

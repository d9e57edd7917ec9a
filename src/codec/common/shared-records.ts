import { DecodeCache, decodeName, MAX_CACHED_BYTES } from '../bytes/cache.ts';
import { encodeText } from '../bytes/text.ts';
import { copyBytes } from '../bytes/bytes.ts';
import type { AliveMessage, PacketMessage, PushPullNode } from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';

/*
 * Member records repeat: every push/pull carries all of them, and each claim arrives a dozen times. These
 * process-wide wrappers return the same object for the same bytes, and share equal fields between records.
 * Stored and received state can then be compared by reference, and a thousand simulated members share one
 * copy of each record. Recently encoded records are cached too.
 */

const fields = new DecodeCache<Uint8Array>();

/** Returns an interned copy of the bytes. Neither array may be modified. */
export function sharedBytes(bytes: Uint8Array): Uint8Array {
  return fields.read(bytes, copyBytes);
}

function sharedName(name: string): string {
  const bytes = encodeText(name);
  return decodeName(bytes, 0, bytes.length) ?? name;
}

/** Wraps a message decoder with a cache of alive messages. */
export function cachedMessageDecoder(
  decode: (bytes: Uint8Array) => PacketMessage,
): (bytes: Uint8Array) => PacketMessage {
  const reads = new DecodeCache<PacketMessage>();
  const decodeShared = (bytes: Uint8Array): PacketMessage => {
    const message = decode(bytes);
    if (message.type !== 'alive') return message;
    // No spread: V8 would give each object its own shape, which slows down every reader.
    return Object.freeze({
      type: 'alive',
      incarnation: message.incarnation,
      node: sharedName(message.node),
      address: sharedBytes(message.address),
      port: message.port,
      metadata: sharedBytes(message.metadata),
      versions: sharedBytes(message.versions),
      startId: sharedBytes(message.startId),
    });
  };
  return (bytes) =>
    bytes[0] === MESSAGE_TYPE.alive ? reads.read(bytes, decodeShared) : decode(bytes);
}

/** Decodes one push/pull record, or returns null to skip it. */
export type NodeDecoder = (record: Uint8Array) => PushPullNode | null;

/** Wraps a push/pull record decoder with a cache. */
export function cachedNodeDecoder(decode: NodeDecoder): NodeDecoder {
  const reads = new DecodeCache<PushPullNode | null>();
  const decodeShared = (record: Uint8Array): PushPullNode | null => {
    const node = decode(record);
    if (node === null) return null;
    return Object.freeze({
      name: sharedName(node.name),
      address: sharedBytes(node.address),
      port: node.port,
      metadata: sharedBytes(node.metadata),
      incarnation: node.incarnation,
      state: node.state,
      versions: sharedBytes(node.versions),
      startId: sharedBytes(node.startId),
    });
  };
  return (record) => reads.read(record, decodeShared);
}

interface Written<M> {
  readonly of: M;
  readonly bytes: Uint8Array;
}

/**
 * Wraps a message encoder with a cache of alive messages.
 *
 * @returns an encoder whose output is shared and must not be modified
 */
export function cachedMessageEncoder(
  encode: (message: PacketMessage) => Uint8Array,
): (message: PacketMessage) => Uint8Array {
  const written = new WeakMap<Uint8Array, Written<AliveMessage>>();
  return (message) => {
    if (message.type !== 'alive') return encode(message);
    const last = written.get(message.address);
    if (last?.of.node === message.node && isSameMember(last.of, message)) return last.bytes;
    const fresh = encode(message);
    if (fresh.length > MAX_CACHED_BYTES) return fresh;
    // Copy, because the entry lives as long as the member and must not keep a slab alive.
    const bytes = copyBytes(fresh);
    written.set(message.address, { of: message, bytes });
    return bytes;
  };
}

/** Writes one record of a push/pull. */
export type NodeEncoder = (node: PushPullNode) => Uint8Array;

/** Wraps a push/pull record encoder with a cache. */
export function cachedNodeEncoder(encode: NodeEncoder): NodeEncoder {
  const written = new WeakMap<Uint8Array, Written<PushPullNode>>();
  return (node) => {
    const last = written.get(node.address);
    const isSame =
      last?.of.name === node.name && last.of.state === node.state && isSameMember(last.of, node);
    if (isSame) return last.bytes;
    const bytes = encode(node);
    if (bytes.length <= MAX_CACHED_BYTES) written.set(node.address, { of: node, bytes });
    return bytes;
  };
}

/** Whether two records describe the same member state, comparing arrays by reference. */
function isSameMember<M extends Omit<AliveMessage, 'type' | 'node'>>(a: M, b: M): boolean {
  return (
    a.incarnation === b.incarnation &&
    a.metadata === b.metadata &&
    a.startId === b.startId &&
    a.versions === b.versions &&
    a.port === b.port
  );
}

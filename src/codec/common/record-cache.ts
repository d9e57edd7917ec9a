import { copyBytes, equalBytes } from '../bytes/bytes.ts';
import type { AliveMessage, PacketMessage, PushPullNode } from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';

/*
 * Member records repeat: every push/pull carries all of them, and each claim arrives a dozen times. This
 * process-wide cache returns the same object for the same bytes, and shares equal fields between records.
 * Stored and received state can then be compared by reference, and a thousand simulated members share one
 * copy of each record. Recently encoded records are cached too.
 *
 * Invariant: cached values are never modified. Record size and count are bounded whatever peers send,
 * and records that have not been used recently are evicted.
 */

/** Larger records are not cached. */
export const MAX_SHARED_RECORD_BYTES = 256;
/** Maximum number of cached records of one kind. */
export const MAX_SHARED_RECORDS = 16_384;

interface Read<T> {
  readonly bytes: Uint8Array;
  readonly value: T;
}

/** Recently decoded values, keyed by their bytes. */
export class SharedReads<T> {
  readonly #generationSize: number;
  // Two generations approximate LRU order, which would cost a write per lookup.
  #young = new Map<number, Read<T>>();
  #old = new Map<number, Read<T>>();

  constructor(maxRecords: number = MAX_SHARED_RECORDS) {
    this.#generationSize = maxRecords / 2;
  }

  /** Number of cached records. */
  get size(): number {
    return this.#young.size + this.#old.size;
  }

  /**
   * Returns the decoded value of these bytes.
   *
   * @param decode - called on a cache miss; its errors propagate
   * @returns a shared value that must not be modified
   */
  read(bytes: Uint8Array, decode: (bytes: Uint8Array) => T): T {
    if (bytes.length > MAX_SHARED_RECORD_BYTES) return decode(bytes);
    const hash = hashOf(bytes);
    const young = this.#young.get(hash);
    if (young !== undefined && equalBytes(young.bytes, bytes)) return young.value;
    const old = this.#old.get(hash);
    const isKnown = old !== undefined && equalBytes(old.bytes, bytes);
    const read = isKnown ? old : { bytes: copyBytes(bytes), value: decode(bytes) };
    if (isKnown) this.#old.delete(hash);
    this.#young.set(hash, read);
    if (this.#young.size >= this.#generationSize) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    return read.value;
  }
}

/** FNV-1a, cut to 30 bits to fit a V8 small integer. */
export function hashOf(bytes: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < bytes.length; i += 1) {
    hash = Math.imul(hash ^ (bytes[i] as number), 0x01000193);
  }
  return (hash ^ (hash >>> 16)) & 0x3fffffff;
}

const names = new SharedReads<string>();
const fields = new SharedReads<Uint8Array>();
const encoder = new TextEncoder();

/** Returns an interned copy of the bytes. Neither array may be modified. */
export function sharedBytes(bytes: Uint8Array): Uint8Array {
  return fields.read(bytes, copyBytes);
}

function sharedName(name: string): string {
  return names.read(encoder.encode(name), () => name);
}

/** Wraps a message decoder with a cache of alive messages. */
export function sharingMessages(
  decode: (bytes: Uint8Array) => PacketMessage,
): (bytes: Uint8Array) => PacketMessage {
  const reads = new SharedReads<PacketMessage>();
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
export function sharingNodes(decode: NodeDecoder): NodeDecoder {
  const reads = new SharedReads<PushPullNode | null>();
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
export function keepingMessages(
  encode: (message: PacketMessage) => Uint8Array,
): (message: PacketMessage) => Uint8Array {
  const written = new WeakMap<Uint8Array, Written<AliveMessage>>();
  return (message) => {
    if (message.type !== 'alive') return encode(message);
    const last = written.get(message.address);
    if (last?.of.node === message.node && isSameMember(last.of, message)) return last.bytes;
    const fresh = encode(message);
    if (fresh.length > MAX_SHARED_RECORD_BYTES) return fresh;
    // Copy, because the entry lives as long as the member and must not keep a slab alive.
    const bytes = copyBytes(fresh);
    written.set(message.address, { of: message, bytes });
    return bytes;
  };
}

/** Writes one record of a push/pull. */
export type NodeEncoder = (node: PushPullNode) => Uint8Array;

/** Wraps a push/pull record encoder with a cache. */
export function keepingNodes(encode: NodeEncoder): NodeEncoder {
  const written = new WeakMap<Uint8Array, Written<PushPullNode>>();
  return (node) => {
    const last = written.get(node.address);
    const isSame =
      last?.of.name === node.name && last.of.state === node.state && isSameMember(last.of, node);
    if (isSame) return last.bytes;
    const bytes = encode(node);
    if (bytes.length <= MAX_SHARED_RECORD_BYTES) written.set(node.address, { of: node, bytes });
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

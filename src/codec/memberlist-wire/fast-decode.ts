import { plainBytes, readUint32 } from '../bytes/bytes.ts';
import type {
  AckMessage,
  AliveMessage,
  DeadMessage,
  PacketMessage,
  PingMessage,
  SuspectMessage,
} from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { decodeName } from '../bytes/cache.ts';
import {
  ACCUSATION_FROM,
  ACK_PAYLOAD,
  ALIVE_ADDRESS,
  BARE_PING_NODE,
  INCARNATION,
  MAX_FAST_BYTES,
  MAX_FAST_NAME,
  METADATA,
  NODE,
  PING_NODE,
  PORT,
  SEQ,
  SOURCE_ADDRESS,
  SOURCE_NODE,
  SOURCE_PORT,
  VERSIONS,
} from './fast-keys.ts';
import { MAX_PORT, VERSION_BYTES } from '../common/field-checks.ts';
import { NIL } from './msgpack.ts';

/*
 * Fast path for decoding common memberlist messages; see `fast-keys.ts`. Each step consumes the expected
 * bytes or marks the message as unusual, in which case the result is discarded.
 */

const NO_BYTES = new Uint8Array(0);
const NO_TYPE = -1;
/** The header of a two-entry map. */
const BARE_PING_MAP = BARE_PING_NODE[0];

/**
 * Decodes a common packet message, starting at its type byte. Trailing bytes are ignored.
 *
 * @returns the message with its byte fields copied, or null to fall back to the general decoder
 */
export function decodeFast(bytes: Uint8Array): PacketMessage | null {
  const reader = new FastReader(plainBytes(bytes));
  const message = readMessage(reader, bytes[0] ?? NO_TYPE);
  return reader.isMatch ? message : null;
}

function readMessage(reader: FastReader, type: number): PacketMessage | null {
  switch (type) {
    case MESSAGE_TYPE.alive:
      return readAlive(reader);
    case MESSAGE_TYPE.suspect:
      return readAccusation(reader, 'suspect');
    case MESSAGE_TYPE.dead:
      return readAccusation(reader, 'dead');
    case MESSAGE_TYPE.ping:
      return readPing(reader);
    case MESSAGE_TYPE.ack:
      return readAck(reader);
  }
  return null;
}

function readAlive(reader: FastReader): AliveMessage {
  reader.pass(ALIVE_ADDRESS);
  const address = reader.address();
  reader.pass(INCARNATION);
  const incarnation = reader.integer();
  reader.pass(METADATA);
  const metadata = reader.bytesOrNil();
  reader.pass(NODE);
  const node = reader.name();
  reader.pass(PORT);
  const port = reader.port();
  reader.pass(VERSIONS);
  const versions = reader.take(VERSION_BYTES);
  const startId = NO_BYTES;
  return { type: 'alive', node, address, incarnation, port, metadata, versions, startId };
}

function readAccusation(
  reader: FastReader,
  type: 'suspect' | 'dead',
): SuspectMessage | DeadMessage {
  reader.pass(ACCUSATION_FROM);
  const from = reader.name();
  reader.pass(INCARNATION);
  const incarnation = reader.integer();
  reader.pass(NODE);
  const node = reader.name();
  return { type, incarnation, node, from };
}

function readPing(reader: FastReader): PingMessage {
  const isBare = reader.next === BARE_PING_MAP;
  reader.pass(isBare ? BARE_PING_NODE : PING_NODE);
  const node = reader.name();
  reader.pass(SEQ);
  const seq = reader.integer();
  if (isBare) {
    return { type: 'ping', seq, node, sourceAddress: NO_BYTES, sourcePort: 0, sourceNode: '' };
  }
  reader.pass(SOURCE_ADDRESS);
  const sourceAddress = reader.address();
  reader.pass(SOURCE_NODE);
  const sourceNode = reader.name();
  reader.pass(SOURCE_PORT);
  const sourcePort = reader.port();
  return { type: 'ping', seq, node, sourceAddress, sourcePort, sourceNode };
}

function readAck(reader: FastReader): AckMessage {
  reader.pass(ACK_PAYLOAD);
  const payload = reader.bytesOrNil();
  reader.pass(SEQ);
  return { type: 'ack', seq: reader.integer(), payload };
}

/** Reads the fields after the type byte. Its results are meaningless once `isMatch` is false. */
class FastReader {
  readonly #bytes: Uint8Array;
  #at = 1;
  #isMatch = true;

  /** @param bytes - not a Node Buffer, because `slice` must copy */
  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Whether everything so far has matched the common layout. */
  get isMatch(): boolean {
    return this.#isMatch;
  }

  /** The byte that comes next. */
  get next(): number | undefined {
    return this.#bytes[this.#at];
  }

  /** Consumes the expected bytes. */
  pass(wanted: Uint8Array): void {
    const bytes = this.#bytes;
    const start = this.#at;
    for (let i = 0; i < wanted.length; i += 1) {
      if (bytes[start + i] !== wanted[i]) {
        this.#isMatch = false;
        return;
      }
    }
    this.#at = start + wanted.length;
  }

  /** Reads an integer from 0 to 2^32 - 1. */
  integer(): number {
    const first = this.#bytes[this.#at];
    if (first === undefined) return this.#fail();
    this.#at += 1;
    if (first < 0x80) return first;
    if (first === 0xcc) return this.#unsigned(1);
    if (first === 0xcd) return this.#unsigned(2);
    return first === 0xce ? this.#unsigned(4) : this.#fail();
  }

  port(): number {
    const port = this.integer();
    return port <= MAX_PORT ? port : this.#fail();
  }

  name(): string {
    const length = this.#length();
    const start = this.#at;
    const isMatch = length > 0 && length <= MAX_FAST_NAME && start + length <= this.#bytes.length;
    const name = isMatch ? decodeName(this.#bytes, start, length) : null;
    if (name === null) {
      this.#isMatch = false;
      return '';
    }
    this.#at = start + length;
    return name;
  }

  /** Reads 4 or 16 bytes. */
  address(): Uint8Array {
    const length = this.#length();
    if (length === 4 || length === 16) return this.take(length);
    this.#isMatch = false;
    return NO_BYTES;
  }

  bytesOrNil(): Uint8Array {
    if (this.#bytes[this.#at] === NIL) {
      this.#at += 1;
      return NO_BYTES;
    }
    const length = this.#length();
    if (length <= MAX_FAST_BYTES) return this.take(length);
    this.#isMatch = false;
    return NO_BYTES;
  }

  /** Copies the next `length` bytes. */
  take(length: number): Uint8Array {
    const start = this.#at;
    this.#at = start + length;
    if (this.#at <= this.#bytes.length) return this.#bytes.slice(start, this.#at);
    this.#isMatch = false;
    return NO_BYTES;
  }

  /** The length of text or bytes, in the old form or the newer ones. */
  #length(): number {
    const first = this.#bytes[this.#at];
    this.#at += 1;
    if (first === undefined) return this.#fail();
    if (first >= 0xa0 && first <= 0xbf) return first & 31;
    if (first === 0xda || first === 0xc5) return this.#unsigned(2);
    return first === 0xd9 || first === 0xc4 ? this.#unsigned(1) : this.#fail();
  }

  #unsigned(size: 1 | 2 | 4): number {
    const bytes = this.#bytes;
    const at = this.#at;
    if (at + size > bytes.length) return this.#fail();
    this.#at = at + size;
    if (size === 4) return readUint32(bytes, at);
    const first = bytes[at] as number;
    return size === 1 ? first : (first << 8) | (bytes[at + 1] as number);
  }

  #fail(): number {
    this.#isMatch = false;
    return 0;
  }
}

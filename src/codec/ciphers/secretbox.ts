import nacl from 'tweetnacl';

import {
  concatBytes,
  copyBytes,
  copyInto,
  NO_BYTES,
  readUint32,
  slabAlloc,
  writeUint32,
} from '../bytes/bytes.ts';
import { encodeText } from '../bytes/text.ts';
import {
  addChecksum,
  CHECKSUM_HEADER_BYTES,
  DatagramCodec,
  labelHeader,
  SEALED_MARK,
  sealingKey,
} from '../framing/datagram.ts';
import { isGoPacket } from '../framing/detect-wire.ts';
import type { EnvelopeOptions, PacketEnvelope, ReadPacket } from '../envelope.ts';
import {
  NOT_SEALED,
  otherWireError,
  Refusal,
  refuseKey,
  refuseTruncated,
  SEALED,
} from '../errors.ts';
import type { RingKey } from '../keys/keyring.ts';

/*
 * The default wire's cipher, XSalsa20-Poly1305, and the packets that it seals. Keys are always derived
 * from those in the keyring:
 *
 *   first 32 bytes of SHA-512(domain | 00 | label | 00 | ring key)
 *
 * The domain separates packets, requests and replies, and the label binds the key to the cluster. Deriving
 * also ensures that no key is used with two ciphers. A reply's domain includes the request's salt, so a
 * reply only decrypts for its own request.
 */

/** Key sizes in bytes that this cipher accepts. */
export const SECRETBOX_KEY_LENGTHS: readonly number[] = Object.freeze([32]);
export const NONCE_BYTES = 24;
/** Bytes that a box adds to its plaintext. */
export const BOX_OVERHEAD_BYTES = 16;

type KeyUse = 'packet' | 'stream request' | 'stream reply' | 'key message';

/** @param salt - the request's salt, for a reply */
export function deriveKey(
  use: KeyUse,
  label: Uint8Array,
  key: RingKey,
  salt: Uint8Array = NO_BYTES,
): Uint8Array {
  const zero = Uint8Array.of(0);
  const domain = encodeText(`networkdb ${use} v1`);
  return nacl.hash(concatBytes([domain, salt, zero, label, zero, key.bytes])).slice(0, 32);
}

/** Returns a function that derives each key once, and remembers it while the ring key exists. */
export function keyDeriver(use: KeyUse, label: Uint8Array): (key: RingKey) => Uint8Array {
  const known = new WeakMap<RingKey, Uint8Array>();
  return (key) => {
    if (!known.has(key)) known.set(key, deriveKey(use, label, key));
    return known.get(key) as Uint8Array;
  };
}

/*
 * The cipher needs a 32-byte prefix on its input and output. Allocating both would be half the cost of
 * sealing a probe, so boxes use two module-level buffers. This is safe: all use is synchronous, and the
 * process already knows any data left in them.
 */

/** The cipher's prefix. It holds the authenticator key, and later the tag in its second half. */
const FRONT_BYTES = 32;
const BOX_AT = FRONT_BYTES - BOX_OVERHEAD_BYTES;
/** Up to this size, one key stream pass both decrypts and authenticates a box. */
const MAX_ONE_PASS_BYTES = 256;

let plain = NO_BYTES;
let sealed = NO_BYTES;
const tag = new Uint8Array(BOX_OVERHEAD_BYTES);

/** Low-level tweetnacl functions missing from its types. Lengths include {@link FRONT_BYTES}. */
interface Cipher {
  crypto_secretbox(c: Uint8Array, m: Uint8Array, d: number, n: Uint8Array, k: Uint8Array): number;
  crypto_secretbox_open: Cipher['crypto_secretbox'];
  crypto_stream_xor(
    ...args: [c: Uint8Array, at: 0, m: Uint8Array, from: 0, d: number, n: Uint8Array, k: Uint8Array]
  ): number;
  crypto_onetimeauth(
    ...args: [out: Uint8Array, at: number, m: Uint8Array, from: number, d: number, k: Uint8Array]
  ): number;
  crypto_verify_16(x: Uint8Array, xAt: 0, y: Uint8Array, yAt: number): number;
}

export const lowlevel: Cipher = (nacl as unknown as { readonly lowlevel: Cipher }).lowlevel;

/** Grows the buffers to `length` bytes. Frames and packets need about 64 KiB. */
function growBuffers(length: number): void {
  if (length > plain.length) {
    plain = new Uint8Array(2 * length);
    sealed = new Uint8Array(2 * length);
  }
}

/** Seals a message into the last `message.length + 16` bytes of `out`. */
export function sealBox(
  out: Uint8Array,
  message: Uint8Array,
  nonce: Uint8Array,
  key: Uint8Array,
): void {
  const length = FRONT_BYTES + message.length;
  growBuffers(length);
  plain.fill(0, 0, FRONT_BYTES).set(message, FRONT_BYTES);
  lowlevel.crypto_secretbox(sealed, plain, length, nonce, key);
  copyInto(out, out.length - (length - BOX_AT), sealed, BOX_AT, length);
}

/** Opens a box of at least 16 bytes. @returns a view that is valid until the next box, or null */
export function openBox(box: Uint8Array, nonce: Uint8Array, key: Uint8Array): Uint8Array | null {
  return decryptBox(box, 0, nonce, key) ? plain.subarray(FRONT_BYTES, BOX_AT + box.length) : null;
}

/** Decrypts the box from `at` to the end into `plain`. Returns false if key, nonce or bytes are wrong. */
function decryptBox(bytes: Uint8Array, at: number, nonce: Uint8Array, key: Uint8Array): boolean {
  const length = BOX_AT + bytes.length - at;
  growBuffers(length);
  sealed.fill(0, 0, FRONT_BYTES);
  if (bytes.length - at > MAX_ONE_PASS_BYTES) {
    copyInto(sealed, BOX_AT, bytes, at, bytes.length);
    return lowlevel.crypto_secretbox_open(plain, sealed, length, nonce, key) === 0;
  }
  copyInto(sealed, FRONT_BYTES, bytes, at + BOX_OVERHEAD_BYTES, bytes.length);
  // XOR with the zero prefix yields the start of the key stream, which is the authenticator key.
  lowlevel.crypto_stream_xor(plain, 0, sealed, 0, length, nonce, key);
  lowlevel.crypto_onetimeauth(tag, 0, sealed, FRONT_BYTES, length - FRONT_BYTES, plain);
  return lowlevel.crypto_verify_16(tag, 0, bytes, at) === 0;
}

/*
 * Packet nonces and stream salts carry a timestamp:
 *
 *   time (6 bytes, milliseconds since 1970) | mark (4) | random (14 in packets, 6 in streams)
 *
 * The cipher treats nonces as opaque, so members without timestamp support still open these packets. Their
 * nonces are fully random, as are those on the memberlist wire, where 12 bytes leave no room for a timestamp.
 */

const TIME_BYTES = 6;
const MARK = 0x74_69_6d_65;
const RANDOM_AT = TIME_BYTES + 4;
const RANDOM_BYTES = 6;
/** 1 January 2200. Later clock readings are treated as invalid. */
const LATEST_TIME = 7_258_118_400_000;

/** Whether a nonce can carry this time, in milliseconds since 1970. */
export function isNonceTime(time: number): boolean {
  return time >= 0 && time <= LATEST_TIME;
}

/** Overwrites the start of a random nonce with a timestamp, unless the nonce is too short. */
export function dateNonce(nonce: Uint8Array, time: number): void {
  if (nonce.length < RANDOM_AT + RANDOM_BYTES) return;
  const high = Math.floor(time / 2 ** 32);
  nonce[0] = high >>> 8;
  nonce[1] = high;
  writeUint32(nonce, 2, time % 2 ** 32);
  writeUint32(nonce, TIME_BYTES, MARK);
}

/** Returns a nonce's timestamp in milliseconds since 1970, or null if it has none. */
export function dateOfNonce(nonce: Uint8Array): number | null {
  const isDated =
    nonce.length >= RANDOM_AT + RANDOM_BYTES && readUint32(nonce, TIME_BYTES) === MARK;
  const time = isDated ? readUint48(nonce, 0) : Infinity;
  return isNonceTime(time) ? time : null;
}

/** Returns a number that identifies a nonce, taken from six of its random bytes. */
export function nonceId(nonce: Uint8Array): number {
  return readUint48(nonce, Math.min(RANDOM_AT, nonce.length - RANDOM_BYTES));
}

function readUint48(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
  return high * 2 ** 32 + readUint32(bytes, at + 2);
}

/*
 * A datagram, outermost layer first:
 *
 *   [f4 length label]  e2 nonce(24) box(message)         sealed
 *   [f4 length label]  0c CRC-32(4) message              not sealed
 *
 * Sealed packets are already authenticated, so only plaintext packets get a checksum. The receiver
 * verifies a checksum if there is one, and accepts packets without one.
 */

/** Scratch nonce; a view per packet would cost as much as filling it. Safe, as all use is synchronous. */
const nonce = new Uint8Array(NONCE_BYTES);
const SEALED_PACKET_BYTES = 1 + NONCE_BYTES + BOX_OVERHEAD_BYTES;
const TRUNCATED_BOX = refuseTruncated('sealed packet');
const GO_PACKET = new Refusal('ERR_CODEC_OTHER_WIRE', () => otherWireError('packet', 'memberlist'));

/** Seals and opens datagrams with secretbox. */
export class PacketCodec extends DatagramCodec implements PacketEnvelope {
  readonly #options: EnvelopeOptions;
  readonly #header: Uint8Array;
  readonly #keyOf: (key: RingKey) => Uint8Array;

  /** @throws CodecError `ERR_CODEC_LIMIT` for a label of more than 255 bytes */
  constructor(options: EnvelopeOptions) {
    super(options);
    this.#options = options;
    this.#header = labelHeader(options.label);
    this.#keyOf = keyDeriver('packet', copyBytes(options.label));
  }

  /** Returns the exact number of bytes that {@link seal} currently adds to a message. */
  overheadBytes(): number {
    const isSealed = sealingKey(this.#options) !== null;
    return this.#header.length + (isSealed ? SEALED_PACKET_BYTES : CHECKSUM_HEADER_BYTES);
  }

  /** Wraps a message in a datagram. */
  seal(message: Uint8Array): Uint8Array {
    const header = this.#header;
    const key = sealingKey(this.#options);
    if (key === null) {
      const checked = addChecksum(message);
      return header.length === 0 ? checked : concatBytes([header, checked]);
    }
    this.#options.entropy.fill(nonce);
    const out = slabAlloc(header.length + SEALED_PACKET_BYTES + message.length);
    if (header.length > 0) out.set(header);
    out[header.length] = SEALED_MARK;
    out.set(nonce, header.length + 1);
    sealBox(out, message, nonce, this.#keyOf(key));
    this.#options.keyring.countSealed(key);
    return out;
  }

  /** @internal */
  protected decrypt(bytes: Uint8Array): ReadPacket | Refusal | null {
    const { keyring, verifyIncoming } = this.#options;
    if (!keyring.isEnabled) return bytes[0] === SEALED_MARK ? SEALED : null;
    if (bytes[0] !== SEALED_MARK) {
      if (isGoPacket(bytes)) return GO_PACKET;
      return verifyIncoming ? NOT_SEALED : null;
    }
    if (bytes.length < SEALED_PACKET_BYTES) return TRUNCATED_BOX;
    copyInto(nonce, 0, bytes, 1, 1 + NONCE_BYTES);
    for (const key of keyring.entries()) {
      if (!decryptBox(bytes, 1 + NONCE_BYTES, nonce, this.#keyOf(key))) continue;
      const message = slabAlloc(bytes.length - SEALED_PACKET_BYTES);
      copyInto(message, 0, plain, FRONT_BYTES, FRONT_BYTES + message.length);
      return { message, keyFingerprint: key.fingerprint, nonce };
    }
    return refuseKey(bytes.length, keyring.size);
  }
}

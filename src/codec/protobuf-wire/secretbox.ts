import nacl from 'tweetnacl';

import { concatBytes, slabAlloc } from '../bytes/bytes.ts';
import type { RingKey } from '../keys/keyring.ts';

/*
 * XSalsa20-Poly1305. Its keys are always derived from those in the keyring:
 *
 *   first 32 bytes of SHA-512(domain | 00 | label | 00 | ring key)
 *
 * The domain separates packets, requests and replies, and the label binds the key to the cluster. Deriving
 * also ensures that no key is used with two ciphers. A reply's domain includes the request's salt, so a
 * reply only decrypts for its own request.
 *
 * Most packets are probes of about fifty bytes, and allocation would be half the cost of sealing them,
 * because the cipher needs a 32-byte prefix on both buffers. So packets use two module-level buffers. This
 * is safe: all use is synchronous, and the process already knows any data left in them.
 */

/** The source of nonces and salts. The runtime's entropy port implements it. */
export interface EntropySource {
  /** Overwrites all of `target` with unpredictable bytes. */
  fill(target: Uint8Array): void;
}

/** Key sizes in bytes that this cipher accepts. */
export const SECRETBOX_KEY_LENGTHS: readonly number[] = Object.freeze([32]);
/** First byte of a sealed packet, and second byte of a sealed stream. */
export const SEALED_MARK = 0xe2;
/** Bytes of a nonce. */
export const NONCE_BYTES = 24;
/** Bytes that a box adds to its plaintext. */
export const BOX_OVERHEAD_BYTES = 16;
/** Bytes of a stream's salt. */
export const SALT_BYTES = 16;

const DERIVED_KEY_BYTES = 32;
const ZERO = new Uint8Array(1);
const text = new TextEncoder();
const PACKET_DOMAIN = text.encode('networkdb packet v1');
const REQUEST_DOMAIN = text.encode('networkdb stream request v1');
const REPLY_DOMAIN = text.encode('networkdb stream reply v1');
const KEY_MESSAGE_DOMAIN = text.encode('networkdb key message v1');

/** Derives one cluster's keys. All but reply keys are cached for the lifetime of the source key. */
export class SealingKeys {
  readonly #label: Uint8Array;
  readonly #packet = new WeakMap<RingKey, Uint8Array>();
  readonly #request = new WeakMap<RingKey, Uint8Array>();
  readonly #keyMessage = new WeakMap<RingKey, Uint8Array>();
  /** The last packet key, which is usually needed again. Cheaper than a WeakMap lookup. */
  #recent: { readonly of: RingKey; readonly packet: Uint8Array } | null = null;

  constructor(label: Uint8Array) {
    this.#label = label;
  }

  /** The key that seals packets. */
  packet(key: RingKey): Uint8Array {
    if (this.#recent?.of !== key) {
      this.#recent = { of: key, packet: this.#cached(this.#packet, PACKET_DOMAIN, key) };
    }
    return this.#recent.packet;
  }

  /** The key that seals stream requests. */
  request(key: RingKey): Uint8Array {
    return this.#cached(this.#request, REQUEST_DOMAIN, key);
  }

  /** The key that seals key messages. */
  keyMessage(key: RingKey): Uint8Array {
    return this.#cached(this.#keyMessage, KEY_MESSAGE_DOMAIN, key);
  }

  /** The key that seals the answer to the request with this salt. */
  reply(key: RingKey, requestSalt: Uint8Array): Uint8Array {
    return this.#derive(concatBytes([REPLY_DOMAIN, requestSalt]), key);
  }

  #cached(cache: WeakMap<RingKey, Uint8Array>, domain: Uint8Array, key: RingKey): Uint8Array {
    let derived = cache.get(key);
    if (derived === undefined) {
      derived = this.#derive(domain, key);
      cache.set(key, derived);
    }
    return derived;
  }

  #derive(domain: Uint8Array, key: RingKey): Uint8Array {
    const digest = nacl.hash(concatBytes([domain, ZERO, this.#label, ZERO, key.bytes]));
    return digest.slice(0, DERIVED_KEY_BYTES);
  }
}

/** The cipher's prefix. It holds the authenticator key, and later the tag in its second half. */
const FRONT_BYTES = 32;
/** Larger packets are rare and get their own buffers. */
const MAX_BUFFERED_BYTES = 2048;
/** Up to this size, one key stream pass both decrypts and authenticates a box. */
const MAX_ONE_PASS_BYTES = 256;

const plain = new Uint8Array(FRONT_BYTES + MAX_BUFFERED_BYTES);
const sealed = new Uint8Array(FRONT_BYTES + MAX_BUFFERED_BYTES);
const tag = new Uint8Array(BOX_OVERHEAD_BYTES);

/** Low-level tweetnacl functions missing from its types. Lengths include {@link FRONT_BYTES}. */
interface Cipher {
  crypto_secretbox(c: Uint8Array, m: Uint8Array, d: number, n: Uint8Array, k: Uint8Array): number;
  crypto_secretbox_open(
    ...args: [m: Uint8Array, c: Uint8Array, d: number, n: Uint8Array, k: Uint8Array]
  ): number;
  crypto_stream_xor(
    ...args: [c: Uint8Array, at: 0, m: Uint8Array, from: 0, d: number, n: Uint8Array, k: Uint8Array]
  ): number;
  crypto_onetimeauth(
    ...args: [out: Uint8Array, at: 0, m: Uint8Array, from: number, d: number, k: Uint8Array]
  ): number;
  crypto_verify_16(x: Uint8Array, xAt: 0, y: Uint8Array, yAt: number): number;
}

const cipher = (nacl as unknown as { readonly lowlevel: Cipher }).lowlevel;

/** Seals a message into `out` at `at`. The box is 16 bytes longer than the message. */
export function sealPacketBox(
  out: Uint8Array,
  at: number,
  o: { readonly message: Uint8Array; readonly nonce: Uint8Array; readonly key: Uint8Array },
): void {
  const { message, nonce, key } = o;
  if (message.length > MAX_BUFFERED_BYTES) {
    out.set(sealBox(message, nonce, key), at);
    return;
  }
  const length = FRONT_BYTES + message.length;
  plain.fill(0, 0, FRONT_BYTES);
  plain.set(message, FRONT_BYTES);
  cipher.crypto_secretbox(sealed, plain, length, nonce, key);
  const shift = FRONT_BYTES - BOX_OVERHEAD_BYTES;
  for (let i = shift; i < length; i += 1) out[at + i - shift] = sealed[i] as number;
}

/** Seals a message; the result is 16 bytes longer. */
export function sealBox(message: Uint8Array, nonce: Uint8Array, key: Uint8Array): Uint8Array {
  return nacl.secretbox(message, nonce, key);
}

/** Reusable buffers for sealing and opening one box at a time. */
export class BoxBuffer {
  /** Write the plaintext here before sealing. Any call may overwrite it. */
  readonly message: Uint8Array;
  readonly #plain: Uint8Array;
  readonly #sealed: Uint8Array;

  constructor(maxMessageBytes: number) {
    this.#plain = new Uint8Array(FRONT_BYTES + maxMessageBytes);
    this.#sealed = new Uint8Array(FRONT_BYTES + maxMessageBytes);
    this.message = this.#plain.subarray(FRONT_BYTES);
  }

  /** Seals the first `length` bytes of {@link message}. @returns a view, valid until the next call */
  seal(length: number, nonce: Uint8Array, key: Uint8Array): Uint8Array {
    const [plain, sealed] = [this.#plain, this.#sealed];
    plain.fill(0, 0, FRONT_BYTES);
    cipher.crypto_secretbox(sealed, plain, FRONT_BYTES + length, nonce, key);
    return sealed.subarray(FRONT_BYTES - BOX_OVERHEAD_BYTES, FRONT_BYTES + length);
  }

  /** Opens a box. @returns a view, valid until the next call, or null like {@link openBox} */
  open(box: Uint8Array, nonce: Uint8Array, key: Uint8Array): Uint8Array | null {
    const [plain, sealed] = [this.#plain, this.#sealed];
    const length = FRONT_BYTES - BOX_OVERHEAD_BYTES + box.length;
    if (length < FRONT_BYTES || length > plain.length) return openBox(box, nonce, key);
    sealed.fill(0, 0, FRONT_BYTES);
    sealed.set(box, FRONT_BYTES - BOX_OVERHEAD_BYTES);
    const isOpen = cipher.crypto_secretbox_open(plain, sealed, length, nonce, key) === 0;
    return isOpen ? plain.subarray(FRONT_BYTES, length) : null;
  }
}

/** Opens a box, or returns null if the key or nonce is wrong or the bytes were altered. */
export function openBox(box: Uint8Array, nonce: Uint8Array, key: Uint8Array): Uint8Array | null {
  return nacl.secretbox.open(box, nonce, key);
}

/**
 * Like {@link openBox}, optimised for packets.
 *
 * @param packet - bytes that end with the box
 * @param boxAt - offset of the box
 * @returns the plaintext, possibly a view; see `slabAlloc`
 */
export function openPacketBox(
  packet: Uint8Array,
  boxAt: number,
  { nonce, key }: { readonly nonce: Uint8Array; readonly key: Uint8Array },
): Uint8Array | null {
  const boxBytes = packet.length - boxAt;
  if (boxBytes > MAX_ONE_PASS_BYTES || boxBytes < BOX_OVERHEAD_BYTES) {
    return openBox(packet.subarray(boxAt), nonce, key);
  }
  const length = FRONT_BYTES - BOX_OVERHEAD_BYTES + boxBytes;
  sealed.fill(0, 0, FRONT_BYTES);
  const shift = boxAt + BOX_OVERHEAD_BYTES - FRONT_BYTES;
  for (let i = FRONT_BYTES; i < length; i += 1) sealed[i] = packet[i + shift] as number;
  // XOR with the zero prefix yields the start of the key stream, which is the authenticator key.
  cipher.crypto_stream_xor(plain, 0, sealed, 0, length, nonce, key);
  cipher.crypto_onetimeauth(tag, 0, sealed, FRONT_BYTES, length - FRONT_BYTES, plain);
  if (cipher.crypto_verify_16(tag, 0, packet, boxAt) !== 0) return null;
  const message = slabAlloc(length - FRONT_BYTES);
  for (let i = FRONT_BYTES; i < length; i += 1) message[i - FRONT_BYTES] = plain[i] as number;
  return message;
}

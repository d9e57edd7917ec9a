import nacl from 'tweetnacl';

import { concatBytes, copyInto, NO_BYTES } from '../bytes/bytes.ts';
import { slabAlloc } from '../bytes/slab.ts';
import { encodeText } from '../bytes/text.ts';
import type { RingKey } from '../keys/keyring.ts';

/*
 * The default wire's cipher, XSalsa20-Poly1305. Keys are always derived
 * from those in the keyring:
 *
 *   first 32 bytes of SHA-512(domain | 00 | label | 00 | ring key)
 *
 * The domain separates packets from key messages, and the label binds the key to the cluster. Deriving
 * also ensures that no key is used with two ciphers.
 */

/** Key sizes in bytes that this cipher accepts. */
export const SECRETBOX_KEY_LENGTHS: readonly number[] = Object.freeze([32]);
export const NONCE_BYTES = 24;
/** Bytes that a box adds to its plaintext. */
export const BOX_OVERHEAD_BYTES = 16;

type KeyUse = 'packet' | 'key message';

function deriveKey(use: KeyUse, label: Uint8Array, key: RingKey): Uint8Array {
  const zero = Uint8Array.of(0);
  const domain = encodeText(`networkdb ${use} v1`);
  return nacl.hash(concatBytes([domain, zero, label, zero, key.bytes])).slice(0, 32);
}

/** Returns a function that derives each key once, and remembers it while the ring key exists. */
export function keyDeriver(use: KeyUse, label: Uint8Array): (key: RingKey) => Uint8Array {
  const known = new WeakMap<RingKey, Uint8Array>();
  const derive = (key: RingKey): Uint8Array => deriveKey(use, label, key);
  return (key) => known.getOrInsertComputed(key, derive);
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

/** Opens the box from `at` to the end. @returns a copy of the message, or null */
export function openBoxAt(
  bytes: Uint8Array,
  at: number,
  nonce: Uint8Array,
  key: Uint8Array,
): Uint8Array | null {
  if (!decryptBox(bytes, at, nonce, key)) return null;
  const message = slabAlloc(bytes.length - at - BOX_OVERHEAD_BYTES);
  copyInto(message, 0, plain, FRONT_BYTES, FRONT_BYTES + message.length);
  return message;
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

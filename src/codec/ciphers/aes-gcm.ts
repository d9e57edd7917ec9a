import { createCipheriv, createDecipheriv } from 'node:crypto';

import { CodecError } from '../../runtime/errors.ts';
import type { ByteQueue, Parser } from '../bytes/byte-queue.ts';
import { copyBytes, plainBytes, totalBytes } from '../bytes/bytes.ts';
import { slabAlloc } from '../bytes/slab.ts';
import {
  accepted,
  keyMismatchError,
  Refusal,
  refuseMalformed,
  refuseTruncated,
} from '../errors.ts';
import type { Keyring, RingKey } from '../keys/keyring.ts';

/*
 * Go memberlist's envelope: AES-GCM with a key of 16, 24 or 32 bytes.
 *
 *   version (1) | nonce (12) | ciphertext | tag (16)
 *
 * Version 0 adds PKCS #7 padding to a multiple of 16 bytes; version 1 does not. The version byte is not
 * authenticated. A change from 0 to 1 leaves the padding attached. A change from 1 to 0 is rejected,
 * unless the plaintext happens to fill whole blocks and to end in valid padding.
 */

/** Bytes of a nonce. */
export const AES_NONCE_BYTES = 12;

const BODY_AT = 1 + AES_NONCE_BYTES;
export const TAG_BYTES = 16;
const OPTIONS = { authTagLength: TAG_BYTES };
const BLOCK_BYTES = 16;
/** Streams are decrypted in pieces of whole blocks. A step takes a fraction of a millisecond. */
const PIECE_BYTES = 65_536;
const PIECES_PER_STEP = 4;

/** Version of an envelope: 0 with padding, 1 without. */
export type EnvelopeVersion = 0 | 1;

/** Returns the maximum overhead of an envelope. */
export function envelopeOverheadBytes(version: EnvelopeVersion): number {
  return BODY_AT + (version === 0 ? BLOCK_BYTES : 0) + TAG_BYTES;
}

/** Returns the exact envelope size for a plaintext size. */
export function envelopeBytes(version: EnvelopeVersion, plaintextBytes: number): number {
  return BODY_AT + plaintextBytes + paddingBytes(version, plaintextBytes) + TAG_BYTES;
}

/** Inputs to the cipher. */
export interface EnvelopeSecret {
  readonly key: Uint8Array;
  /** 12 bytes. Never reuse a nonce with the same key. */
  readonly nonce: Uint8Array;
  /** Additional authenticated data. */
  readonly bound: Uint8Array;
}

/** Encrypts the parts to offset `start` of `out`, and writes the tag after them. */
export function encryptInto(
  out: Uint8Array,
  start: number,
  parts: readonly Uint8Array[],
  secret: EnvelopeSecret,
): void {
  const cipher = cipherOf(secret);
  let at = start;
  for (const part of parts) {
    out.set(cipher.update(part), at);
    at += part.length;
  }
  cipher.final();
  out.set(cipher.getAuthTag(), at);
}

/** Decrypts from offset `start` to the tag at the end. Returns null unless the bytes are authentic. */
export function decryptFrom(
  sealed: Uint8Array,
  start: number,
  secret: EnvelopeSecret,
): Uint8Array | null {
  const decipher = decipherOf(secret);
  const plaintext = decipher.update(sealed.subarray(start, -TAG_BYTES));
  return isAuthentic(decipher, sealed.subarray(-TAG_BYTES)) ? plainBytes(plaintext) : null;
}

/** Seals a plaintext. The result is a view; see `slabAlloc`. */
export function sealEnvelope(
  version: EnvelopeVersion,
  plaintext: Uint8Array,
  secret: EnvelopeSecret,
): Uint8Array {
  const out = slabAlloc(envelopeBytes(version, plaintext.length));
  out[0] = version;
  out.set(secret.nonce, 1);
  encryptInto(out, BODY_AT, padded(version, [plaintext]), secret);
  return out;
}

/** Like {@link sealEnvelope}, but lazily, so that the caller can yield to the event loop between pieces. */
export function* sealEnvelopeInPieces(
  version: EnvelopeVersion,
  pieces: Uint8Array[],
  secret: EnvelopeSecret,
): Generator<Uint8Array, void, void> {
  const cipher = cipherOf(secret);
  yield Uint8Array.of(version, ...secret.nonce);
  for (const piece of padded(version, pieces)) yield plainBytes(cipher.update(piece));
  cipher.final();
  yield plainBytes(cipher.getAuthTag());
}

/**
 * Reads an envelope from a stream and tries each key. The envelope stays in pieces, because joining
 * megabytes would block the event loop. Their size is fixed, because a stranger can send single bytes.
 *
 * @throws CodecError for an invalid version, size or padding, CryptoError `ERR_KEY_MISMATCH`
 */
export function* readEnvelope(
  queue: ByteQueue,
  sizeBytes: number,
  keyring: Keyring,
  bound: Uint8Array,
): Parser<{ plaintext: Uint8Array[]; key: RingKey; nonce: Uint8Array }> {
  const head = yield* queue.read(Math.min(sizeBytes, BODY_AT));
  const [version, nonce] = [head[0], head.slice(1)];
  accepted(findEnvelopeFault(version, sizeBytes));
  const pieces: Uint8Array[] = [];
  for (let left = sizeBytes - BODY_AT - TAG_BYTES; left > 0; left -= PIECE_BYTES) {
    pieces.push(copyBytes(yield* queue.read(Math.min(left, PIECE_BYTES))));
  }
  const tag = yield* queue.read(TAG_BYTES);
  for (const key of keyring.openers()) {
    const decipher = decipherOf({ key: key.bytes, nonce, bound });
    const plaintext: Uint8Array[] = [];
    for (const piece of pieces) {
      plaintext.push(plainBytes(decipher.update(piece)));
      if (plaintext.length % PIECES_PER_STEP === 0) yield 'pause';
    }
    if (!isAuthentic(decipher, tag)) continue;
    if (version === 0) plaintext.push(accepted(unpadded(plaintext.pop() as Uint8Array)));
    // A finished generator still holds its buffers.
    pieces.length = 0;
    return { plaintext, key, nonce };
  }
  throw keyMismatchError('stream', { sizeBytes, keys: keyring.size });
}

/** Checks an envelope's version and size, which needs no key. Returns null if both are valid. */
export function findEnvelopeFault(version: number | undefined, sizeBytes: number): Refusal | null {
  if (version === undefined) return TRUNCATED_ENVELOPE;
  if (version !== 0 && version !== 1) {
    return new Refusal('ERR_CODEC_UNSUPPORTED', () => {
      const text = `unsupported envelope version ${version}`;
      return new CodecError('ERR_CODEC_UNSUPPORTED', text, { version });
    });
  }
  return sizeBytes < envelopeOverheadBytes(version) ? TRUNCATED_ENVELOPE : null;
}

/**
 * Decrypts an envelope that passed {@link findEnvelopeFault}.
 *
 * @returns the plaintext, null if the key or the authenticated data is wrong, or a Refusal if the
 * padding is invalid
 */
export function openEnvelope(
  envelope: Uint8Array,
  key: Uint8Array,
  bound: Uint8Array,
): Uint8Array | Refusal | null {
  const nonce = envelope.subarray(1, BODY_AT);
  const plaintext = decryptFrom(envelope, BODY_AT, { key, nonce, bound });
  return plaintext !== null && envelope[0] === 0 ? unpadded(plaintext) : plaintext;
}

function cipherOf({ key, nonce, bound }: EnvelopeSecret) {
  const cipher = createCipheriv(algorithmOf(key), key, nonce, OPTIONS);
  return bound.length > 0 ? cipher.setAAD(bound) : cipher;
}

function decipherOf({ key, nonce, bound }: EnvelopeSecret) {
  const decipher = createDecipheriv(algorithmOf(key), key, nonce, OPTIONS);
  return bound.length > 0 ? decipher.setAAD(bound) : decipher;
}

/** Node reports a wrong tag only by throwing. Outsiders decide how often, so the error gets no stack trace. */
function isAuthentic(decipher: ReturnType<typeof decipherOf>, tag: Uint8Array): boolean {
  const limit = Error.stackTraceLimit;
  limitStacks(0);
  try {
    decipher.setAuthTag(tag).final();
    return true;
  } catch {
    return false;
  } finally {
    limitStacks(limit);
  }
}

function limitStacks(frames: number): void {
  try {
    Error.stackTraceLimit = frames;
  } catch {
    // `Error` is frozen. `Reflect.set` would not throw, but it slows down every packet.
  }
}

function padded(version: EnvelopeVersion, pieces: Uint8Array[]): Uint8Array[] {
  const length = paddingBytes(version, totalBytes(pieces));
  return length === 0 ? pieces : [...pieces, new Uint8Array(length).fill(length)];
}

function unpadded(blocks: Uint8Array): Uint8Array | Refusal {
  const length = blocks.at(-1) ?? 0;
  if (blocks.length % BLOCK_BYTES !== 0 || length < 1 || length > BLOCK_BYTES) return WRONG_PADDING;
  const isUniform = blocks.subarray(-length).every((byte) => byte === length);
  return isUniform ? blocks.subarray(0, -length) : WRONG_PADDING;
}

function paddingBytes(version: EnvelopeVersion, plaintextBytes: number): number {
  return version === 0 ? BLOCK_BYTES - (plaintextBytes % BLOCK_BYTES) : 0;
}

function algorithmOf(key: Uint8Array): 'aes-128-gcm' | 'aes-192-gcm' | 'aes-256-gcm' {
  if (key.length === 16) return 'aes-128-gcm';
  return key.length === 24 ? 'aes-192-gcm' : 'aes-256-gcm';
}

const TRUNCATED_ENVELOPE = refuseTruncated('sealed message');
const WRONG_PADDING = refuseMalformed('the padding of a sealed message is wrong');

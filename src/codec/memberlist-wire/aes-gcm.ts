import { createCipheriv, createDecipheriv } from 'node:crypto';

import { CodecError } from '../../runtime/errors.ts';
import { ByteChunks } from '../bytes/byte-chunks.ts';
import { concatBytes, NO_BYTES, plainBytes, slabAlloc } from '../bytes/bytes.ts';
import { Refusal, refuseMalformed, refuseTruncated } from '../errors.ts';

/*
 * Go memberlist's envelope: AES-GCM with a key of 16, 24 or 32 bytes.
 *
 *   version (1) | nonce (12) | ciphertext | tag (16)
 *
 * Version 0 adds PKCS #7 padding to a multiple of 16 bytes; version 1 does not. The version byte is not
 * authenticated. A change from 0 to 1 leaves the padding attached. A change from 1 to 0 is rejected,
 * unless the plaintext happens to fill whole blocks and to end in valid padding.
 */

/** Key sizes in bytes that this cipher accepts. */
export const AES_KEY_LENGTHS: readonly number[] = Object.freeze([16, 24, 32]);
/** Bytes of a nonce. */
export const AES_NONCE_BYTES = 12;

const BODY_AT = 1 + AES_NONCE_BYTES;
const TAG_BYTES = 16;
const OPTIONS = { authTagLength: TAG_BYTES };
const BLOCK_BYTES = 16;
/** Bytes processed per event loop turn, which takes a fraction of a millisecond. */
const AES_STEP_BYTES = 262_144;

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

/** Seals a plaintext. The result is a view; see `slabAlloc`. */
export function sealEnvelope(
  version: EnvelopeVersion,
  plaintext: Uint8Array,
  { key, nonce, bound }: EnvelopeSecret,
): Uint8Array {
  const cipher = createCipheriv(algorithmOf(key), key, nonce, OPTIONS);
  if (bound.length > 0) cipher.setAAD(bound);
  const out = slabAlloc(envelopeBytes(version, plaintext.length));
  out[0] = version;
  out.set(nonce, 1);
  out.set(cipher.update(plaintext), BODY_AT);
  if (version === 0)
    out.set(cipher.update(paddingOf(plaintext.length)), BODY_AT + plaintext.length);
  cipher.final();
  out.set(cipher.getAuthTag(), out.length - TAG_BYTES);
  return out;
}

/**
 * Encrypts pieces that total `plaintextBytes`. Output is generated lazily, so the caller can yield to
 * the event loop between pieces.
 */
export function* sealEnvelopeInPieces(
  version: EnvelopeVersion,
  pieces: Iterable<Uint8Array>,
  plaintextBytes: number,
  { key, nonce, bound }: EnvelopeSecret,
): Generator<Uint8Array, void, void> {
  const cipher = createCipheriv(algorithmOf(key), key, nonce, OPTIONS);
  cipher.setAAD(bound);
  yield concatBytes([Uint8Array.of(version), nonce]);
  for (const piece of pieces) yield plainBytes(cipher.update(piece));
  const last = version === 0 ? cipher.update(paddingOf(plaintextBytes)) : NO_BYTES;
  cipher.final();
  yield concatBytes([last, cipher.getAuthTag()]);
}

/**
 * Decrypts an envelope that passed {@link findEnvelopeFault}, in steps of about 256 KiB. It verifies
 * the trailing tag before returning any plaintext.
 *
 * @returns as {@link openEnvelope}, in pieces
 * @throws CodecError `ERR_CODEC_MALFORMED` if it decrypts but has invalid padding
 */
export function* openEnvelopeInSteps(
  envelope: ByteChunks,
  key: Uint8Array,
  bound: Uint8Array,
): Generator<'pause', ByteChunks | null, unknown> {
  const tagAt = envelope.length - TAG_BYTES;
  const decipher = createDecipheriv(algorithmOf(key), key, envelope.copy(1, BODY_AT), OPTIONS);
  decipher.setAAD(bound);
  decipher.setAuthTag(envelope.copy(tagAt, envelope.length));
  const plaintext = new ByteChunks();
  let stepBytes = 0;
  for (const slice of envelope.slices(BODY_AT, tagAt, AES_STEP_BYTES)) {
    if (stepBytes >= AES_STEP_BYTES) {
      stepBytes = 0;
      yield 'pause';
    }
    plaintext.pushOwned(plainBytes(decipher.update(slice)));
    stepBytes += slice.length;
  }
  if (!isAuthentic(decipher)) return null;
  if (envelope.copy(0, 1)[0] === 0) dropPadding(plaintext);
  return plaintext;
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
  const tagAt = envelope.length - TAG_BYTES;
  const decipher = createDecipheriv(algorithmOf(key), key, nonce, OPTIONS);
  if (bound.length > 0) decipher.setAAD(bound);
  decipher.setAuthTag(envelope.subarray(tagAt));
  const plaintext = plainBytes(decipher.update(envelope.subarray(BODY_AT, tagAt)));
  if (!isAuthentic(decipher)) return null;
  if (envelope[0] !== 0) return plaintext;
  const padding = readPadding(plaintext, plaintext.length);
  return padding === null ? WRONG_PADDING : plaintext.subarray(0, plaintext.length - padding);
}

/**
 * Verifies the tag. Node reports a wrong tag only by throwing, and outsiders decide how often that
 * happens, so the error gets no stack trace. `Reflect.set` does not throw if `Error` is frozen.
 */
function isAuthentic(decipher: { final(): unknown }): boolean {
  const limit = Error.stackTraceLimit;
  Reflect.set(Error, 'stackTraceLimit', 0);
  try {
    decipher.final();
    return true;
  } catch {
    return false;
  } finally {
    Reflect.set(Error, 'stackTraceLimit', limit);
  }
}

function dropPadding(padded: ByteChunks): void {
  const lastBlock = padded.copy(Math.max(0, padded.length - BLOCK_BYTES), padded.length);
  const padding = readPadding(lastBlock, padded.length);
  if (padding === null) throw WRONG_PADDING.explain();
  padded.dropLast(padding);
}

/** Returns the length of the padding, or null if it is invalid. `tail` holds at least the last block. */
function readPadding(tail: Uint8Array, sizeBytes: number): number | null {
  const padding = tail.at(-1) ?? 0;
  if (sizeBytes % BLOCK_BYTES !== 0 || padding < 1 || padding > BLOCK_BYTES) return null;
  return tail.subarray(-padding).every((byte) => byte === padding) ? padding : null;
}

function paddingOf(plaintextBytes: number): Uint8Array {
  const length = paddingBytes(0, plaintextBytes);
  return new Uint8Array(length).fill(length);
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

import { createCipheriv, createDecipheriv } from 'node:crypto';

import { CodecError } from '../../runtime/errors.ts';
import { ByteChunks } from '../bytes/byte-chunks.ts';
import { concatBytes, plainBytes, slabAlloc } from '../bytes/bytes.ts';
import { Refusal, refuseMalformed, refuseTruncated } from '../common/refusal.ts';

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

const TAG_BYTES = 16;
const BLOCK_BYTES = 16;
/** Bytes processed per event loop turn, which takes a fraction of a millisecond. */
const AES_STEP_BYTES = 262_144;

/** Version of an envelope: 0 with padding, 1 without. */
export type EnvelopeVersion = 0 | 1;

/** Returns the maximum overhead of an envelope. */
export function envelopeOverheadBytes(version: EnvelopeVersion): number {
  return 1 + AES_NONCE_BYTES + (version === 0 ? BLOCK_BYTES : 0) + TAG_BYTES;
}

/** Returns the exact envelope size for a plaintext size. */
export function envelopeBytes(version: EnvelopeVersion, plaintextBytes: number): number {
  return 1 + AES_NONCE_BYTES + plaintextBytes + paddingBytes(version, plaintextBytes) + TAG_BYTES;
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
  const cipher = createCipheriv(algorithmOf(key), key, nonce, { authTagLength: TAG_BYTES });
  if (bound.length > 0) cipher.setAAD(bound);
  const out = slabAlloc(envelopeBytes(version, plaintext.length));
  out[0] = version;
  out.set(nonce, 1);
  let at = 1 + AES_NONCE_BYTES;
  const sealed = cipher.update(plaintext);
  out.set(sealed, at);
  at += sealed.length;
  const padding = paddingBytes(version, plaintext.length);
  // An empty update costs as much as one for a whole packet.
  if (padding > 0) {
    const last = cipher.update(new Uint8Array(padding).fill(padding));
    out.set(last, at);
    at += last.length;
  }
  cipher.final();
  out.set(cipher.getAuthTag(), at);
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
  const cipher = createCipheriv(algorithmOf(key), key, nonce, { authTagLength: TAG_BYTES });
  cipher.setAAD(bound);
  yield concatBytes([Uint8Array.of(version), nonce]);
  for (const piece of pieces) yield plainBytes(cipher.update(piece));
  const padding = paddingBytes(version, plaintextBytes);
  const last = plainBytes(cipher.update(new Uint8Array(padding).fill(padding)));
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
): Generator<undefined, ByteChunks | null, void> {
  const bodyAt = 1 + AES_NONCE_BYTES;
  const tagAt = envelope.length - TAG_BYTES;
  const [version, ...nonce] = envelope.copy(0, bodyAt);
  const options = { authTagLength: TAG_BYTES };
  const decipher = createDecipheriv(algorithmOf(key), key, Uint8Array.from(nonce), options);
  decipher.setAAD(bound);
  decipher.setAuthTag(envelope.copy(tagAt, envelope.length));
  const plaintext = new ByteChunks();
  let stepBytes = 0;
  for (const slice of envelope.slices(bodyAt, tagAt, AES_STEP_BYTES)) {
    if (stepBytes >= AES_STEP_BYTES) {
      stepBytes = 0;
      yield;
    }
    plaintext.pushOwned(plainBytes(decipher.update(slice)));
    stepBytes += slice.length;
  }
  if (!isAuthentic(decipher)) return null;
  if (version === 0) dropPadding(plaintext);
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
  const nonce = envelope.subarray(1, 1 + AES_NONCE_BYTES);
  const tagAt = envelope.length - TAG_BYTES;
  const decipher = createDecipheriv(algorithmOf(key), key, nonce, { authTagLength: TAG_BYTES });
  if (bound.length > 0) decipher.setAAD(bound);
  decipher.setAuthTag(envelope.subarray(tagAt));
  const plaintext = plainBytes(decipher.update(envelope.subarray(1 + AES_NONCE_BYTES, tagAt)));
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

function paddingBytes(version: EnvelopeVersion, plaintextBytes: number): number {
  return version === 0 ? BLOCK_BYTES - (plaintextBytes % BLOCK_BYTES) : 0;
}

function algorithmOf(key: Uint8Array): 'aes-128-gcm' | 'aes-192-gcm' | 'aes-256-gcm' {
  switch (key.length) {
    case 16:
      return 'aes-128-gcm';
    case 24:
      return 'aes-192-gcm';
  }
  return 'aes-256-gcm';
}

const TRUNCATED_ENVELOPE = refuseTruncated('sealed message');
const WRONG_PADDING = refuseMalformed('the padding of a sealed message is wrong');

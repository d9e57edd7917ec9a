import type { KeyObject } from 'node:crypto';
import { createPrivateKey, createPublicKey, diffieHellman, hash, hkdfSync } from 'node:crypto';

import { concatBytes, NO_BYTES } from '../bytes/bytes.ts';
import { encodeText } from '../bytes/text.ts';
import { TAG_BYTES } from '../ciphers/aes-gcm.ts';
import { CipherState } from './cipher-state.ts';

/*
 * The handshake of Noise_NNpsk0_25519_AESGCM_SHA256, by revision 34 of the Noise Protocol Framework. Names and section
 * numbers are those of the specification.
 *
 *   -> psk, e
 *   <- e, ee
 *
 * Whoever has the pre-shared key can read the payload of the first message, and anybody can replay it. All that follows
 * also depends on both ephemeral keys. The caller supplies those, so that a simulation can repeat them.
 */

/** The size of a private, a public and a pre-shared key. */
export const NOISE_KEY_BYTES = 32;
/** What each handshake message adds to its payload: a public key and a tag. */
export const HANDSHAKE_OVERHEAD_BYTES: number = NOISE_KEY_BYTES + TAG_BYTES;

/** Section 5.2. The state is a value, so one start serves all handshakes under a key. */
export interface SymmetricState {
  readonly ck: Uint8Array;
  readonly h: Uint8Array;
  readonly k: Uint8Array;
}

/** One side's result of a handshake. */
export interface Split {
  readonly sending: CipherState;
  readonly receiving: CipherState;
  readonly handshakeHash: Uint8Array;
}

/** Returns the state of both sides after the prologue and the token `psk`. */
export function startState(prologue: Uint8Array, psk: Uint8Array): SymmetricState {
  // The name has exactly 32 bytes, so it is neither padded nor hashed.
  const { ck, h } = mixHash({ ck: PROTOCOL_NAME, h: PROTOCOL_NAME, k: NO_BYTES }, prologue);
  const output = hkdf(ck, psk, 3);
  return mixHash({ ck: output(0), h, k: output(2) }, output(1));
}

/** A handshake that waits for the responder. */
export interface Initiated {
  readonly message: Uint8Array;
  /** Reads the responder's message, and returns null unless that is authentic. */
  finish(reply: Uint8Array): (Split & { readonly payload: Uint8Array }) | null;
}

/**
 * Writes the initiator's message.
 *
 * @param ephemeral - 32 random bytes, never used again
 */
export function initiate(
  start: SymmetricState,
  ephemeral: Uint8Array,
  payload: Uint8Array,
): Initiated {
  const e = keyPairOf(ephemeral);
  const sent = encryptAndHash(mixEphemeral(start, e.publicKey), payload);
  return {
    message: concatBytes([e.publicKey, sent.bytes]),
    finish: (reply) => {
      if (reply.length < HANDSHAKE_OVERHEAD_BYTES) return null;
      const re = reply.subarray(0, NOISE_KEY_BYTES);
      const ee = dh(e.privateKey, re);
      if (ee === null) return null;
      const state = mixKey(mixEphemeral(sent.state, re), ee);
      const read = decryptAndHash(state, reply.subarray(NOISE_KEY_BYTES));
      return read && { ...split(read.state, 'initiator'), payload: read.bytes };
    },
  };
}

/**
 * Reads the initiator's message, or returns null unless it is authentic. That takes no operation on the curve. `finish`
 * writes the responder's message, and returns null if the initiator's public key is invalid.
 */
export function respond(
  start: SymmetricState,
  message: Uint8Array,
): {
  readonly payload: Uint8Array;
  finish(
    ephemeral: Uint8Array,
    payload: Uint8Array,
  ): (Split & { readonly message: Uint8Array }) | null;
} | null {
  if (message.length < HANDSHAKE_OVERHEAD_BYTES) return null;
  const re = message.slice(0, NOISE_KEY_BYTES);
  const read = decryptAndHash(mixEphemeral(start, re), message.subarray(NOISE_KEY_BYTES));
  if (read === null) return null;
  return {
    payload: read.bytes,
    finish: (ephemeral, payload) => {
      const e = keyPairOf(ephemeral);
      const ee = dh(e.privateKey, re);
      if (ee === null) return null;
      const sent = encryptAndHash(mixKey(mixEphemeral(read.state, e.publicKey), ee), payload);
      return { ...split(sent.state, 'responder'), message: concatBytes([e.publicKey, sent.bytes]) };
    },
  };
}

interface Step {
  readonly state: SymmetricState;
  readonly bytes: Uint8Array;
}

function mixHash(state: SymmetricState, data: Uint8Array): SymmetricState {
  return { ...state, h: hash('sha256', concatBytes([state.h, data]), 'buffer') };
}

function mixKey({ ck, h }: SymmetricState, input: Uint8Array): SymmetricState {
  const output = hkdf(ck, input, 2);
  return { ck: output(0), h, k: output(1) };
}

/** The token `e`. With a pre-shared key, the public key also goes into the cipher's key (section 9.2). */
function mixEphemeral(state: SymmetricState, publicKey: Uint8Array): SymmetricState {
  return mixKey(mixHash(state, publicKey), publicKey);
}

/** In this pattern each payload has a key of its own, so its nonce is 0. */
function encryptAndHash(state: SymmetricState, plaintext: Uint8Array): Step {
  const bytes = new Uint8Array(plaintext.length + TAG_BYTES);
  new CipherState(state.k, state.h).seal(bytes, 0, [plaintext]);
  return { state: mixHash(state, bytes), bytes };
}

function decryptAndHash(state: SymmetricState, ciphertext: Uint8Array): Step | null {
  const bytes = new CipherState(state.k, state.h).open(ciphertext);
  return bytes && { state: mixHash(state, ciphertext), bytes };
}

function split({ ck, h }: SymmetricState, role: 'initiator' | 'responder'): Split {
  const output = hkdf(ck, NO_BYTES, 2);
  const own = role === 'initiator' ? 0 : 1;
  return {
    sending: new CipherState(output(own)),
    receiving: new CipherState(output(1 - own)),
    handshakeHash: h,
  };
}

/** Noise's HKDF is that of RFC 5869, with the chaining key as salt and no info (section 4.3). */
function hkdf(ck: Uint8Array, input: Uint8Array, outputs: number): (index: number) => Uint8Array {
  const bytes = hkdfSync('sha256', input, ck, NO_BYTES, outputs * HASH_BYTES);
  return (index) => new Uint8Array(bytes, index * HASH_BYTES, HASH_BYTES);
}

/** A private key goes in as PKCS #8 and a public one as JWK, which are the forms that every runtime imports. */
function keyPairOf(secret: Uint8Array): { privateKey: KeyObject; publicKey: Uint8Array } {
  const key = concatBytes([PKCS8_PREFIX, secret]);
  const privateKey = createPrivateKey({ key, format: 'der', type: 'pkcs8' });
  const { x = '' } = privateKey.export({ format: 'jwk' });
  return { privateKey, publicKey: Uint8Array.fromBase64(x, BASE64URL) };
}

/** Returns null for a public key of low order, which OpenSSL refuses. */
function dh(privateKey: KeyObject, theirs: Uint8Array): Uint8Array | null {
  const key = { kty: 'OKP', crv: 'X25519', x: theirs.toBase64(BASE64URL) };
  const publicKey = createPublicKey({ key, format: 'jwk' });
  try {
    return diffieHellman({ privateKey, publicKey });
  } catch {
    return null;
  }
}

const PROTOCOL_NAME = encodeText('Noise_NNpsk0_25519_AESGCM_SHA256');
const HASH_BYTES = 32;
/** The DER in front of an X25519 private key (RFC 8410). */
const PKCS8_PREFIX = Uint8Array.fromHex('302e020100300506032b656e04220420');
const BASE64URL = { alphabet: 'base64url', omitPadding: true } as const;

import type { RingKey } from '../../codec/index.ts';
import { KEY_BODY_BYTES, ringKeyOf, toHex } from '../../codec/index.ts';

/*
 * The rotation state that members exchange:
 *
 *   added     the new key decrypts; the old key still encrypts
 *   stopped   aborted before the new key was used (final)
 *   used      the new key encrypts; the old key still decrypts
 *   removed   only the new key is left (final)
 *
 * States are ordered by rotation number, then by step. Members adopt the newer state, so they converge
 * regardless of message order. Rotations started at the same time get the same number, and the new
 * key's fingerprint breaks the tie.
 */

/** The steps of a rotation, in their order. They are numbers on the wire and words in key files. */
export const KEY_STEPS = ['added', 'stopped', 'used', 'removed'] as const;

/** The cluster's rotation state. */
export interface KeyState {
  /** The number of rotations ever started in this cluster. */
  readonly rotation: number;
  readonly step: (typeof KEY_STEPS)[number];
  /** Fingerprint of this rotation's new key; empty before the first rotation. */
  readonly newKey: string;
  /** Whether the new key is distributed by file and never sent. */
  readonly isByFile: boolean;
  /** Whether older keys stop admitting new members when this rotation ends. */
  readonly isRevoking: boolean;
}

/** Before the first rotation. */
export const NO_ROTATION: KeyState = Object.freeze({
  rotation: 0,
  step: 'removed',
  newKey: '',
  isByFile: false,
  isRevoking: false,
});

/** Positive if `a` is newer. Members that have never rotated compare equal, whatever keys they hold. */
export function compareKeyStates(a: KeyState, b: KeyState): number {
  const byNumber = a.rotation - b.rotation || KEY_STEPS.indexOf(a.step) - KEY_STEPS.indexOf(b.step);
  if (byNumber !== 0 || a.newKey === b.newKey) return byNumber;
  return a.newKey > b.newKey ? 1 : -1;
}

/** A cluster's keys, from a datagram or a file. Null stands for a new key that is distributed by file. */
export interface KeySet<Key = RingKey | null> {
  readonly state: KeyState;
  /** The keyring, primary first. */
  readonly ring: readonly Key[];
  /** Admission keys. They decrypt only key datagrams, so that a new member can request the keyring. */
  readonly admitting: readonly Key[];
  /** How long the first key has been in use. */
  readonly ageMs: number;
}

/** The contents of a key datagram. */
export interface KeyMessage extends KeySet {
  /** Chosen by the requester and echoed in the reply. */
  readonly token: number;
  readonly wantsAnswer: boolean;
}

/** Maximum keyring keys in a datagram or key file. */
export const MAX_RING_KEYS = 5;
/** Maximum number of admission keys. */
export const MAX_ADMITTING_KEYS = 6;
const MAX_UINT48 = 2 ** 48 - 1;
const STEP_SHIFT = 4;
const FLAG = { wantsAnswer: 1, isByFile: 2, isRevoking: 4 } as const;
const HEAD_BYTES = 23;

/** Encodes a datagram body: flags, rotation(6), age(6), token(4), new key(4), two counts, length-prefixed keys. */
export function encodeKeys(message: KeyMessage): Uint8Array {
  const { state, ring, admitting, ageMs, token, wantsAnswer } = message;
  const body = new Uint8Array(KEY_BODY_BYTES);
  const view = new DataView(body.buffer);
  body[0] =
    (wantsAnswer ? FLAG.wantsAnswer : 0) |
    (state.isByFile ? FLAG.isByFile : 0) |
    (state.isRevoking ? FLAG.isRevoking : 0) |
    (KEY_STEPS.indexOf(state.step) << STEP_SHIFT);
  setUint48(view, 1, state.rotation);
  setUint48(view, 7, Math.min(MAX_UINT48, Math.max(0, Math.floor(ageMs))));
  view.setUint32(13, token);
  view.setUint32(17, state.newKey === '' ? 0 : Number.parseInt(state.newKey, 16));
  body[21] = ring.length;
  body[22] = admitting.length;
  let at = HEAD_BYTES;
  for (const key of [...ring, ...admitting]) {
    body[at] = key?.bytes.length ?? 0;
    if (key !== null) body.set(key.bytes, at + 1);
    at += 1 + (key?.bytes.length ?? 0);
  }
  return body;
}

/** Decodes a body, or returns null if it is malformed. @param lengths - key sizes that the cipher accepts */
export function decodeKeys(body: Uint8Array, lengths: readonly number[]): KeyMessage | null {
  if (body.length !== KEY_BODY_BYTES) return null;
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  const flags = view.getUint8(0);
  const step = KEY_STEPS[flags >> STEP_SHIFT];
  const [ringCount = 0, admittingCount = 0] = body.subarray(21, HEAD_BYTES);
  const isCounted = ringCount > 0 && ringCount <= MAX_RING_KEYS;
  if (step === undefined || !isCounted || admittingCount > MAX_ADMITTING_KEYS) return null;
  const keys: (RingKey | null)[] = [];
  let at = HEAD_BYTES;
  while (keys.length < ringCount + admittingCount) {
    const length = body[at] ?? 0;
    if (length !== 0 && !lengths.includes(length)) return null;
    keys.push(length === 0 ? null : ringKeyOf(body.subarray(at + 1, at + 1 + length)));
    at += 1 + length;
  }
  const rotation = uint48(view, 1);
  return {
    state: {
      rotation,
      step,
      newKey: rotation === 0 ? '' : toHex(body.subarray(17, 21)),
      isByFile: (flags & FLAG.isByFile) !== 0,
      isRevoking: (flags & FLAG.isRevoking) !== 0,
    },
    ring: keys.slice(0, ringCount),
    admitting: keys.slice(ringCount),
    ageMs: uint48(view, 7),
    token: view.getUint32(13),
    wantsAnswer: (flags & FLAG.wantsAnswer) !== 0,
  };
}

function setUint48(view: DataView, at: number, value: number): void {
  view.setUint16(at, Math.floor(value / 2 ** 32));
  view.setUint32(at + 2, value % 2 ** 32);
}

function uint48(view: DataView, at: number): number {
  return view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2);
}

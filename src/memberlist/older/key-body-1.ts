import type { RingKey } from '../../codec/index.ts';
import { equalBytes, KEY_BODY_BYTES, ringKeyOf, toHex } from '../../codec/index.ts';
import { setUint48, uint48 } from '../key-state/key-body.ts';
import type { KeyMessage, RotationState, NamedKey } from '../key-state/key-message.ts';
import {
  FIRST_REQUEST_TOKEN,
  isUnderWay,
  KEY_STEPS,
  MAX_RING_KEYS,
  MAX_SENT_KEYS,
  newest,
  NO_ROTATION,
} from '../key-state/key-message.ts';

/*
 * The body of a key datagram as members of 0.2 write it, and its translation to and from a `KeyMessage`.
 *
 * Such a member replaces all its keys with those in a newer message, and the format cannot name a key by its
 * fingerprint alone. So a key that we may not send is written only into a datagram that this same key encrypts (seals).
 * Whoever can read that datagram has the key already.
 */

/**
 * The fields of a body. In the lists of keys, null stands for a new key that is not sent, because the operator
 * distributes it by key file.
 */
export interface Body1 {
  readonly state: Omit<RotationState, 'isGiven'>;
  /** Primary first. */
  readonly ring: readonly (RingKey | null)[];
  readonly admitting: readonly (RingKey | null)[];
  readonly ageMs: number;
  readonly token: number;
  readonly wantsAnswer: boolean;
  /** Set on requests that were also sent in version 2, so that members which read both skip this copy. */
  readonly isCopy?: boolean;
}

/**
 * Translates a body into a message. Returns null if the body only repeats a request that was also sent in version 2.
 */
export function fromBody1(body: Body1): KeyMessage | null {
  const { ageMs, token, wantsAnswer } = body;
  if (body.isCopy === true) return null;
  const { newKey } = body.state;
  const ring = body.ring.map((key): NamedKey => key ?? { fingerprint: newKey, bytes: null });
  const isGiven = body.admitting.some((key) => key === null || key.fingerprint === newKey);
  const state = { ...body.state, isGiven };
  const next = ring.find(({ fingerprint }) => fingerprint === newKey);
  const request = token >= FIRST_REQUEST_TOKEN ? 'ask' : 'step';
  const admitting = body.admitting.filter((key) => key !== null);
  return {
    kind: wantsAnswer ? request : 'answer',
    token,
    state,
    primary: ring[0] as NamedKey,
    other: (state.step === 'added' ? next : state.step === 'used' ? ring[1] : null) ?? null,
    admitting: admitting.filter((key) => state.step !== 'added' || key.fingerprint !== newKey),
    revocations: new Map(),
    lineage: null,
    members: 0,
    ageMs,
  };
}

/** Translates a message that `seal` will encrypt. Returns null if that would need a key that we may not send. */
export function toBody1(message: KeyMessage, seal: RingKey, admits: boolean): Body1 | null {
  const { ageMs, kind, other, primary, state, token } = message;
  const head = { token, wantsAnswer: kind !== 'answer', isCopy: kind !== 'answer' };
  if (kind === 'ask') return { ...head, state: NO_ROTATION, ring: [null], admitting: [], ageMs: 0 };
  const shown = ({ bytes, fingerprint }: NamedKey): RingKey | null | undefined => {
    if (state.isByFile && fingerprint === state.newKey) return null;
    if (bytes !== null) return { bytes, fingerprint };
    return fingerprint === seal.fingerprint ? seal : undefined;
  };
  const pair = other === null ? [primary] : [primary, other];
  const ring = pair.map(shown).filter((key) => key !== undefined);
  if (ring.length < pair.length) return null;
  const isListed = message.admitting.some(({ bytes }) => equalBytes(bytes, seal.bytes));
  const coming = state.isGiven && isUnderWay(state) ? pair : [];
  const admitting = [
    ...(admits && !isListed ? [{ fingerprint: seal.fingerprint, bytes: null }] : []),
    ...message.admitting,
    ...coming.filter(({ fingerprint }) => fingerprint === state.newKey),
  ];
  const distinct = new Map(admitting.map((key) => [key.fingerprint, shown(key) ?? null]));
  return { ...head, state, ring, admitting: newest([...distinct.values()], MAX_SENT_KEYS), ageMs };
}

/** Encodes a datagram body: flags, rotation(6), age(6), token(4), new key(4), two counts, length-prefixed keys. */
export function encodeKeys(message: Body1): Uint8Array {
  const { state, ring, admitting, ageMs, token, wantsAnswer } = message;
  const body = new Uint8Array(KEY_BODY_BYTES);
  const view = new DataView(body.buffer);
  body[0] =
    (wantsAnswer ? FLAG.wantsAnswer : 0) |
    (message.isCopy === true ? FLAG.isCopy : 0) |
    (state.isByFile ? FLAG.isByFile : 0) |
    (state.isRevoking ? FLAG.isRevoking : 0) |
    (KEY_STEPS.indexOf(state.step) << STEP_SHIFT);
  setUint48(view, 1, state.rotation);
  setUint48(view, 7, ageMs);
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
export function decodeKeys(body: Uint8Array, lengths: readonly number[]): Body1 | null {
  if (body.length !== KEY_BODY_BYTES) return null;
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  const flags = view.getUint8(0);
  const step = KEY_STEPS[flags >> STEP_SHIFT];
  const [ringCount = 0, admittingCount = 0] = body.subarray(21, HEAD_BYTES);
  const isCounted = ringCount > 0 && ringCount <= MAX_RING_KEYS;
  if (step === undefined || !isCounted || admittingCount > MAX_SENT_KEYS) return null;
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
    ...((flags & FLAG.isCopy) !== 0 && { isCopy: true }),
  };
}

const STEP_SHIFT = 4;
const FLAG = { wantsAnswer: 1, isByFile: 2, isRevoking: 4, isCopy: 8 } as const;
const HEAD_BYTES = 23;

import type { RingKey } from '../../src/codec/index.ts';
import { ringKeyOf, toHex } from '../../src/codec/index.ts';
import type { KeyMessage } from '../../src/cluster/key-state/key-message.ts';
import { FIRST_REQUEST_TOKEN } from '../../src/cluster/key-state/key-message.ts';
import type { KeyState, Moment } from '../../src/cluster/key-state/state.ts';
import { NO_KEYS } from '../../src/cluster/key-state/state.ts';
import type { KeyEvent, Outcome } from '../../src/cluster/key-state/next-keys.ts';
import { nextKeys } from '../../src/cluster/key-state/next-keys.ts';
import { keyMessageOf, storedOf } from '../../src/cluster/key-state/outgoing.ts';
import type { StoredKeys } from '../../src/cluster/key-state/stored-keys.ts';
import { isPlainList } from '../../src/cluster/key-state/stored-keys.ts';
import { parseKeyFile } from '../../src/cluster/keys/key-file-text.ts';

/* Builds the keys of a member from events, without a network or timers. A member is one of three, unless it is alone. */

export const keyOf = (byte: number): RingKey => ringKeyOf(new Uint8Array(32).fill(byte));

/** An operator's keys. */
export const OLD: RingKey = keyOf(1);
export const NEW: RingKey = keyOf(2);
/** Keys that rotations make. */
export const R1: RingKey = keyOf(3);
export const R2: RingKey = keyOf(4);
export const R3: RingKey = keyOf(5);

export const MOMENT: Moment = { now: 0, date: 0, memberCount: 3 };
export const ADVANCE: KeyEvent = { type: 'advance' };

export function after(keys: KeyState, ...events: KeyEvent[]): KeyState {
  return events.reduce((before, event) => nextKeys(before, event, MOMENT).keys, keys);
}

/** A start with these configured keys. `file` is the key file, whether a member or the operator wrote it. */
export function start(configured: RingKey[], file: StoredKeys | null = null): KeyState {
  return after(NO_KEYS, startEvent(configured, file));
}

export function startEvent(configured: readonly RingKey[], file: StoredKeys | null): KeyEvent {
  if (file !== null && isPlainList(file))
    return { type: 'start', list: file.ring, isHandWritten: true, saved: null };
  return { type: 'start', list: configured, isHandWritten: false, saved: file };
}

/** The operator replaces the text of the key file with this list. */
export const edit = (...ring: RingKey[]): KeyEvent => ({ type: 'file', ring, isUrgent: false });

/** The key file as the member writes it. */
export const saved = (keys: KeyState): StoredKeys => storedOf(keys, MOMENT);

export function handWritten(...keys: RingKey[]): StoredKeys {
  return parseKeyFile(keys.map(({ bytes }) => toHex(bytes)).join(), { label: '', lengths: [32] });
}

/** The first step of a rotation. One from the key file revokes the other keys at its end. */
export function begin(key: RingKey, source: 'random' | 'user' | 'file' = 'random'): KeyEvent {
  return { type: 'begin', key, source, isRevoking: source === 'file' };
}

/** All steps of a rotation. */
export function rotation(key: RingKey, source: 'random' | 'user' | 'file' = 'random'): KeyEvent[] {
  return [begin(key, source), ADVANCE, ADVANCE];
}

/** A message between two members. `answer` is the answer to a request for the current key. */
export interface Sending {
  readonly kind: KeyMessage['kind'];
  readonly from: KeyState;
  readonly seal: RingKey;
  /** Replaces fields of the message. */
  readonly fields?: Partial<KeyMessage>;
  /** Whether the receiver has no other peer. */
  readonly isAlone?: boolean;
}

export function hear(keys: KeyState, { fields, from, isAlone, kind, seal }: Sending): Outcome {
  const token = kind === 'ask' || kind === 'answer' ? FIRST_REQUEST_TOKEN : 0;
  const message = { ...keyMessageOf(from, { kind, seal, token }, MOMENT), ...fields };
  const heard = { message, seal, isCommand: false };
  const moment = { ...MOMENT, memberCount: isAlone === true ? 1 : 3 };
  return nextKeys(keys, { type: kind === 'answer' ? 'answer' : 'message', ...heard }, moment);
}

/** The member hears from a peer, under its own primary key, that a key is revoked. */
export function toldRevoked(keys: KeyState, { fingerprint }: RingKey): KeyState {
  const fields = { revocations: new Map([[fingerprint, 1]]) };
  return hear(keys, { kind: 'tell', from: keys, seal: keys.ring[0]!, fields }).keys;
}

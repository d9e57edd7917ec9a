import type { RingKey } from '../../codec/index.ts';
import type { KeyMessage, KeyView } from '../key-state/key-message.ts';
import type { KeyState } from '../key-state/state.ts';
import { admittingKeys, includesKey, isSendable } from '../key-state/state.ts';
import { decodeKeys, encodeKeys, fromBody1, toBody1 } from './key-body-1.ts';

/*
 * Reads and writes version 1 of the key datagram, which only members of release 0.2 need. Members of 0.3 read version
 * 2, although they skip the part that lists the operator's keys (the inventory).
 */

/**
 * Reads a body. Returns null if it is malformed; the message is null if the body only repeats one that was also sent in
 * version 2.
 */
export function readVersion1(
  body: Uint8Array,
  lengths: readonly number[],
): { readonly message: KeyMessage | null } | null {
  const fields = decodeKeys(body, lengths);
  return fields && { message: fromBody1(fields) };
}

/** Writes a body that `seal` will encrypt. Returns null if that would need a key that we may not send. */
export function writeVersion1(
  message: KeyMessage,
  seal: RingKey,
  keys: KeyState,
): Uint8Array | null {
  const fields = toBody1(message, seal, includesKey(admittingKeys(keys), seal));
  return fields && encodeKeys(fields);
}

/**
 * Whether every key in a message came from a rotation. Version 1, which has no history of keys (`lineage`), also holds
 * the keys of operators.
 */
export function sendsOnlyRotatedKeys({ lineage }: KeyView): boolean {
  return lineage !== null;
}

/**
 * Picks the key with which to encrypt a rotation's step for a member of 0.2. Such a member keeps only the keys that the
 * step lists, and we list an operator's key only if that key encrypts the step. So this picks the operator's key that
 * the member needs most: the rotation's old key if that is one, or else the first one with which processes can join.
 *
 * @returns undefined if any key will do
 */
export function sealForVersion1(keys: KeyState, stepAgeMs: number): RingKey | undefined {
  const { ring, state } = keys;
  const old = (state.step === 'used' ? ring[1] : undefined) ?? ring[0];
  if (old === undefined || state.isByFile || !isSendable(keys, old)) return old;
  return stepAgeMs < FORMER_KEY_MS
    ? admittingKeys(keys).find((key) => !isSendable(keys, key))
    : undefined;
}

/**
 * For this long after a step begins, it is sent to members of 0.2 only under an operator's key, so that they keep that
 * key. After that, the coordinator's usual key is used.
 */
const FORMER_KEY_MS = 1500;

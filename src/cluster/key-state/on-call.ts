import type { RingKey } from '../../codec/index.ts';
import { isUnderWay } from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import { includesKey, isSameKey, isSendable, primaryKey, usableKeys, without } from './state.ts';
import { move, putFirst, setRing, settle } from './moves.ts';
import { abandon, enter, revokeOutsideRing } from './on-rotation.ts';

/*
 * Applies the application's calls of `keyring` to a member's keys. `key-table.ts` defines the terms.
 */

/** A call of `keyring`. `replace` lists the whole keyring, with the primary key first. */
export type KeyringCall =
  | { readonly type: 'add' | 'use' | 'remove'; readonly key: RingKey }
  | { readonly type: 'replace'; readonly keys: readonly RingKey[] };

/** Applies a call. A call that `keyring` refuses, such as removing the primary key, changes nothing here. */
export function onCall(keys: KeyState, call: KeyringCall, moment: Moment): KeyState {
  switch (call.type) {
    case 'add':
      return settle(keys, add(keys, call.key, moment));
    case 'use':
      if (!includesKey(usableKeys(keys), call.key)) return keys;
      return settle(keys, use(keys, [call.key, ...keys.ring], moment));
    case 'remove':
      return settle(keys, remove(keys, call.key, moment));
    case 'replace':
      return settle(keys, replace(keys, call.keys, moment));
  }
}

function add(keys: KeyState, key: RingKey, moment: Moment): KeyState {
  if (includesKey(keys.ring, key)) return keys;
  return move(setRing(keys, [...keys.ring, key], moment), 'add', [key]);
}

/** Encrypts with the first key of `ring`. The operator's choice ends a rotation to any other key. */
function use(before: KeyState, ring: readonly RingKey[], moment: Moment): KeyState {
  const primary = ring[0] as RingKey;
  let keys = setRing(before, ring, moment);
  keys = move(keys, 'choose', [primary, ...without(ring, before.ring)]);
  keys = putFirst(keys, primary);
  keys = { ...keys, isByHand: !isSendable(keys, primary) };
  if (primary.fingerprint !== keys.state.newKey) return abandon(keys);
  const isComplete = isUnderWay(keys.state) && keys.ring.length === 1;
  return isComplete ? enter(keys, { step: 'removed' }) : keys;
}

/**
 * Applies `keyring.remove()`. While a rotated key encrypts, it removes only the given key, because new members need the
 * other keys to fetch the rotated one. If the removed key could have fetched the rotated key, a retirement replaces the
 * rotated key later (`retirementKey()`).
 *
 * While a secret key encrypts, it also revokes the sendable keys and every key outside the keyring at once.
 */
function remove(before: KeyState, key: RingKey, moment: Moment): KeyState {
  if (!includesKey(usableKeys(before), key) || isSameKey(key, before.ring[0])) return before;
  let keys = move(setRing(before, without(before.ring, [key]), moment), 'remove', [key]);
  if (isSendable(keys, primaryKey(keys))) return keys;
  keys = revokeOutsideRing(keys);
  // A rotation that is under way needs its key. `key-survey.ts` gives that key up afterwards.
  if (isUnderWay(keys.state)) return keys;
  const rotated = keys.ring.filter((each) => isSendable(keys, each));
  return move(keys, 'revoke', rotated);
}

/**
 * Revokes the keys that leave the keyring. If the new primary key is one that is never sent (a secret key), it revokes
 * all unlisted keys.
 */
function replace(before: KeyState, ring: readonly RingKey[], moment: Moment): KeyState {
  const known = isSendable(before, ring[0] as RingKey) ? before.ring : usableKeys(before);
  return move(use(before, ring, moment), 'revoke', without(known, ring));
}

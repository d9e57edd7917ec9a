import type { RingKey } from '../../codec/index.ts';
import { isUnderWay } from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import {
  targetKey,
  includesKey,
  isRevoked,
  isSameKey,
  isSendable,
  namesOf,
  operatorKeys,
  primaryKey,
  roleOf,
  without,
} from './state.ts';
import { addToRing, move, putFirst, setRing, settle } from './moves.ts';
import { begin, hurry, stop } from './on-rotation.ts';

/*
 * Decides what an edit of the key file means. The file need not show our current keys, so the member acts on the
 * difference between the new list and the previous one. `key-table.ts` defines the roles of keys, and the operator's
 * steps 1 to 3.
 *
 *   the list has                              the member
 *   a revoked key first, to go back to        refuses the edit, and warns
 *   a learnt key first, or the one in use     takes that key for the operator's first
 *   another first key                         begins a rotation to that key, which revokes all other keys at its end
 *   no longer the target key in first place   aborts that rotation, if the key is not in use yet
 *   a new key after the first                 acts as on `keyring.add()`
 *   a revoked key after the first             ignores that key, and warns
 *   lost a key                                drops it, or hurries the rotation that will revoke it
 */

/** The operator's list after an edit of the key file. */
export interface Edit {
  readonly ring: readonly RingKey[];
  /** Whether the file has the line `now`. */
  readonly isUrgent: boolean;
  /** If the operator has changed lines that a member wrote: the keyring in those lines, which stands in for `lastList`. */
  readonly previous?: readonly string[];
}

/**
 * Follows an edit of the key file, unless that would go back to a key that is revoked, or that others may be revoking.
 * Such an edit is most likely an earlier text of the file, and the key may have leaked. The refused key is added to
 * `lastList`, so that it does not count as newly listed if the operator's next list has it further back.
 */
export function onFile(
  keys: KeyState,
  edit: Edit,
  moment: Moment,
): { keys: KeyState; refusedKey?: RingKey } {
  const first = edit.ring[0] as RingKey;
  const next = follow({ ...keys, lastList: edit.previous ?? keys.lastList }, edit, moment);
  const [role, { isRevoking, step }] = [roleOf(keys, first), keys.state];
  const isReplaced = role === 'revoked' || (role === 'own' && isRevoking && step === 'used');
  if (isReplaced && isSameKey(first, targetKey(next)) && !isSameKey(first, targetKey(keys))) {
    const lastList = [...new Set([...keys.lastList, first.fingerprint])];
    return { keys: { ...keys, lastList }, refusedKey: first };
  }
  const lastList = edit.previous === undefined ? namesOf(edit.ring) : keys.lastList;
  return { keys: { ...next, lastList } };
}

function follow(before: KeyState, { isUrgent, ring }: Edit, moment: Moment): KeyState {
  const first = ring[0] as RingKey;
  const wasListed = ({ fingerprint }: RingKey): boolean => before.lastList.includes(fingerprint);
  const lost = without(operatorKeys(before), ring).filter(wasListed);
  const gained = ring.slice(1).filter((key) => !wasListed(key));
  const isNewFirst = first.fingerprint !== before.lastList[0];
  const target = rotationTarget(before);
  const staysInUse = [operatorKeys(before)[0], primaryKey(before)].some((key) =>
    isSameKey(first, key),
  );
  const mayStay = !includesKey(lost, primaryKey(before));
  let keys = before;

  if (target !== undefined && callsOff(before, target, ring)) {
    keys = stop(keys, moment);
    if (includesKey(ring, target)) gained.push(target);
  }
  const isOrdered = (isNewFirst || !mayStay) && !isSameKey(first, rotationTarget(keys));
  if (isOrdered && mayStay && (staysInUse || roleOf(keys, first) === 'learnt'))
    keys = settle(keys, putFirst(move(keys, 'configure', [first]), first));
  else if (isOrdered) keys = begin(keys, { key: first, source: 'file', isRevoking: true });
  // Step 3 takes a key away, and keeps a first key that was there before.
  if (isUrgent || (lost.length > 0 && wasListed(first))) keys = hurry(keys, moment);

  for (const key of gained.filter((it) => !isRevoked(keys, it.fingerprint)))
    keys = settle(keys, move(addToRing(keys, key), 'add', [key]));
  // A rotation by file needs its keyring until it ends, and then revokes all old keys by itself.
  return rotationTarget(keys) !== undefined && keys.state.isRevoking
    ? keys
    : drop(keys, lost, moment);
}

/** Drops keys on this member only. To drop an added key is a rollback, so that one is not revoked later either. */
function drop(before: KeyState, lost: readonly RingKey[], moment: Moment): KeyState {
  if (lost.length === 0) return before;
  const final = lost.filter((key) => roleOf(before, key) === 'own' || isSendable(before, key));
  const keys = move(setRing(before, without(before.ring, lost), moment), 'unconfigure', lost);
  const dropped = [...new Set([...keys.dropped, ...namesOf(final)])];
  return settle(before, { ...keys, dropped });
}

/**
 * Takes step 2 late, if a key message has just shown that we missed it. A member that starts with a hand-written
 * `new,old` cannot tell step 2 from step 1. When a peer tells it that its first key is the added one, it begins the
 * rotation that the same edit would have begun on a running member.
 */
export function takeMissedStep(before: KeyState, keys: KeyState): KeyState {
  const [key] = operatorKeys(keys);
  if (key === undefined || !keys.hasHandWrittenStart || key.fingerprint !== keys.lastList[0])
    return keys;
  const isNews = roleOf(before, key) === 'own' && roleOf(keys, key) === 'added';
  if (!isNews || targetKey(keys) !== undefined) return keys;
  return begin(keys, { key, source: 'file', isRevoking: true });
}

/** The new key of a rotation that an edit or a retirement has begun, while that rotation is under way. */
function rotationTarget(keys: KeyState): RingKey | undefined {
  return isUnderWay(keys.state) && keys.state.isByFile ? targetKey(keys) : undefined;
}

/** Whether a list aborts the rotation by file: it loses the new key, or moves it out of first place, before it encrypts. */
function callsOff(keys: KeyState, target: RingKey, ring: readonly RingKey[]): boolean {
  if (keys.state.step !== 'added' || !keys.state.isRevoking) return false;
  const was = keys.lastList.indexOf(target.fingerprint);
  const is = namesOf(ring).indexOf(target.fingerprint);
  return (was === 0 && is !== 0) || (was > 0 && is < 0);
}

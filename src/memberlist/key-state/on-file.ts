import type { RingKey } from '../../codec/index.ts';
import { compareRotations, isUnderWay } from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import {
  targetKey,
  includesKey,
  isRevoked,
  isSameKey,
  namesOf,
  operatorKeys,
  primaryKey,
  roleOf,
  without,
} from './state.ts';
import { move, putFirst, settle } from './moves.ts';
import { onCall } from './on-call.ts';
import { begin, hurry, stop } from './on-rotation.ts';
import { loadFile } from './on-start.ts';
import type { StoredKeys } from './stored-keys.ts';

/*
 * Decides what a change of the key file means. The file need not show our current keys: it may be a read-only secret
 * while the cluster rotates. So the member acts on the difference between the new text and the previous one.
 * `key-table.ts` defines the roles of keys, and the operator's steps 1 to 3.
 *
 *   the file has                              the member
 *   a later step of a rotation                takes the whole file, which another member has written
 *   a revoked key as its new first key        refuses the edit, and warns
 *   a learnt key first, and a new key         takes the learnt key for the operator's first, because this is step 1
 *   another first key                         begins a rotation to that key, which revokes all other keys at its end
 *   no longer the target key in first place   aborts that rotation, if the key is not in use yet
 *   a new key after the first                 acts as on `keyring.add()`
 *   a revoked key anew, after the first       notes that the key is relisted, and warns
 *   lost a key                                acts as on `keyring.remove()`, or hurries the rotation that will revoke it
 */

/** A change of the key file that this member did not make. */
export interface FileChange {
  readonly read: StoredKeys;
  /** What the file held when the member last read or wrote it. */
  readonly known: StoredKeys | undefined;
}

/** One edit, with the lists that it is compared to. */
interface Edit {
  /** The keyring that the file holds now, and its first key. */
  readonly ring: readonly RingKey[];
  readonly first: RingKey;
  /** Whether the operator replaced the file by a plain list, rather than changing lines that a member wrote. */
  readonly isPlain: boolean;
  /** The keyring that the file held before. */
  readonly before: readonly RingKey[];
  /**
   * Fingerprints of the keys in the version that the operator edited: the operator's own last list, or else the text
   * that a member wrote.
   */
  readonly earlier: readonly string[];
  /**
   * The operator's keys that this edit takes away, if it is step 3 of a change of key. It counts as step 3 if its first
   * key was in the earlier version too. Otherwise this list is empty.
   */
  readonly dropped: readonly RingKey[];
}

/**
 * Whether a member that shares the file has written an earlier rotated key into it. Such a change must not be taken for
 * an operator's edit.
 */
export function isOutdatedFile(keys: KeyState, { known, read }: FileChange): boolean {
  const first = read.ring[0] as RingKey;
  const isRotated = read.sendable.includes(first.fingerprint) && !isSameKey(first, known?.ring[0]);
  return isRotated && compareRotations(read.state, keys.state) < 0;
}

/** Whether the operator's plain list has replaced what the member saved, which a restart would then forget. */
export function erasesSavedState({ known, read }: FileChange): boolean {
  return read.version === 1 && known?.version === 2;
}

/**
 * Returns the first key of an edit that would begin a rotation to a revoked key. Such an edit is refused, because it is
 * most likely an earlier text of the file, and following it would hand the cluster back to a key that has leaked.
 */
export function revokedFirstKey(keys: KeyState, change: FileChange): RingKey | undefined {
  if (compareRotations(change.read.state, keys.state) > 0) return undefined;
  const edit = editOf(keys, change);
  return isRevoked(keys, edit.first.fingerprint) && hasNewFirst(keys, edit)
    ? edit.first
    : undefined;
}

/**
 * Refuses an edit that puts a revoked key first. It only adds that key to `lastEdit`, so that the key does not count as
 * newly listed if the operator's next list has it further back.
 */
export function refuseEdit(keys: KeyState, { fingerprint }: RingKey): KeyState {
  return { ...keys, lastEdit: [...new Set([...keys.lastEdit, fingerprint])] };
}

/** Follows a change of the key file. */
export function onFile(before: KeyState, change: FileChange, moment: Moment): KeyState {
  const { read } = change;
  if (compareRotations(read.state, before.state) > 0)
    return settle(before, loadFile(before, read, moment));
  const edit = editOf(before, change);
  let keys = takeLearntAsOld(before, edit);
  if (edit.isPlain) keys = { ...keys, lastEdit: namesOf(edit.ring) };
  if (hasNewFirst(keys, edit))
    keys = begin(keys, { key: edit.first, source: 'file', isRevoking: true });
  else if (callsOff(keys, edit)) keys = stop(keys, moment);
  if (read.isUrgent || edit.dropped.length > 0) keys = hurry(keys, moment);
  const added = addedBy(keys, edit);
  const relisted = edit.ring.filter(
    (key) => isRevoked(keys, key.fingerprint) && includesKey([...keys.relisted, ...added], key),
  );
  keys = { ...keys, relisted };
  for (const key of without(added, relisted)) keys = onCall(keys, { type: 'add', key }, moment);
  for (const key of removedBy(keys, edit)) keys = onCall(keys, { type: 'remove', key }, moment);
  return keys;
}

/**
 * Lifts the revocation of the keys that the key files of all live members list again, unless our own file has lost them
 * meanwhile.
 */
export function reinstate(keys: KeyState, agreed: readonly RingKey[]): KeyState {
  const lifted = agreed.filter((key) => includesKey(keys.relisted, key));
  return settle(keys, move(keys, 'unrevoke', lifted));
}

/**
 * Takes step 2 late, if a key message has just shown that we missed it. A member that starts with a hand-written
 * `new,old` cannot tell step 2 from step 1. When a peer tells it that its first key is the added one, it begins the
 * rotation that the same edit would have begun on a running member.
 */
export function takeMissedStep(before: KeyState, keys: KeyState): KeyState {
  const [key] = operatorKeys(keys);
  if (key === undefined || !keys.hasHandWrittenStart || key.fingerprint !== keys.lastEdit[0])
    return keys;
  const isNews = roleOf(before, key) === 'own' && roleOf(keys, key) === 'added';
  if (!isNews || targetKey(keys) !== undefined) return keys;
  return begin(keys, { key, source: 'file', isRevoking: true });
}

function editOf(keys: KeyState, { known, read }: FileChange): Edit {
  const { admitting, ring } = read;
  const [first, before, isPlain] = [ring[0] as RingKey, known?.ring ?? [], read.version === 1];
  const earlier = isPlain ? keys.lastEdit : namesOf([...before, ...(known?.admitting ?? [])]);
  const unlisted = without(operatorKeys(keys), [...ring, ...admitting]);
  const wasThere = ({ fingerprint }: RingKey): boolean => earlier.includes(fingerprint);
  const dropped = wasThere(first) ? unlisted.filter(wasThere) : [];
  return { first, ring, isPlain, before, earlier, dropped };
}

/**
 * Recognises step 1 (`old,new`) if the old key came from `rotateKey({ key })` (it has the role learnt), and makes that
 * key the operator's first. Otherwise the edit would look like step 2, and would begin a rotation to the old key, which
 * revokes the new one.
 */
function takeLearntAsOld(keys: KeyState, { first, isPlain, ring }: Edit): KeyState {
  const bringsKey = isPlain && ring.some((key) => roleOf(keys, key) === 'absent');
  if (!bringsKey || roleOf(keys, first) !== 'learnt') return keys;
  return putFirst(move(keys, 'configure', [first]), first);
}

/** The new key of a rotation that an edit or a retirement has begun, while that rotation is under way. */
function rotationTarget(keys: KeyState): RingKey | undefined {
  return isUnderWay(keys.state) && keys.state.isByFile ? targetKey(keys) : undefined;
}

/** Whether the edit puts a new key first, and so asks for a rotation to that key. */
function hasNewFirst(keys: KeyState, edit: Edit): boolean {
  const { before, dropped, earlier, first, isPlain, ring } = edit;
  const [primary, target] = [primaryKey(keys), rotationTarget(keys)];
  if (target === undefined && includesKey(dropped, primary)) return true;
  // The operator's step 1 (`old,new`), step 3 (`new`) and a repeat of the last list keep the operator's first key. Such a
  // list may overwrite a rotated key that the member saved in first place, which does not make its first key a new one.
  const isRepeat = namesOf(ring).join() === earlier.join();
  const mayKeepFirst = isPlain && (ring.length > 1 || dropped.length > 0 || isRepeat);
  if (mayKeepFirst && isSameKey(first, operatorKeys(keys)[0])) return false;
  return ![before[0], primary, target].some((key) => isSameKey(first, key));
}

/**
 * Whether the edit aborts a rotation that an earlier edit began: it removes the new key, or moves it out of first
 * place, before that key encrypts.
 */
function callsOff(keys: KeyState, { earlier, first, isPlain, ring }: Edit): boolean {
  const target = rotationTarget(keys);
  if (target === undefined || keys.state.step !== 'added' || !keys.state.isRevoking) return false;
  const isMovedBack = isPlain && target.fingerprint === earlier[0] && !isSameKey(target, first);
  return isMovedBack || !includesKey(ring, target);
}

/** The keys that the edit brings, apart from its first one. */
function addedBy(keys: KeyState, { before, earlier, ring }: Edit): readonly RingKey[] {
  const { isByFile, newKey, step } = keys.state;
  // An aborted rotation by file has dropped its key. A file that still lists that key has gone back to step 1.
  const isDropped = (key: RingKey): boolean =>
    isByFile && step === 'stopped' && key.fingerprint === newKey;
  // Step 2 in another member's file may have revoked the old key. Our step 2 still lists it, and must not bring it back.
  const isLeftOver = ({ fingerprint }: RingKey): boolean =>
    earlier.includes(fingerprint) && isRevoked(keys, fingerprint);
  return ring
    .slice(1)
    .filter((key) => (isDropped(key) || !includesKey(before, key)) && !isLeftOver(key));
}

/**
 * Returns the keys that the edit removes. A rotation needs its keyring until it ends. A rotation by file then revokes
 * all old keys by itself.
 */
function removedBy(keys: KeyState, { before, dropped, ring }: Edit): readonly RingKey[] {
  if (rotationTarget(keys) !== undefined) return [];
  if (isUnderWay(keys.state)) return dropped;
  const unlisted = without(before, ring);
  return [...dropped, ...keys.ring.filter((key) => includesKey(unlisted, key))];
}

import type { RingKey } from '../../codec/index.ts';
import type { RotationState } from './key-message.ts';
import {
  compareRotations,
  isRetiring,
  isUnderWay,
  lineageName,
  MAX_LINEAGE,
  MAX_ROTATION,
  newest,
} from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import {
  admittingKeys,
  targetKey,
  findKey,
  includesKey,
  isSameKey,
  isSendable,
  knowsOfChange,
  namesOf,
  operatorKeys,
  primaryKey,
  without,
} from './state.ts';
import {
  addToRing,
  allowSending,
  announceAll,
  markNarrow,
  move,
  setRing,
  settle,
  takeRevocations,
} from './moves.ts';

/*
 * The steps of a rotation at the member that coordinates it. The other members copy each step in `adoption.ts`.
 * `key-table.ts` defines the terms.
 */

/** The parameters of a new rotation. */
export interface NewRotation {
  readonly key: RingKey;
  /**
   *     source      key                          is sent  admits afterwards
   *     random      made for `rotateKey()`       yes      only with `isRevoking`
   *     schedule    made for `rotateEveryMs`     yes      no
   *     request     replaces a withheld key      yes      no
   *     user        passed to `rotateKey()`      yes      yes
   *     file        put first in the key file    no       yes
   *     retirement  the operator's first key     no       yes
   */
  readonly source: 'user' | 'file' | 'random' | 'schedule' | 'request' | 'retirement';
  /** Whether all other keys are revoked at the end. */
  readonly isRevoking: boolean;
}

/** Takes the first step: the new key decrypts. A rotation by file replaces a rotation that is under way. */
export function begin(before: KeyState, { isRevoking, key, source }: NewRotation): KeyState {
  const isByFile = source === 'file' || source === 'retirement';
  const isGiven = isRevoking || isByFile || source === 'user';
  const rotation = Math.min(MAX_ROTATION, before.state.rotation + 1);
  let keys = move(addToRing(before, key), 'unrevoke', [key]);
  const newKey = key.fingerprint;
  if (!isByFile) {
    keys = markNarrow(allowSending(keys, [key]), knowsOfChange(keys) ? [] : [newKey]);
    keys = announceAll(keys);
  }
  keys = enter(keys, { rotation, step: 'added', newKey, isByFile, isRevoking, isGiven });
  return settle(before, { ...keys, isUrgent: false });
}

/** Takes the next step. The coordinator calls it once every member has taken the current one. */
export function advance(keys: KeyState, moment: Moment): KeyState {
  const next = findKey(keys, keys.state.newKey);
  if (next === undefined || !includesKey(keys.ring, next)) return settle(keys, abandon(keys));
  const step = keys.state.step === 'added' ? useNewKey : removeOldKeys;
  return settle(keys, step(keys, next, moment));
}

function useNewKey(before: KeyState, next: RingKey, moment: Moment): KeyState {
  let keys = setRing(before, [next, ...before.ring], moment);
  if (keys.state.isGiven) keys = move(keys, 'makeAdmitting', [next]);
  return enter(extendLineage(keys), { step: 'used' });
}

function removeOldKeys(before: KeyState, next: RingKey, moment: Moment): KeyState {
  const keys = enter(setRing(before, [next], moment), { step: 'removed' });
  if (keys.state.isRevoking)
    return revokeOutsideRing(move(keys, 'revoke', without(before.ring, [next])));
  if (!keys.state.isByFile) return keys;
  // A retirement also revokes the sendable keys with which a process can join, because a removed key could have fetched
  // them.
  const fetched = admittingKeys(keys).filter((key) => isSendable(keys, key));
  return move(keys, 'revoke', fetched);
}

/** Aborts a rotation whose key is not in use yet. */
export function stop(keys: KeyState, moment: Moment): KeyState {
  const ring = keys.ring.filter((key, at) => at === 0 || key.fingerprint !== keys.state.newKey);
  return settle(keys, abandon(setRing(keys, ring, moment)));
}

/**
 * Marks a rotation by file as urgent, so that it goes on without the members that lack its key. A rotation by file is
 * one whose new key is never sent, so that each member must get it from the operator.
 */
export function hurry(before: KeyState, moment: Moment): KeyState {
  const { isUrgent, state } = before;
  if (!isUnderWay(state) || !state.isByFile || isUrgent) return before;
  const keys = { ...before, isUrgent: true };
  // If the operator added the key in a step of its own, all members decrypt with it already, so we can begin to encrypt
  // with it at once.
  const fromOperator = namesOf(operatorKeys(keys));
  const isEverywhere = fromOperator.length > 1 && fromOperator.includes(state.newKey);
  return isEverywhere && state.step === 'added' ? advance(keys, moment) : keys;
}

/**
 * Gives our rotation by file a higher number than a concurrent `rotateKey()`, so that ours wins. Otherwise each would
 * wait for the other.
 */
export function outbid(keys: KeyState, theirs: RotationState): KeyState {
  const isWaiting = keys.state.isByFile && keys.state.step === 'added';
  if (!isWaiting || theirs.isByFile || theirs.rotation >= MAX_ROTATION) return keys;
  if (compareRotations(theirs, keys.state) <= 0) return keys;
  return settle(keys, enter(keys, { rotation: theirs.rotation + 1 }));
}

/**
 * Returns the operator's first key if a retirement to it is due. That is so when a key which the operator has taken
 * away could have fetched our sendable keys.
 */
export function retirementKey(keys: KeyState): RingKey | undefined {
  const fromOperator = operatorKeys(keys);
  const [first] = fromOperator;
  if (first === undefined || keys.exposedTo.every((name) => namesOf(fromOperator).includes(name)))
    return undefined;
  // A retirement revokes the sendable keys that admit. So none is due if one of them is also own or added, which happens
  // when the operator configures a key that was passed to `rotateKey()`. A key that is only learnt prevents nothing.
  if (fromOperator.some((key) => isSendable(keys, key))) return undefined;
  const target = targetKey(keys);
  if (target === undefined || !isUnderWay(keys.state)) return first;
  // A rotation by file to the same key gives up the sendable keys too. `retire()` then only has to make it urgent,
  // unless it is so already.
  return isSameKey(first, target) && !keys.isUrgent && !isRetiring(keys.state) ? first : undefined;
}

/**
 * Whether a retirement must wait for a peer, because the operator has yet to take the latest step there: the peer has
 * another first key, or a key that we no longer have.
 *
 * @param theirs - fingerprints of the peer's operator's keys, in order
 */
export function holdsUpRetirement(keys: KeyState, theirs: readonly string[]): boolean {
  const ours = namesOf(operatorKeys(keys));
  const [first = ours[0], ...others] = theirs;
  return first !== ours[0] || others.some((name) => !ours.includes(name));
}

/** Revokes the keys that have left our key file. Call it once a majority has answered, and no member has them. */
export function revokeDropped(keys: KeyState): KeyState {
  const counts = keys.dropped.map((name) => [name, (keys.revocations.get(name) ?? 0) + 1] as const);
  return settle(keys, takeRevocations(keys, new Map(counts)));
}

/** Begins the retirement that is due, or hurries the rotation by file that does the same. */
export function retire(keys: KeyState, moment: Moment): KeyState {
  const key = retirementKey(keys);
  if (key === undefined) return keys;
  if (isUnderWay(keys.state) && keys.state.isByFile) return hurry(keys, moment);
  return begin(keys, { key, source: 'retirement', isRevoking: false });
}

/** Revokes every admitting key that is not in the keyring. */
export function revokeOutsideRing(keys: KeyState): KeyState {
  return move(keys, 'revoke', without(admittingKeys(keys), keys.ring));
}

/** Ends a rotation that is under way, and leaves the keys as they are. */
export function abandon(keys: KeyState): KeyState {
  if (!isUnderWay(keys.state)) return keys;
  const step = keys.state.step === 'added' ? 'stopped' : 'removed';
  return enter(keys, { step, isRevoking: false });
}

/** Changes the state of the rotation. It resets `members`, which is the most members seen since the last step. */
export function enter(keys: KeyState, change: Partial<RotationState>): KeyState {
  return { ...keys, state: { ...keys.state, ...change }, members: 0 };
}

/** Records in the history of keys (the lineage) that a rotation has put the primary key into use. */
function extendLineage(keys: KeyState): KeyState {
  const name = lineageName(primaryKey(keys).fingerprint);
  if (keys.lineage.at(-1) === name) return keys;
  return { ...keys, lineage: newest([...keys.lineage, name], MAX_LINEAGE) };
}

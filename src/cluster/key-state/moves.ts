import type { RingKey } from '../../codec/index.ts';
import type { Revocations } from './key-message.ts';
import { isUnderWay, newest } from './key-message.ts';
import type { KeyCause, KeyRole } from './key-table.ts';
import { nextRole } from './key-table.ts';
import type { HeldKey, KeyState, Moment } from './state.ts';
import {
  admittingKeys,
  targetKey,
  credibleCount,
  idOf,
  includesKey,
  isRevoked,
  isSameKey,
  isSameList,
  isSendable,
  isUnannounced,
  keysWith,
  MAX_COUNT,
  namesOf,
  operatorKeys,
  roleOf,
  usableKeys,
  without,
} from './state.ts';

/*
 * The elementary changes of a member's keys, from which the event handlers are built. `key-table.ts` defines the terms.
 * Only this file writes `held`, `revocations` and `ring`.
 */

/** Applies one row of `key-table.ts` to each of some keys. */
export function move(keys: KeyState, cause: KeyCause, moved: readonly RingKey[]): KeyState {
  const role = nextRole('absent', cause, false);
  if (role !== 'own' && role !== 'added') return moveEach(keys, cause, moved);
  // This is a shortcut for long lists, because `moveEach()` copies `held` for every key. Once the operator has a key,
  // each further unknown key is simply appended. So the unknown keys at the end of the list are appended in one copy.
  const fresh = without(moved, [...keys.held.map(({ key }) => key), ...keys.sendable]);
  const unseen = new Set(fresh.map(idOf));
  const isNew = moved.map((key) => unseen.delete(idOf(key)) && !isRevoked(keys, key.fingerprint));
  const firstNew = isNew.lastIndexOf(false) + 1;
  const begun = moveEach(keys, cause, moved.slice(0, firstNew + 1));
  const rest = moved.slice(firstNew + 1).map((key) => ({ key, role }));
  return rest.length === 0 ? begun : { ...begun, held: [...begun.held, ...rest] };
}

function moveEach(keys: KeyState, cause: KeyCause, moved: readonly RingKey[]): KeyState {
  return moved.reduce((before, key) => {
    const role = roleOf(before, key);
    const next = nextRole(role, cause, isSendable(before, key));
    if (next === role) return before;
    const count = before.revocations.get(key.fingerprint) ?? 0;
    if (next === 'revoked') return withCount(before, key.fingerprint, count + 1);
    const lifted = Math.min(count + 1, MAX_COUNT - 1);
    const freed = role === 'revoked' ? withCount(before, key.fingerprint, lifted) : before;
    return setHeldAndConfirm(freed, placed(freed.held, key, role, next));
  }, keys);
}

/**
 * Merges the revocation counts of a peer or a key file, keeping the higher count of each key. They name keys only by
 * fingerprint, so `move()` cannot be used. An odd count has the effect of the row `revoke`, and an even one that of
 * `unrevoke`.
 */
export function takeRevocations(keys: KeyState, theirs: Revocations): KeyState {
  return [...theirs].reduce((before, [fingerprint, count]) => {
    const isNews = credibleCount(count) > (before.revocations.get(fingerprint) ?? 0);
    return isNews ? withCount(before, fingerprint, count) : before;
  }, keys);
}

/**
 * Applies the row `markAdded` to the own keys with these fingerprints. It does nothing if no own key would be left,
 * because one of the operator's keys must have been there before the others were added.
 */
export function markAdded(keys: KeyState, fingerprints: readonly string[]): KeyState {
  const own = keysWith(keys, 'own');
  const marked = own.filter(({ fingerprint }) => fingerprints.includes(fingerprint));
  return marked.length === own.length ? keys : move(keys, 'markAdded', marked);
}

/** Makes one of the operator's keys the first of them. */
export function putFirst(keys: KeyState, key: RingKey): KeyState {
  const first = keys.held.filter((each) => isSameKey(each.key, key));
  return { ...keys, held: [...first, ...keys.held.filter((each) => !first.includes(each))] };
}

/** Appends a key to the keyring, unless it is there already. */
export function addToRing(keys: KeyState, key: RingKey): KeyState {
  return includesKey(keys.ring, key) ? keys : { ...keys, ring: [...keys.ring, key] };
}

/**
 * Appends a rotated key to the keyring, in place of one that was appended in this way before, so that the keyring cannot
 * grow. The first two keys, the secret keys and the key of our own rotation stay.
 */
export function addFetchedToRing(keys: KeyState, fetched: RingKey): KeyState {
  const ring = keys.ring.filter(
    (key, at) => at < 2 || !isSendable(keys, key) || key.fingerprint === keys.state.newKey,
  );
  return addToRing({ ...keys, ring }, fetched);
}

/**
 * Replaces the keyring. The first wanted key becomes the primary one. The keys that stay keep their order, so the
 * second key is always the one that encrypted before.
 */
export function setRing(keys: KeyState, wanted: readonly RingKey[], { now }: Moment): KeyState {
  const kept = without(keys.ring, without(keys.ring, wanted));
  const ring = distinct([...wanted.slice(0, 1), ...kept, ...wanted]);
  const isSwitch = ring[0] !== undefined && !isSameKey(ring[0], keys.ring[0]);
  return isSwitch ? { ...keys, ring, usedSince: now, isByHand: false } : { ...keys, ring };
}

/** Makes keys sendable. Call it only for a key that a rotation made or was given, or that a peer has sent. */
export function allowSending(keys: KeyState, some: readonly RingKey[]): KeyState {
  const sendable = distinct([...keys.sendable, ...some]);
  return sendable.length === keys.sendable.length ? keys : { ...keys, sendable };
}

/** Notes that the keys with these fingerprints could have fetched our sendable keys, if we have any. */
export function expose(keys: KeyState, fingerprints: readonly string[]): KeyState {
  if (keys.sendable.length === 0) return keys;
  const exposedTo = [...new Set([...keys.exposedTo, ...fingerprints])].slice(0, MAX_EXPOSED);
  return { ...keys, exposedTo };
}

/**
 * Notes that some of our secret keys can fetch the sendable ones.
 *
 * It notes nothing if the operator has given us a key of `rotateKey()` in place of the key that the others started with.
 * Their survey could not reach us under that key. So they would take our secret keys for removed ones, and their
 * retirement would revoke the very key that the operator has chosen. The first key that was noted still brings the
 * retirement once the operator removes the chosen one.
 */
export function exposeTo(keys: KeyState, secret: readonly RingKey[]): KeyState {
  const own = operatorKeys(keys);
  const hasReplacedFirstKey =
    keys.exposedTo.length > 0 &&
    own.some((key) => isSendable(keys, key)) &&
    !namesOf(own).some((name) => keys.exposedTo.includes(name));
  return hasReplacedFirstKey ? keys : expose(keys, namesOf(secret));
}

/** Notes that all our secret keys can fetch the key of a rotation that we begin. Each step tells the members so. */
export function announceAll(keys: KeyState): KeyState {
  const secret = without(operatorKeys(keys), keys.sendable);
  const isNews = (key: RingKey): boolean =>
    !keys.exposedTo.includes(key.fingerprint) || includesKey(keys.announcedHere, key);
  const announcedHere = operatorKeys(keys).length > 1 ? secret.filter(isNews) : [];
  return exposeTo({ ...keys, announcedHere }, secret);
}

/**
 * Notes that the sendable keys with these fingerprints were made outside a change of key (narrow). A key stays narrow
 * for as long as we have it.
 */
export function markNarrow(keys: KeyState, fingerprints: readonly string[] = []): KeyState {
  const marked = [...keys.narrow, ...fingerprints];
  return { ...keys, narrow: namesOf(keys.sendable).filter((name) => marked.includes(name)) };
}

/**
 * Restores the invariants that hold after any change. Every change to the keys of a running member ends with this call.
 */
export function settle(before: KeyState, changed: KeyState): KeyState {
  const tidied = tidy(before, changed);
  const listed = namesOf(operatorKeys(tidied));
  return {
    ...tidied,
    aborted: abortedKeys(before, tidied),
    isUrgent: tidied.isUrgent && isUnderWay(tidied.state),
    isByHand: tidied.isByHand && usableKeys(tidied).length > 1,
    dropped: tidied.dropped.filter((name) => !listed.includes(name) && !isRevoked(tidied, name)),
  };
}

/** The holders of the old key could read an aborted one, so it is forgotten as soon as the keys that admit change. */
function abortedKeys(before: KeyState, keys: KeyState): readonly RingKey[] {
  const { newKey, step } = keys.state;
  if (step !== 'stopped' || !isSameList(admittingKeys(before), admittingKeys(keys))) return [];
  return [...before.aborted, ...before.sendable]
    .filter((key) => key.fingerprint === newKey)
    .slice(0, 1);
}

/**
 * If the operator's keys are all gone, the newest learnt key takes their place. Processes join with that key, so it is
 * the old key of the next change. Otherwise the key that step 1 adds would become the operator's first key, which must
 * not happen before step 2.
 */
function keepOperatorKey(keys: KeyState): KeyState {
  if (operatorKeys(keys).length > 0) return keys;
  return move(keys, 'confirm', keysWith(keys, 'learnt').slice(-1));
}

/**
 * Takes revoked keys out of the keyring, and forgets the sendable keys that are no longer in use. If there are new
 * sendable keys, it records that the operator's secret keys could fetch them, except for the unannounced ones.
 */
export function tidy(before: KeyState, changed: KeyState): KeyState {
  const target = targetKey(changed);
  // The primary key stays even if it is revoked, because a member must encrypt with something.
  const ring = changed.ring.filter(
    (key, at) => at === 0 || isSameKey(key, target) || !isRevoked(changed, key.fingerprint),
  );
  const usable = usableKeys({ ...changed, ring });
  const sendable = changed.sendable.filter((key) => includesKey(usable, key));
  const exposedTo = sendable.length === 0 ? [] : changed.exposedTo;
  const keys = keepOperatorKey(markNarrow({ ...changed, ring, sendable, exposedTo }));
  if (without(changed.sendable, before.sendable).length === 0) return keys;
  const fetching = without(operatorKeys(keys), sendable).filter((key) => !isUnannounced(keys, key));
  return exposeTo(keys, fetching);
}

/**
 * Returns `held` with a key in its new role. An operator's key keeps its place when it changes between own and added.
 * Any other key goes to the end.
 */
function placed(
  held: readonly HeldKey[],
  key: RingKey,
  before: KeyRole,
  role: Exclude<KeyRole, 'revoked'>,
): readonly HeldKey[] {
  const others = held.filter((each) => !isSameKey(each.key, key));
  if (role === 'absent') return others;
  if (before === 'own' || before === 'added')
    return held.map((each) => (isSameKey(each.key, key) ? { key, role } : each));
  const all = [...others, { key, role }];
  const learnt = all.filter((each) => each.role === 'learnt');
  const kept = newest(learnt, MAX_LEARNT_KEYS);
  return all.filter((each) => each.role !== 'learnt' || kept.includes(each));
}

/** Sets the held keys. If the operator has lost a key or has only one, it applies the row `confirm` to the first. */
function setHeldAndConfirm(before: KeyState, held: readonly HeldKey[]): KeyState {
  const keys = { ...before, held };
  const fromOperator = operatorKeys(keys);
  const isFinal = fromOperator.length < operatorKeys(before).length || fromOperator.length === 1;
  return isFinal ? move(keys, 'confirm', fromOperator.slice(0, 1)) : keys;
}

/** Sets how often a key was revoked or installed again. An odd count revokes it. */
function withCount(keys: KeyState, fingerprint: string, count: number): KeyState {
  // A message holds only the first and the newest revocations, so a changed one moves to the end.
  const counts = new Map(keys.revocations);
  const [first] = counts.keys();
  if (fingerprint !== first) counts.delete(fingerprint);
  counts.set(fingerprint, count);
  const counted = { ...keys, revocations: new Map(newest([...counts], MAX_REVOCATIONS)) };
  const held = keys.held.filter(({ key }) => !isRevoked(counted, key.fingerprint));
  return setHeldAndConfirm(counted, held);
}

function distinct(keys: readonly RingKey[]): RingKey[] {
  const unseen = new Set(keys.map(idOf));
  return keys.filter((key) => unseen.delete(idOf(key)));
}

/** The most revocations that a member remembers. */
const MAX_REVOCATIONS = 64;
const MAX_EXPOSED = 32;
/** The most learnt keys. The limit keeps peers from displacing an operator's key or filling the memory. */
const MAX_LEARNT_KEYS = 16;

import type { RingKey } from '../../codec/index.ts';
import { equalBytes } from '../../codec/index.ts';
import type { Inventory, KeyView, NamedKey } from './key-message.ts';
import { compareRotations, isRetiring, isUnderWay } from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import {
  targetKey,
  decryptingKeys,
  findKey,
  includesKey,
  isNarrow,
  isRevoked,
  isSameKey,
  isSendable,
  isUnannounced,
  keysWith,
  namesOf,
  operatorKeys,
  primaryKey,
  usableKeys,
  without,
} from './state.ts';
import {
  allowSending,
  expose,
  markAdded,
  markNarrow,
  move,
  setRing,
  settle,
  takeRevocations,
} from './moves.ts';

/*
 * Applies the contents of a peer's key message, once `on-message.ts` has decided that the message may change our keys.
 * `merge()` takes what the peer knows about keys. `adopt()` also takes the peer's step of the rotation, and the keyring
 * that belongs to that step. `key-table.ts` defines the terms: secret, sendable, exposed and narrow keys, the
 * operator's keys, and what it means that a key admits.
 */

/** A peer's keys, as one of its messages shows them. */
export interface PeerView {
  readonly message: KeyView;
  /**
   * The key that encrypted (sealed) the message. Secret keys are never sent, so a peer can prove that it has one only
   * by sealing a message with it.
   */
  readonly seal: RingKey;
}

/** A keyring, primary key first, and the keys that the message has shown to be sendable. */
interface NextRing {
  readonly ring: readonly RingKey[];
  readonly sent: readonly RingKey[];
}

/**
 * Takes what a peer knows about keys (see `learn()`). If the peer is at our step of the rotation, it also takes the
 * peer's member count and key age where those are higher.
 */
export function merge(before: KeyState, peer: PeerView, moment: Moment): KeyState {
  const keys = learn(before, peer);
  if (compareRotations(peer.message.state, keys.state) !== 0) return settle(before, keys);
  const members = Math.max(keys.members, peer.message.members);
  return settle(before, takeAge({ ...keys, members }, peer.message, moment));
}

/**
 * Moves to a peer's step of the rotation. Returns null if we lack the key for that step, if the peer's primary key is
 * revoked, or if the step would undo the operator's choice of primary key.
 */
export function adopt(before: KeyState, peer: PeerView, moment: Moment): KeyState | null {
  const { message, seal } = peer;
  const { lineage, members, state } = message;
  // A rotation to a key with which new members may join (`isGiven`) lifts a revocation of that key.
  const isInstalling = isUnderWay(state) && state.isGiven;
  const usesInstalledKey = isInstalling && message.primary.fingerprint === state.newKey;
  if (!usesInstalledKey && isRevoked(before, message.primary.fingerprint, message.revocations))
    return null;
  const isByFile = state.isByFile && isUnderWay(state);
  const next = isByFile ? ringInRotationByFile(before, peer) : ringOf(before, peer, moment);
  if (next === null) return null;
  const { ring } = next;
  const primary = ring[0] as RingKey;
  let keys = allowSending(before, next.sent);
  if (goesAgainstOperator(keys, message, primary, moment)) return null;

  keys = finishOurRotation(keys, peer, ring);
  keys = setRing(keys, ring, moment);
  // `exposedTo` describes the sendable keys that we had before this message. It no longer holds if all of those keys are
  // gone and a secret key sealed the message, because their holders then cannot read the keys that it brings.
  const staysUsable = (key: RingKey): boolean =>
    includesKey(usableKeys(keys), key) && !isRevoked(keys, key.fingerprint, message.revocations);
  if (!isSendable(keys, seal) && !before.sendable.some(staysUsable))
    keys = { ...keys, exposedTo: [] };
  keys = learn(keys, peer);
  const newKey = ring.filter(({ fingerprint }) => fingerprint === state.newKey);
  if (isInstalling) keys = move(keys, 'unrevoke', newKey);
  if (state.isGiven && includesKey(newKey, primary)) keys = move(keys, 'makeAdmitting', [primary]);
  // A retirement to the key that our file has put first must not cancel the revocation that the edit has ordered.
  const ours = before.state;
  const goesOn = isByFile && ours.isByFile && isUnderWay(ours) && ours.newKey === state.newKey;
  const isRevoking = state.isRevoking || (goesOn && ours.isRevoking);
  return settle(
    before,
    takeAge({ ...keys, state: { ...state, isRevoking }, lineage, members }, message, moment),
  );
}

/**
 * Catches up on the last step of our own rotation, if the peer's message shows that the other members have finished
 * that rotation without us.
 */
function finishOurRotation(
  before: KeyState,
  { message, seal }: PeerView,
  ring: readonly RingKey[],
): KeyState {
  const [ours, theirs] = [before.state, message.state];
  const hasRotatedAgain = theirs.newKey !== ours.newKey;
  const hasEnded = hasRotatedAgain ? ours.step === 'used' : theirs.step === 'removed';
  let keys = before;
  if (ours.isRevoking && isUnderWay(ours) && hasEnded) {
    // The peer may never have had our old keys, so we cannot count on it to tell us that they are revoked.
    const inUse = [
      ours.newKey,
      ring[0]?.fingerprint,
      message.primary.fingerprint,
      message.other?.fingerprint,
    ];
    const revoked = usableKeys(keys).filter(({ fingerprint }) => !inUse.includes(fingerprint));
    keys = move(keys, 'revoke', revoked);
  }
  // New members must still be able to join with the key from our file, although the cluster rotated past it before we
  // could encrypt with it.
  const isSkipped = ours.isByFile && hasRotatedAgain && isSameKey(seal, targetKey(keys));
  return isSkipped ? move(keys, 'configure', [seal]) : keys;
}

/**
 * Returns our keyring for a peer's rotation by file, which an edit of a key file or a retirement has begun. Its new key
 * is never sent, so we follow only if that key sealed the message. It is enough that we decrypt with that key, as after
 * the operator's step 1: our own key file need not put it first.
 */
function ringInRotationByFile(keys: KeyState, { message, seal }: PeerView): NextRing | null {
  const { other, primary, state } = message;
  if (seal.fingerprint !== state.newKey) return null;
  // A member that starts now also needs the rotated key that the others are leaving.
  const leaving = sentKey(keys, state.step === 'used' ? other : primary);
  const hasRotated = isSendable(keys, primaryKey(keys));
  const old = hasRotated ? [...keys.ring, ...leaving] : [...leaving, ...keys.ring];
  const ring = state.step === 'used' ? [seal, ...old] : [...old, seal];
  return { ring, sent: unknownOf(keys, leaving) };
}

/**
 * Returns our keyring at the peer's step, or null if we lack a key for it. If the message gives only the fingerprint of
 * the peer's primary key, we switch to that key only if it sealed the message or is a narrow key that we have.
 */
function ringOf(keys: KeyState, { message, seal }: PeerView, moment: Moment): NextRing | null {
  const { other, primary: named, state } = message;
  const namedSeal = named.bytes === null && named.fingerprint === seal.fingerprint;
  const [theirs] = namedSeal ? [findKey(keys, seal.fingerprint)] : sentKey(keys, named);
  const keepsOurs = keepsPrimary(keys, message, moment);
  const primary = keepsOurs ? primaryKey(keys) : theirs;
  if (primary === undefined || (!keepsOurs && namedSeal && !isSameKey(primary, seal))) return null;
  const second = sentKey(keys, other);

  // We join a rotation that is under way only if the peer has sent the new key itself. We may then pass that key on.
  const [newKey, shown] = state.step === 'added' ? [second[0], other] : [primary, named];
  const isSent = newKey?.fingerprint === state.newKey && shown?.bytes !== null && !state.isByFile;
  if (!isSent && isUnderWay(state)) return null;
  const sent = [...unknownOf(keys, [primary, ...second]), ...(isSent ? [newKey] : [])];
  return { ring: ringAround(keys, message, primary, second), sent };
}

/**
 * Returns the whole keyring at the peer's step: `primary`, and the keys that must still decrypt.
 *
 * @param second - the other key of the peer's rotation, if it was sent
 */
function ringAround(
  keys: KeyState,
  { other, state }: KeyView,
  primary: RingKey,
  second: readonly RingKey[],
): readonly RingKey[] {
  const { ring, state: ours } = keys;
  if (!isUnderWay(ours) && !isUnderWay(state) && isSameKey(primary, ring[0])) return ring;
  if (state.step === 'removed') return [primary];
  // Members may have begun this rotation with different primary keys, so all of ours decrypt until it ends.
  if (isUnderWay(ours) && state.step === 'used' && state.newKey === ours.newKey)
    return [primary, ...ring];
  // Secret keys stay until a rotation ends, unless we have missed the rotation that took them out.
  const secret = includesKey(ring, primary) ? without(ring, keys.sendable) : [];
  const namedOld = ring.slice(0, 1).filter(({ fingerprint }) => fingerprint === other?.fingerprint);
  return [primary, ...(second.length > 0 ? second : namedOld), ...secret];
}

/**
 * Whether we keep our primary key although the peer has another. Two members may encrypt with different keys of their
 * operator, as long as each can read the other.
 */
function keepsPrimary(
  keys: KeyState,
  { inventory, primary, revocations, state }: KeyView,
  { memberCount }: Moment,
): boolean {
  const theirs = decryptingKeys(keys).find((key) => key.fingerprint === primary.fingerprint);
  const ours = primaryKey(keys);
  if (
    theirs === undefined ||
    isSendable(keys, theirs) ||
    isRevoked(keys, ours.fingerprint, revocations)
  )
    return false;
  const isNewKeyUnused = state.step === 'added' || state.step === 'stopped';
  // The peer has left the rotated key through `keyring.use()`, and the operator has yet to make that call here.
  if (isSendable(keys, ours))
    return isNewKeyUnused && includesKey(operatorKeys(keys).slice(1), theirs);
  const hasOurKey = inventory.operatorKeys.includes(ours.fingerprint);
  // After an aborted rotation, no further step will bring us to a common key. So a process that is joining gives up its
  // primary key if the peer says that it lacks that key.
  if (state.step === 'stopped' && memberCount <= 1) return hasOurKey;
  return isNewKeyUnused || hasOurKey;
}

/**
 * Whether following the peer would make us encrypt with one of the operator's keys other than the first. That may be
 * the old key, and the peer may be a process that the operator is shutting out, so we do not follow. The exception is a
 * member that knows no other members, which has no other way to join.
 */
function goesAgainstOperator(
  keys: KeyState,
  { revocations, state }: KeyView,
  primary: RingKey,
  { memberCount }: Moment,
): boolean {
  const ours = primaryKey(keys);
  const next = isRetiring(state) ? findKey(keys, state.newKey) : primary;
  if (next === undefined || isSameKey(next, ours) || isSendable(keys, next)) return false;
  if (state.isRevoking || isRevoked(keys, ours.fingerprint, revocations)) return false;
  return includesKey(operatorKeys(keys).slice(1), next) && memberCount > 1;
}

/**
 * Takes what a peer knows: which keys are revoked, which let a process join, which were added at run time, and which
 * could have fetched the rotated ones.
 */
function learn(before: KeyState, { message }: PeerView): KeyState {
  const { admitting, inventory, other, primary, revocations } = message;
  let keys = takeRevocations(before, revocations);
  // The keys stand in the order of their age. Those before our own have left our configuration, or were never in it.
  const ours = admitting.findIndex((key) => isSameKey(key, operatorKeys(keys)[0]));
  for (const named of admitting.slice(Math.max(0, ours))) {
    const sent = sentKey(keys, named);
    keys = move(allowSending(keys, unknownOf(keys, sent)), 'makeAdmitting', sent);
  }
  // A member that started in the middle of a change cannot tell by itself which of its keys is the new one.
  const hasOurKeys =
    inventory.operatorKeys.toSorted().join() === namesOf(operatorKeys(keys)).sort().join();
  if (hasOurKeys && keysWith(keys, 'added').length === 0) keys = markAdded(keys, inventory.added);
  const inMessage = usableKeys(keys).filter((key) =>
    [primary, other, ...admitting].some((each) => each?.bytes && equalBytes(each.bytes, key.bytes)),
  );
  keys = allowSending(keys, inMessage);
  return inMessage.length > 0 ? announceStep2(takeExposure(keys, inventory), inventory) : keys;
}

/**
 * Announces our first key if a peer has it as a later one. The operator is then taking step 2, and the processes of step 3
 * will fetch the rotated keys under that key.
 */
function announceStep2(before: KeyState, { operatorKeys: theirs }: Inventory): KeyState {
  const [first] = operatorKeys(before);
  if (first === undefined || theirs.indexOf(first.fingerprint) < 1) return before;
  const keys = { ...before, announcedHere: without(before.announcedHere, [first]) };
  return isUnannounced(keys, first) ? expose(keys, [first.fingerprint]) : keys;
}

/**
 * Takes two facts about the keys in a peer's message: which secret keys could have fetched them, and which of them were
 * made outside a change of key (narrow). A narrow key that we get now has reached us with that exposure, so we pass it on
 * under those keys, even if we have announced them too.
 */
export function takeExposure(before: KeyState, { exposedTo, narrow }: Inventory): KeyState {
  const keys = markNarrow(expose(before, exposedTo), narrow);
  if (keys.narrow.every((name) => before.narrow.includes(name))) return keys;
  const announcedHere = keys.announcedHere.filter((key) => !exposedTo.includes(key.fingerprint));
  return { ...keys, announcedHere };
}

/**
 * If the peer has our primary key and has used it for longer, takes the peer's age for it. The age counts from the
 * key's first use anywhere in the cluster.
 */
function takeAge(keys: KeyState, { ageMs, primary }: KeyView, { now }: Moment): KeyState {
  if (primary.fingerprint !== primaryKey(keys).fingerprint) return keys;
  return { ...keys, usedSince: Math.min(keys.usedSince, now - ageMs) };
}

/**
 * The key that a message holds, as a list of one. It is empty if we have another key with the same fingerprint. A peer
 * may withhold a narrow key (`key-table.ts`) and send only its fingerprint, which is enough if we have that key.
 */
export function sentKey(keys: KeyState, named: NamedKey | null): readonly RingKey[] {
  if (named === null) return [];
  if (named.bytes === null)
    return keys.ring.filter((key) => key.fingerprint === named.fingerprint && isNarrow(keys, key));
  const key = { bytes: named.bytes, fingerprint: named.fingerprint };
  const held = findKey(keys, key.fingerprint) ?? key;
  return isSameKey(held, key) ? [held] : [];
}

/** The keys that we did not have. They came in a message, so they are sendable. */
export function unknownOf(keys: KeyState, some: readonly RingKey[]): RingKey[] {
  return some.filter(({ fingerprint }) => findKey(keys, fingerprint) === undefined);
}

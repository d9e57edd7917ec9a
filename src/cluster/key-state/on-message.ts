import type { PeerView } from './adoption.ts';
import { adopt, merge, sentKey, takeExposure, unknownOf } from './adoption.ts';
import type { KeyMessage } from './key-message.ts';
import {
  compareRotations,
  compareSides,
  FIRST_REQUEST_TOKEN,
  isUnderWay,
  lineageName,
} from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import {
  targetKey,
  decryptingKeys,
  includesKey,
  isRevoked,
  isSameKey,
  isSendable,
  isWithheld,
  namesOf,
  operatorKeys,
  primaryKey,
} from './state.ts';
import { addFetchedToRing, addToRing, allowSending, setRing, settle } from './moves.ts';
import { hurry, outbid } from './on-rotation.ts';
import { answersUnder } from './outgoing.ts';

/*
 * What a key message may do depends on the key that encrypted it, which is called its seal. `key-table.ts` defines
 * the other terms.
 *
 *   the seal        a request or step gets an answer   the message changes our keys
 *   decrypts        yes                                yes: a newer rotation, revocations and learnt keys
 *   only admits     yes                                only as the answer to our own request
 *   is anything else: the message cannot be opened
 *
 * While an operator is moving this member to a new key (the target key), only the keys in the keyring get an answer,
 * and only the target key changes our keys.
 */

/** A key message that has been decrypted, with the key that decrypted it. */
export interface Heard extends PeerView {
  readonly message: KeyMessage;
  /** Whether we are the command-line tool, whose keys never prevail over a member's. */
  readonly isCommand: boolean;
}

/** What the member must do about a message, apart from changing its keys. */
export interface Reaction {
  /** Send an answer, encrypted with the same key as the message. */
  readonly answers?: boolean;
  /** Ask the sender for its key, because the keys of its side of a partition prevail over ours. */
  readonly asks?: boolean;
  /**
   * The sender lacks our primary key, and we may not send it under the key that the sender used. Rotate to a key that
   * we may send, unless the sender asks under another key too.
   */
  readonly withholds?: boolean;
  /** We have taken the sender's state, so we stop coordinating a rotation that we had taken over. */
  readonly hasAdopted?: boolean;
  /** The sender confirms that it has reached our step of the rotation. */
  readonly isConfirmed?: boolean;
  /** The sender coordinates our step of the rotation, so we need not take it over. */
  readonly hasCoordinator?: boolean;
  /** We now share a key with the member that we asked, which ends the request. */
  readonly isShared?: boolean;
}

type Result = Reaction & { readonly keys: KeyState };

/**
 * Goes back to the operator's first key if a peer's message shows that the peer encrypts with it. It runs before every
 * key message. A member that joins during a retirement can end up encrypting with the operator's second key, which the
 * peer may no longer be able to read.
 */
export function returnToFirstKey(
  keys: KeyState,
  { message, seal }: Heard,
  moment: Moment,
): KeyState {
  const [first, ...later] = operatorKeys(keys);
  const ours = primaryKey(keys);
  const isOnLaterKey = includesKey(later, ours) && !isSendable(keys, ours);
  const isPeerOnFirst = isSameKey(seal, first) && message.primary.fingerprint === seal.fingerprint;
  if (!isOnLaterKey || !isPeerOnFirst || targetKey(keys) !== undefined) return keys;
  return settle(keys, setRing(keys, [seal, ...keys.ring], moment));
}

/** Handles every message but the answer to one of our requests. */
export function onMessage(before: KeyState, heard: Heard, moment: Moment): Result {
  const { message, seal } = heard;
  const { kind } = message;
  const isCurrent = isCurrentSeal(before, heard);
  if (!answersUnder(before, seal)) return { keys: before };
  if (kind === 'ask') return onRequest(before, heard, moment);

  let result: Result = { keys: before };
  if (isCurrent && heeds(before, heard)) result = follow(before, heard, moment);
  else if (isSameKey(seal, targetKey(before))) result = { keys: outbid(before, message.state) };
  const isAtOurStep = compareRotations(message.state, result.keys.state) === 0;
  return {
    ...result,
    answers: kind === 'step',
    isConfirmed: isAtOurStep && kind === 'answer',
    hasCoordinator: isAtOurStep && kind === 'step' && heeds(result.keys, heard),
  };
}

/** Handles the answer to our request for the current key. */
export function onAnswer(before: KeyState, heard: Heard, moment: Moment): Result {
  const { message, seal } = heard;
  if (!heeds(before, heard)) return decryptForPeer(before, heard);
  const adopted = takesAnswer(before, heard, moment) ? adopt(before, heard, moment) : null;
  const hasAdopted = adopted !== null;
  let keys = adopted ?? before;
  // The operator has told the peer to encrypt with another of our keys, so we must decrypt with that one too.
  const usesOperatorKey =
    message.primary.fingerprint === seal.fingerprint && includesKey(operatorKeys(keys), seal);
  if (usesOperatorKey && compareRotations(message.state, keys.state) === 0)
    keys = settle(keys, addToRing(keys, seal));
  const ours = primaryKey(keys).fingerprint;
  const isShared = message.primary.fingerprint === ours || message.other?.fingerprint === ours;
  return { keys: isShared ? merge(keys, heard, moment) : keys, hasAdopted, isShared };
}

/**
 * Handles an answer whose keys we do not adopt. After `keyring.use()`, we may have missed a rotation among the members
 * on which the operator has yet to make that call. A thief of the old key may have chosen their rotated key, so we
 * decrypt with it but never encrypt with it. We treat the old key in the same way, and `keyring.remove()` of the old
 * key drops both.
 */
function decryptForPeer(before: KeyState, { message, seal }: Heard): Result {
  const { inventory, primary } = message;
  const ours = namesOf(operatorKeys(before));
  const isUnderTarget = before.isByHand && isSameKey(seal, targetKey(before));
  const hasOnlyOurKeys = inventory.operatorKeys.every((name) => ours.includes(name));
  const [rotated] = unknownOf(before, sentKey(before, primary));
  if (!isUnderTarget || !hasOnlyOurKeys || rotated === undefined) return { keys: before };
  if (isRevoked(before, rotated.fingerprint)) return { keys: before };
  const keys = allowSending(addFetchedToRing(before, rotated), [rotated]);
  return { keys: settle(before, takeExposure(keys, inventory)), isShared: true };
}

/**
 * Handles a request for the current key. A request holds no key, so we learn none from it. But it can show that we must
 * ask the sender in turn, because we lack the sender's key, or because our key is revoked and the sender will never
 * take it. A process that is joining has no other way to tell us that.
 */
function onRequest(keys: KeyState, heard: Heard, moment: Moment): Result {
  const { message } = heard;
  const isApart = !namesOf(keys.ring).includes(message.primary.fingerprint);
  // A rotation that is under way ends first, because it replaces our key or lifts the revocation.
  const isCutOff = isApart || (!isUnderWay(keys.state) && isOnlyOursRevoked(keys, message));
  return {
    keys: showsLastStep(keys, heard) ? hurry(keys, moment) : keys,
    asks: isCutOff && heeds(keys, heard) && yieldsTo(keys, message, moment),
    answers: true,
    withholds: isApart && isWithheld(keys, primaryKey(keys), heard.seal),
  };
}

/**
 * Whether our primary key is revoked, and the sender's is not. If both are revoked we must not ask, or the two members
 * would ask each other for ever.
 */
function isOnlyOursRevoked(keys: KeyState, { primary, revocations }: KeyMessage): boolean {
  return (
    isRevoked(keys, primaryKey(keys).fingerprint, revocations) &&
    !isRevoked(keys, primary.fingerprint, revocations)
  );
}

/** Handles a message from a member with which we share a current key. */
function follow(keys: KeyState, heard: Heard, moment: Moment): Result {
  const { inventory, kind, primary, state } = heard.message;
  const ours = primaryKey(keys).fingerprint;
  const readsUs = primary.fingerprint === ours || inventory.operatorKeys.includes(ours);
  // An unsolicited `tell` must not undo the operator's choice among the configured keys.
  const mayAdopt = compareRotations(state, keys.state) > 0 && (kind !== 'tell' || readsUs);
  const adopted = mayAdopt ? adopt(keys, heard, moment) : null;
  return { keys: adopted ?? merge(keys, heard, moment), hasAdopted: adopted !== null };
}

/** Whether the seal decrypts our traffic, or is the operator's first key and a rotation by file is going to it. */
function isCurrentSeal(keys: KeyState, { message: { state }, seal }: Heard): boolean {
  if (targetKey(keys) !== undefined) return includesKey(keys.ring, seal);
  const isReturn = state.isByFile && isUnderWay(state) && isSameKey(seal, operatorKeys(keys)[0]);
  return isReturn || includesKey(decryptingKeys(keys), seal);
}

/**
 * Whether a message may change our keys. Any message may, unless an operator is moving this member to a new key (the
 * target key).
 */
function heeds(keys: KeyState, { message, seal }: Heard): boolean {
  const target = targetKey(keys);
  if (target === undefined) return true;
  if (!isSameKey(target, seal)) return false;
  const { inventory, kind, lineage, primary, state, token } = message;
  const isRotating = isUnderWay(keys.state);
  // The sender has moved to the target key, or is in the same rotation as we are.
  if (primary.fingerprint === target.fingerprint) return true;
  if (isRotating && state.newKey === keys.state.newKey && isUnderWay(state)) return true;
  // The sender has finished our rotation by file, and rotated again since.
  if (isRotating && keys.state.isByFile) return lineage.includes(lineageName(target.fingerprint));
  // We ignore a `tell` from such a sender, and follow no rotation that would revoke our key.
  if (kind === 'tell' || state.isRevoking) return false;
  // We take part in any other rotation while it runs. Its steps and their answers have tokens below
  // `FIRST_REQUEST_TOKEN`.
  const isPartOfRotation = token < FIRST_REQUEST_TOKEN;
  // We catch up with a rotation that we missed only if the operator has made the same call on the sender.
  return isPartOfRotation || inventory.operatorKeys[0] === target.fingerprint;
}

/**
 * Whether the sender has finished the change of key, or has started without the old key, while the rotation that step 2
 * in our key file began still waits for some member. The sender cannot read us and cannot go back, so our rotation must
 * stop waiting.
 */
function showsLastStep(keys: KeyState, { message, seal }: Heard): boolean {
  if (!isSameKey(seal, targetKey(keys)) || !includesKey(operatorKeys(keys), seal)) return false;
  if (message.state.step === 'removed' && message.state.newKey === seal.fingerprint) return true;
  const old = primaryKey(keys);
  return !isSendable(keys, old) && !message.inventory.operatorKeys.includes(old.fingerprint);
}

/** Whether we give up our primary key for that of a side with which we share none. */
function yieldsTo(keys: KeyState, theirs: KeyMessage, { memberCount }: Moment): boolean {
  if (isRevoked(keys, primaryKey(keys).fingerprint, theirs.revocations)) return true;
  return compareSides(theirs, { ...keys, members: Math.max(keys.members, memberCount) }) > 0;
}

/** Whether we take the keys of the member that has answered our request. */
function takesAnswer(keys: KeyState, { isCommand, message }: Heard, moment: Moment): boolean {
  if (isCommand || yieldsTo(keys, message, moment)) return true;
  if (compareRotations(message.state, keys.state) !== 0) return false;
  // Both have seen the same rotations. We follow if only the peer has the rotated key, or if we have no other peer.
  const lacksRotated = message.primary.bytes !== null && !isSendable(keys, primaryKey(keys));
  return lacksRotated || moment.memberCount <= 1;
}

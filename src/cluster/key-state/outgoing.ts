import type { RingKey } from '../../codec/index.ts';
import type { KeyMessage, NamedKey } from './key-message.ts';
import {
  isRetiring,
  isUnderWay,
  MAX_SENT_KEYS,
  MAX_SENT_REVOCATIONS,
  newest,
} from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import {
  admittingKeys,
  targetKey,
  findKey,
  includesKey,
  isNarrow,
  isSendable,
  isWithheld,
  keysWith,
  namesOf,
  operatorKeys,
  primaryKey,
  usableKeys,
  without,
} from './state.ts';
import { retirementKey } from './on-rotation.ts';
import type { StoredKeys } from './stored-keys.ts';

/*
 * Derives from a member's keys what it sends or stores: its messages, the keys that encrypt them (their seals), its
 * status report and its key file. Nothing here changes a key. `key-table.ts` defines the terms.
 */

/** Returns a message. It names secret and withheld keys by fingerprint only. Call it only for a member that has a key. */
export function keyMessageOf(
  keys: KeyState,
  { kind, seal, token }: Pick<KeyMessage, 'kind' | 'token'> & { readonly seal: RingKey },
  { now }: Moment,
): KeyMessage {
  const { exposedTo, lineage, members, ring, state } = keys;
  // A request goes out under keys that may have been revoked meanwhile, so it holds no key at all.
  const isShown = (key: RingKey): boolean =>
    kind !== 'ask' &&
    isSendable(keys, key) &&
    !isWithheld(keys, key, seal) &&
    !(state.isByFile && key.fingerprint === state.newKey);
  const named = (key: RingKey): NamedKey =>
    isShown(key) ? key : { fingerprint: key.fingerprint, bytes: null };
  const other = state.step === 'added' ? findKey(keys, state.newKey) : ring[1];
  // While an operator moves us to a new key, we pass on no keys to join with, because a thief of the old key may have
  // planted one among them.
  const admitting = targetKey(keys) === undefined ? admittingKeys(keys).filter(isShown) : [];
  const added = namesOf(keysWith(keys, 'added'));
  const narrow = namesOf(keys.sendable.filter((key) => isNarrow(keys, key) && isShown(key)));
  return {
    kind,
    token,
    state,
    primary: named(primaryKey(keys)),
    other: other === undefined || !isUnderWay(state) || kind === 'ask' ? null : named(other),
    admitting: shortList(admitting, seal),
    inventory: { operatorKeys: namesOf(operatorKeys(keys)), added, exposedTo, narrow },
    revocations: new Map(newest([...keys.revocations], MAX_SENT_REVOCATIONS)),
    lineage,
    members,
    ageMs: now - keys.usedSince,
  };
}

/**
 * Returns as many of the admitting keys as fit into a message, and always includes the seal if it is one of them.
 * Otherwise a process that joins with that key would take it for a secret key. The members would then see a secret key
 * that they do not have, conclude that the operator has removed it, and begin a retirement.
 */
function shortList(admitting: readonly RingKey[], seal: RingKey): readonly RingKey[] {
  const kept = newest(admitting, MAX_SENT_KEYS);
  return includesKey(without(admitting, kept), seal) ? [seal, ...kept.slice(1)] : kept;
}

/** The keys with which we open key messages. The target key is first, so that it wins if fingerprints collide. */
export function openingKeys(keys: KeyState): readonly RingKey[] {
  const target = targetKey(keys);
  return target === undefined ? requestSeals(keys) : [target, ...usableKeys(keys)];
}

/** Whether a key admits: a request or step under it gets an answer (`on-message.ts`). */
export function answersUnder(keys: KeyState, seal: RingKey): boolean {
  return includesKey(targetKey(keys) === undefined ? usableKeys(keys) : keys.ring, seal);
}

/** The keys under which we ask a peer for the current key. */
export function requestSeals(keys: KeyState): readonly RingKey[] {
  const target = targetKey(keys);
  return target === undefined ? [...usableKeys(keys), ...keys.aborted] : [target];
}

/**
 * The key under which the coordinator sends a step. It is the target key if there is one. Otherwise it is the old key,
 * which the members that lag behind still have.
 *
 * @param triesNewKey - picks the new key instead, for members that are ahead
 */
export function stepSeal(keys: KeyState, triesNewKey: boolean): RingKey {
  const { ring, state } = keys;
  const old = state.step === 'used' ? ring[1] : ring[0];
  const next = ring.find(({ fingerprint }) => fingerprint === state.newKey);
  return targetKey(keys) ?? (triesNewKey ? next : old) ?? primaryKey(keys);
}

/**
 * Further keys under which to send a step: the keys to which the operator may have moved other members with
 * `keyring.use()`.
 */
export function otherStepSeals(keys: KeyState, used: RingKey): readonly RingKey[] {
  const fromOperator = operatorKeys(keys);
  return keys.state.isByFile || fromOperator.length < 2 ? [] : without(fromOperator, [used]);
}

/**
 * The keys under which we send a `tell`: the primary key, and also the operator's first key if some key to join with
 * may not be sent under the primary one.
 */
export function newsSeals(keys: KeyState): readonly RingKey[] {
  const primary = primaryKey(keys);
  const isPartial = admittingKeys(keys).some((key) => isWithheld(keys, key, primary));
  return isPartial ? [primary, ...operatorKeys(keys).slice(0, 1)] : [primary];
}

type KeyList = 'admits' | 'given' | 'added' | 'returned' | 'exposedTo';
type KeyReport = Record<KeyList, readonly string[]> & { readonly isRetiring: boolean };

/** What `networkdb keys` learns about a member, by fingerprint. `queries/lines.ts` describes the fields. */
export function reportOf(keys: KeyState): KeyReport {
  const { exposedTo, revocations, ring, sendable, state } = keys;
  // After step 2 in a key file, the operator has put the new key first, although the rotation to it may still be
  // waiting. So the report lists that key first.
  const target = isUnderWay(state) && state.isByFile && state.isRevoking ? [state.newKey] : [];
  return {
    admits: [...new Set(namesOf([...admittingKeys(keys), ...without(ring, sendable)]))],
    given: [...new Set([...target, ...namesOf(operatorKeys(keys))])],
    added: [...new Set([...target, ...namesOf(keysWith(keys, 'added'))])],
    returned: namesOf(operatorKeys(keys)).filter((name) => revocations.has(name)),
    exposedTo,
    isRetiring: isRetiring(state) || retirementKey(keys) !== undefined,
  };
}

/** Returns what the key file keeps. */
export function storedOf(keys: KeyState, { date, now }: Moment): StoredKeys {
  const { exposedTo, isByHand, isUrgent, lineage, revocations, ring, state } = keys;
  const usable = usableKeys(keys);
  const secret = namesOf(without(usable, keys.sendable));
  return {
    version: 2,
    state,
    ring,
    admitting: admittingKeys(keys),
    // The file lists by fingerprint which keys may be sent to peers. If such a key shares its fingerprint with one
    // that must never be sent, it is left out, so that neither is sent after a restart.
    sendable: namesOf(usable).filter((name) => !secret.includes(name)),
    revocations,
    lineage,
    usedAt: date === undefined ? null : Math.max(0, Math.round(date - (now - keys.usedSince))),
    isByHand,
    isUrgent,
    own: namesOf(operatorKeys(keys)),
    added: namesOf(keysWith(keys, 'added')),
    exposedTo,
    narrow: keys.narrow,
    configured: keys.lastList,
    former: keys.former,
  };
}

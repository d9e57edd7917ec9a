import type { RingKey } from '../../codec/index.ts';
import { equalBytes } from '../../codec/index.ts';
import type { Revocations, Side } from './key-message.ts';
import { isUnderWay, NO_ROTATION } from './key-message.ts';
import type { KeyRole } from './key-table.ts';

/*
 * The state that a member keeps about keys, and the functions that read it. `key-table.ts` defines the terms.
 */

/** A key that a member has, with its role in `key-table.ts`. */
export interface HeldKey {
  readonly key: RingKey;
  readonly role: Exclude<KeyRole, 'absent' | 'revoked'>;
}

/** The keys for which a revoked key in the operator's list stands, and that key's fingerprint. */
export type Heirs = Readonly<{ of: string; keys: readonly RingKey[] }>;

/** All that one member knows about keys. The value never changes: `nextKeys()` returns a new one. */
export interface KeyState extends Side {
  /** The keyring. Its first key, the primary one, encrypts. It is empty on a member without encryption. */
  readonly ring: readonly RingKey[];
  /** The keys with a role other than absent or revoked. The operator's keys stand in the operator's order. */
  readonly held: readonly HeldKey[];
  readonly revocations: Revocations;
  /** The keys that may be sent. They are compared by their bytes, so nobody who lacks a key can make it sendable. */
  readonly sendable: readonly RingKey[];
  /**
   * Fingerprints of the secret keys that could have fetched a sendable key. One list serves all sendable keys,
   * because each of them was sent under an earlier one.
   */
  readonly exposedTo: readonly string[];
  /**
   * Fingerprints of the sendable keys that were made while no change of key by the operator was under way.
   * `key-table.ts` calls them narrow.
   */
  readonly narrow: readonly string[];
  /**
   * The keys that we have announced by beginning a rotation with several keys. The members may never hear of that
   * rotation, so the narrow keys, which they have too, stay withheld under these.
   */
  readonly announcedHere: readonly RingKey[];

  /** The clock time at which the first member that we know of began to encrypt with our primary key. */
  readonly usedSince: number;
  /** Whether a rotation to a key that is never sent (`isByFile`) goes on without the members that lack its key. */
  readonly isUrgent: boolean;

  /** Whether a call has made a secret key the primary one, and the operator has yet to remove the other keys. */
  readonly isByHand: boolean;
  /**
   * Fingerprints of the operator's latest list: the key file, or else `encryption.keys`. Only a difference from it is an
   * order. The first key of a refused edit is appended.
   */
  readonly lastList: readonly string[];
  /** What a rollback of the list brings back (`on-start.ts`). Until then, the keys do nothing. */
  readonly former: Heirs | null;
  /** Fingerprints of the keys that have left our key file. They are revoked once no member has them (`revokeDropped()`). */
  readonly dropped: readonly string[];
  /**
   * The key of an aborted rotation, as a list of at most one. Members behind a partition may have finished that rotation,
   * so we still ask under its key. It does not admit.
   */
  readonly aborted: readonly RingKey[];
  /** Whether the member has started from a hand-written key file, which does not say which of its keys is new. */
  readonly hasHandWrittenStart: boolean;
}

/** The facts outside a member's keys on which a change may depend. */
export interface Moment {
  /** The clock time in milliseconds. */
  readonly now: number;
  /** Milliseconds since 1970; undefined if the clock has no date. */
  readonly date: number | undefined;
  /** The number of members that this one lists, including itself. */
  readonly memberCount: number;
}

/** For a result that does not depend on the moment. */
export const NO_MOMENT: Moment = Object.freeze({ now: 0, date: undefined, memberCount: 1 });

/** A member before it has read its configuration. */
export const NO_KEYS: KeyState = Object.freeze({
  ring: [],
  held: [],
  revocations: new Map(),
  sendable: [],
  exposedTo: [],
  narrow: [],
  announcedHere: [],
  state: NO_ROTATION,
  lineage: [],
  members: 0,
  usedSince: 0,
  isUrgent: false,
  isByHand: false,
  lastList: [],
  former: null,
  dropped: [],
  aborted: [],
  hasHandWrittenStart: false,
});

/** The column of `key-table.ts` in which a key stands. */
export function roleOf(keys: KeyState, key: RingKey): KeyRole {
  if (isRevoked(keys, key.fingerprint)) return 'revoked';
  return keys.held.find((each) => isSameKey(each.key, key))?.role ?? 'absent';
}

/** The keys that have one of these roles. */
export function keysWith({ held }: KeyState, ...roles: HeldKey['role'][]): RingKey[] {
  return held.filter(({ role }) => roles.includes(role)).map(({ key }) => key);
}

/** The keys that the operator gave this member, the operator's first key first. */
export function operatorKeys(keys: KeyState): RingKey[] {
  return keysWith(keys, 'own', 'added');
}

/** The keys that admit: a process that has one of them can fetch the current key, and so join. */
export function admittingKeys(keys: KeyState): RingKey[] {
  return keysWith(keys, 'learnt', 'own', 'added');
}

/** The keyring and the admitting keys, each key once. */
export function usableKeys(keys: KeyState): RingKey[] {
  return [...keys.ring, ...without(admittingKeys(keys), keys.ring)];
}

/**
 * The keys that decrypt packets and streams. While the operator has several keys, a change is under way and members
 * may differ in which one is first. So all of them decrypt, even after a rotation has taken them out of the keyring.
 */
export function decryptingKeys(keys: KeyState): readonly RingKey[] {
  const fromOperator = operatorKeys(keys);
  return fromOperator.length > 1 ? [...keys.ring, ...without(fromOperator, keys.ring)] : keys.ring;
}

/** The key that encrypts. Call it only for a member that has a key. */
export function primaryKey({ ring }: KeyState): RingKey {
  return ring[0] as RingKey;
}

/**
 * The key to which an operator is moving this member; undefined if there is none. In a rotation by file it is the new
 * key, whether or not that encrypts yet. After `keyring.use()` it is the primary key, until the other keys are removed.
 * The other keys may have leaked, so until the move is complete, no message that is encrypted with one of them changes
 * our keys.
 */
export function targetKey(keys: KeyState): RingKey | undefined {
  const { isByHand, ring, state } = keys;
  if (state.isByFile && isUnderWay(state)) return findKey(keys, state.newKey);
  return isByHand ? ring[0] : undefined;
}

/** Finds a key by its fingerprint. A peer could craft a key with the same fingerprint, so a secret key wins. */
export function findKey(keys: KeyState, fingerprint: string): RingKey | undefined {
  const found = usableKeys(keys).filter((key) => key.fingerprint === fingerprint);
  return found.find((key) => !isSendable(keys, key)) ?? found[0];
}

/** Whether a key may be sent: a rotation made it, or it was passed to `rotateKey()`. A rotation by file sends no key. */
export function isSendable(keys: KeyState, key: RingKey): boolean {
  return includesKey(keys.sendable, key);
}

/** Whether a key was made by a member that knew of no change of key. */
export function isNarrow(keys: KeyState, key: RingKey): boolean {
  return keys.narrow.includes(key.fingerprint) && isSendable(keys, key);
}

/**
 * Whether the member knows of a change of key: it has several of the operator's keys, or its sendable keys are exposed
 * to several.
 */
export function knowsOfChange(keys: KeyState): boolean {
  return operatorKeys(keys).length > 1 || keys.exposedTo.length > 1;
}

/**
 * Whether a key is unannounced: this member started with it beside a key to which the rotated keys are exposed, and they
 * are not exposed to this one. Announcing it would make the members retire their keys as soon as this process is gone.
 */
export function isUnannounced(keys: KeyState, key: RingKey): boolean {
  const isExposed = ({ fingerprint }: RingKey): boolean => keys.exposedTo.includes(fingerprint);
  if (isExposed(key) || isSendable(keys, key) || isSameKey(key, targetKey(keys))) return false;
  return roleOf(keys, key) === 'own' && operatorKeys(keys).some(isExposed);
}

/**
 * Whether a message that is encrypted with `seal` must leave out a key. No key is sent under an unannounced one. During a
 * change of key, a key from before the change (a narrow key) is sent only under a key that the operator's last step does not remove, or under another narrow
 * key of the keyring. Any other rotated key may reach a thief later, who could then read the recorded message.
 */
export function isWithheld(keys: KeyState, key: RingKey, seal: RingKey): boolean {
  if (isSendable(keys, key) && isUnannounced(keys, seal)) return true;
  if (!isNarrow(keys, key) || !knowsOfChange(keys)) return false;
  // The operator has chosen to keep this key of `rotateKey()`, so neither step 3 nor a rotation would end it.
  if (includesKey(operatorKeys(keys), key) && keys.announcedHere.length === 0) return false;
  const first = without(operatorKeys(keys), keys.announcedHere).find(
    (each) => !isUnannounced(keys, each),
  );
  const staying = [first, targetKey(keys), ...keysWith(keys, 'added')];
  const narrow = keys.ring.filter((each) => isNarrow(keys, each));
  return ![...staying, ...narrow].some((each) => isSameKey(seal, each));
}

/** Whether a key is revoked. @param theirs - a peer's revocations, which count too */
export function isRevoked(keys: KeyState, fingerprint: string, theirs?: Revocations): boolean {
  const ours = keys.revocations.get(fingerprint) ?? 0;
  return Math.max(ours, credibleCount(theirs?.get(fingerprint))) % 2 === 1;
}

/** Whether a change has revoked a key. */
export function revokesKey(before: KeyState, after: KeyState): boolean {
  return [...after.revocations.keys()].some((it) => isRevoked(after, it) && !isRevoked(before, it));
}

/**
 * Returns a peer's revocation count, or 0 if it is the highest possible one. Lifting a revocation raises the count, so
 * no operator could ever lift that one.
 */
export function credibleCount(count = 0): number {
  return count < MAX_COUNT ? count : 0;
}

/** The highest revocation count, which has to fit into one byte of a datagram. */
export const MAX_COUNT = 255;

/** Whether two keys have the same bytes. */
export function isSameKey(a: RingKey, b: RingKey | undefined): boolean {
  return a.fingerprint === b?.fingerprint && equalBytes(a.bytes, b.bytes);
}

/** Whether a list has a key with the same bytes. */
export function includesKey(keys: readonly RingKey[], key: RingKey): boolean {
  return keys.some((each) => isSameKey(each, key));
}

/** Whether two lists have the same keys in the same order. */
export function isSameList(a: readonly RingKey[], b: readonly RingKey[]): boolean {
  return a.length === b.length && a.every((key, at) => isSameKey(key, b[at]));
}

/** The keys of a list that another list lacks. */
export function without(keys: readonly RingKey[], others: readonly RingKey[]): RingKey[] {
  if (others.length <= FEW_KEYS) return keys.filter((key) => !includesKey(others, key));
  const known = new Set(others.map(idOf));
  return keys.filter((key) => !known.has(idOf(key)));
}

/** Up to this length, searching a list costs less than making a set of it. */
const FEW_KEYS = 16;

/** Stands for a key in a set. The fingerprint cannot, because two keys can have the same one. */
export function idOf({ bytes }: RingKey): string {
  return Reflect.apply(String.fromCharCode, null, bytes) as string;
}

/** The fingerprints of keys. */
export function namesOf(keys: readonly RingKey[]): string[] {
  return keys.map(({ fingerprint }) => fingerprint);
}

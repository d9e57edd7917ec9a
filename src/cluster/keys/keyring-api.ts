import type { KeyInfo, RingKey } from '../../codec/index.ts';
import { Keyring, readNewKey, requireKey, ringKeyOf, wireKeyLengths } from '../../codec/index.ts';
import type { Opaque } from '../../runtime/index.ts';
import { checkFields, CryptoError } from '../../runtime/index.ts';
import {
  admittingKeys,
  includesKey,
  isRevoked,
  isSameKey,
  isSameList,
  namesOf,
  NO_MOMENT,
  revokesKey,
} from '../key-state/state.ts';
import type { KeyringCall } from '../key-state/on-call.ts';
import { onCall } from '../key-state/on-call.ts';
import type { Uses } from '../../memberlist/index.ts';
import type { KeysContext } from './key-manager.ts';
import type { MajorityContext } from './majority.ts';
import { noMajority } from './majority.ts';
import { assertCurrent, changeUnderWay, clash } from './one-change.ts';
import type { WarnContext } from '../warnings.ts';

type Context = Uses<'config' | 'endpoints' | 'keyring' | 'ports' | 'table'> &
  WarnContext &
  KeysContext &
  MajorityContext;

/** What the members do with one key. Each is in one list, by name, and the lists are sorted. */
export interface KeyStatus {
  /** They encrypt with the key. */
  readonly using: readonly string[];
  /** They encrypt with another key, but decrypt with this one or let a process join with it. */
  readonly accepting: readonly string[];
  readonly lacking: readonly string[];
  /** They did not answer in time, or have failed and may still run behind a partition. */
  readonly silent: readonly string[];
}

type Survey = (fingerprint: string) => Promise<KeyStatus>;

/** Describes a key without exposing the key itself. */
export interface RingKeyInfo extends KeyInfo {
  /** The number of members whose latest packet used this key. */
  readonly heardMembers: number;
}

/**
 * The keys of a running member. Every method throws `ERR_CLOSED` once the member is closed.
 *
 * To change the key, complete each step on every member before the next: `add` the new key, `use` it, and
 * `remove` the old one. That also works after `rotateKey`, although `list()` then no longer shows the old key.
 *
 * A key has 32 bytes (16, 24 or 32 on the memberlist wire). A string is `hex:…` or `base64:…`; the prefix is
 * optional if only one encoding gives a key. An invalid key throws `ERR_KEY_INVALID`, which never includes it.
 */
export class RingKeys {
  readonly #context: Context;
  readonly #assertOpen: () => void;
  readonly #survey: Survey;

  /** @param assertOpen - throws once the member is closed */
  constructor(context: Opaque<Context>, assertOpen: () => void, survey: Opaque<Survey>) {
    this.#survey = survey;
    this.#context = context;
    this.#assertOpen = assertOpen;
  }

  /**
   * Adds a key for decryption only. It is never sent to another member. Adding a key twice has no effect. If the member had no keys, this
   * one becomes the primary key and encryption starts. That cuts it off from members without the key, so it raises
   * `WARN_USAGE` if it has peers.
   *
   * @param key - copied
   * @throws CryptoError with `ERR_KEY_INVALID`; StateError with `ERR_ROTATION_BLOCKED` while a change to another key is
   * about to revoke this one
   */
  add(key: Uint8Array | string): void {
    this.#call('add', key);
  }

  /**
   * Encrypts with this key, starting with the next packet. Add it on every member first, or this one is cut off.
   * Until the other keys are removed or a member
   * that has this key rotates, nothing that they encrypt can change this member's keys, and `rotateEveryMs` waits.
   *
   * @throws CryptoError with `ERR_KEY_UNKNOWN` when it was not added
   */
  use(key: Uint8Array | string): void {
    this.#call('use', key);
  }

  /**
   * Stops accepting this key and revokes it, which the other members learn. Within about half a minute,
   * the members also give up every rotated key that it could have fetched. Removing an unknown key has no effect.
   *
   * Removing a key that came by `add` is a rollback, as long as the old key has not been removed. The key is then not
   * revoked, so call this on every member.
   *
   * @throws CryptoError with `ERR_KEY_PRIMARY` for the key in use, and for the last key with which a process could
   * join, unless a key file keeps the rotated one; StateError with `ERR_ROTATION_BLOCKED` if this member sees no majority
   */
  remove(key: Uint8Array | string): void {
    this.#call('remove', key);
  }

  /**
   * Replaces all keys in a safe order: adds the new keys, switches the primary, then revokes the rest.
   * Use it after a missed rotation, or with externally managed keys. If it throws, nothing has changed.
   *
   * A list may arrive late, so its revoked keys are left out. Only `add` brings such a key back.
   *
   * @param keys - one or more keys, in any order; copied
   * @param primary - the key to encrypt with; must be one of `keys`
   * @throws CryptoError with `ERR_KEY_INVALID` for a key of the wrong size or an outdated list, `ERR_KEY_UNKNOWN` when the
   * primary key is not among the keys; StateError with `ERR_ROTATION_BLOCKED` if it would revoke a key, and this member
   * sees no majority
   */
  replaceKeys(keys: readonly (Uint8Array | string)[], primary: Uint8Array | string): void {
    this.#assertOpen();
    const copy = this.#copy();
    copy.replace(keys, primary);
    const { isRotating, keys: state } = this.#context.keyManager.store;
    // The first list of a rotation's `save` is no order to end that rotation.
    if (isRotating && isSameList(copy.entries(), state.ring)) return;
    assertCurrent(state, copy.entries());
    const valid = copy.entries().filter(({ fingerprint }) => !isRevoked(state, fingerprint));
    for (const { bytes } of valid) requireKey(bytes, [bytes.length], readNewKey);
    this.#apply({ type: 'replace', keys: valid });
  }

  /** Lists the keys, primary first. */
  list(): readonly RingKeyInfo[] {
    this.#assertOpen();
    const { endpoints, keyring, table } = this.#context;
    const lastKeys = table.peers().map(({ address }) => endpoints.lastKey(address));
    return keyring.list().map((key) => {
      const heardMembers = lastKeys.filter((lastKey) => lastKey === key.fingerprint).length;
      return Object.freeze({ ...key, heardMembers });
    });
  }

  /**
   * Asks all members whether they encrypt with a key, only accept it, or lack it. Use it to finish each step of a change.
   *
   * @throws CryptoError with `ERR_KEY_INVALID`
   */
  async status(options: { readonly key: Uint8Array | string }): Promise<KeyStatus> {
    this.#assertOpen();
    checkFields('keyring.status', options, ['key']);
    const bytes = requireKey(options.key, wireKeyLengths(this.#context.config.wire));
    return this.#survey(ringKeyOf(bytes).fingerprint);
  }

  #call(type: 'add' | 'use' | 'remove', given: Uint8Array | string): void {
    this.#assertOpen();
    const { keyManager, config } = this.#context;
    const read = type === 'add' ? readNewKey : undefined;
    const key = ringKeyOf(requireKey(given, wireKeyLengths(config.wire), read));
    const copy = this.#copy();
    // A key with which processes can join can be used and removed, even if a rotation has taken it out of the keyring.
    if (includesKey(admittingKeys(keyManager.store.keys), key)) copy.add(key.bytes);
    copy[type](key.bytes);
    if (type === 'add') this.#assertAddable(key);
    if (type === 'remove') this.#assertNotLast(key);
    this.#apply({ type, key });
  }

  #assertAddable({ fingerprint: newKey }: RingKey): void {
    const { keys } = this.#context.keyManager.store;
    const error = clash({ newKey, isRevoking: false }, changeUnderWay(keys));
    if (error !== null && !namesOf(keys.ring).includes(newKey)) throw error;
  }

  /** A copy of the keyring. Each call is tried on it first, so that an invalid call throws before anything changes. */
  #copy(): Keyring {
    const { config, keyring } = this.#context;
    const keys = keyring.entries().map(({ bytes }) => bytes);
    return new Keyring(keys, wireKeyLengths(config.wire));
  }

  #apply(call: KeyringCall): void {
    const { absent, keyManager, ports, table, warn } = this.#context;
    const before = keyManager.store.keys;
    const revokes = revokesKey(before, onCall(before, call, NO_MOMENT));
    // The call cannot part us from members that refuse all our keys, and is how a member that was shut out returns.
    // It cannot wait for closed ports to be found, so the earlier steps ask too, which starts that search.
    if (!absent.isMajority(undefined, false) && revokes) throw noMajority(this.#context);
    const { keys } = keyManager.store.apply(call);
    const isSame =
      isSameList(before.ring, keys.ring) && isSameList(admittingKeys(before), admittingKeys(keys));
    if (isSame) return;
    const names = namesOf(keys.ring);
    const fields = { change: call.type, primary: names[0], keys: names };
    ports.logger.info(fields, 'the keyring was changed by hand');
    if (before.ring.length === 0 && table.memberCount() > 1) warn.firstKeyBesidePeers();
  }

  /**
   * Refuses to remove the last key with which a process can join, unless a key file keeps the current key. After a
   * rotation the operator's key no longer encrypts, but every process that starts still needs it.
   */
  #assertNotLast(key: RingKey): void {
    const { keyManager, config } = this.#context;
    const { ring } = keyManager.store.keys;
    const admitting = admittingKeys(keyManager.store.keys);
    const isLast = admitting.length === 1 && isSameKey(key, admitting[0]);
    if (!isLast || isSameKey(key, ring[0]) || config.encryption.keyFile !== null) return;
    const text = 'cannot remove the only key with which a process can join: add another first';
    throw new CryptoError('ERR_KEY_PRIMARY', text, { fingerprint: key.fingerprint });
  }
}

import type { Keyring, RingKey } from '../../codec/index.ts';
import { equalBytes, toHex } from '../../codec/index.ts';
import type { NamedKey, Revocations } from './key-state.ts';
import { newest } from './key-state.ts';

/**
 * Every key that this member has, and what it knows about each:
 *
 *   current    in the keyring: it opens all traffic
 *   admitting  opens requests for the current key
 *   own        an admitting key that the operator gave this member. While there are several, the operator is
 *              changing keys, so they open all traffic too: members may differ in which one is first.
 *   added      an own key that came at run time, in a change that is not final yet: removing it is a rollback
 *   spare      of the configuration or the key file, whichever we did not start with: it only seals our own requests
 *
 * A key is *sendable* only if a rotation made it or was given it. That is remembered by the key's bytes, so
 * nobody who lacks a key can make it sendable. Each sendable key travels under an earlier one, so together they
 * are *exposed* to every other key that could have fetched one of them.
 */
export class HeldKeys {
  readonly #keyring: Keyring;
  #admitting: readonly RingKey[] = [];
  #own: readonly RingKey[] = [];
  #added: readonly string[] = [];
  #spare: readonly RingKey[] = [];
  readonly #sendable = new Set<string>();
  #hasNewSendable = false;
  #exposedTo: readonly string[] = [];
  #revocations = new Map<string, number>();
  #changes = 0;
  #withdrawals = 0;

  constructor(keyring: Keyring) {
    this.#keyring = keyring;
  }

  /** The keyring, primary first. */
  get ring(): readonly RingKey[] {
    return this.#keyring.entries();
  }

  get admitting(): readonly RingKey[] {
    return this.#admitting;
  }

  /** The operator's keys, in the operator's order. */
  get own(): readonly RingKey[] {
    return this.#own;
  }

  /** Fingerprints of the operator's keys that were added at run time, and have not replaced another yet. */
  get added(): readonly string[] {
    return this.#added;
  }

  /** Fingerprints of the keys that could have fetched our sendable keys. */
  get exposedTo(): readonly string[] {
    return this.#exposedTo;
  }

  /** Grows whenever the holders of some key lose their access. A rotation alone does not do that. */
  get withdrawals(): number {
    return this.#withdrawals;
  }

  get spare(): readonly RingKey[] {
    return this.#spare;
  }

  /** The current and admitting keys, each once. */
  get all(): readonly RingKey[] {
    return [...this.ring, ...this.#admitting.filter((key) => !includesKey(this.ring, key))];
  }

  get revocations(): Revocations {
    return this.#revocations;
  }

  /** Grows whenever something that belongs in the key file changes, apart from the keyring. */
  get changes(): number {
    return this.#changes;
  }

  /** Finds a key by its fingerprint. Fingerprints can be made to collide, so an operator's key comes first. */
  find(fingerprint: string): RingKey | undefined {
    const found = [...this.all, ...this.#spare].filter((key) => key.fingerprint === fingerprint);
    return found.find((key) => !this.isSendable(key)) ?? found[0];
  }

  /** Returns the key that a message names or sends; undefined if we lack it, or have another by that name. */
  receive({ bytes, fingerprint }: NamedKey): RingKey | undefined {
    const held = this.find(fingerprint);
    if (bytes === null) return held;
    if (held !== undefined) return equalBytes(held.bytes, bytes) ? held : undefined;
    this.allowSending({ bytes, fingerprint });
    return { bytes, fingerprint };
  }

  isSendable({ bytes }: RingKey): boolean {
    return this.#sendable.has(toHex(bytes));
  }

  /** Call it only for the key of a rotation. */
  allowSending({ bytes }: RingKey): void {
    const { size } = this.#sendable;
    if (this.#sendable.add(toHex(bytes)).size > size) this.#hasNewSendable = true;
  }

  /** Notes that keys could have fetched our sendable keys, if we have any. */
  expose(fingerprints: readonly string[]): void {
    const all = [...new Set([...this.#exposedTo, ...fingerprints])].slice(0, MAX_EXPOSED);
    if (this.#sendable.size === 0 || all.length === this.#exposedTo.length) return;
    this.#exposedTo = all;
    this.#changes += 1;
  }

  /** Call it when none of the sendable keys that we had is left. */
  forgetExposure(): void {
    if (this.#exposedTo.length === 0) return;
    this.#exposedTo = [];
    this.#changes += 1;
    this.#withdrawals += 1;
  }

  /** Whether a key is revoked, counting what another member says. */
  isRevoked(fingerprint: string, theirs?: Revocations): boolean {
    const count = this.#revocations.get(fingerprint) ?? 0;
    return Math.max(count, credible(theirs?.get(fingerprint))) % 2 === 1;
  }

  /** Lets a key fetch the current one. Keys from other members never displace an operator's. */
  admit(key: RingKey): void {
    if (this.isRevoked(key.fingerprint) || includesKey(this.#admitting, key)) return;
    const all = [...this.#admitting, key];
    const isLearnt = (each: RingKey): boolean =>
      this.isSendable(each) && !includesKey(this.#own, each);
    const kept = newest(all.filter(isLearnt), MAX_LEARNT_KEYS);
    this.#admitting = all.filter((each) => !isLearnt(each) || kept.includes(each));
    this.#spare = this.#spare.filter((each) => !isSameKey(each, key));
    if (!this.isSendable(key)) this.#own = [...this.#own, key];
    this.#changes += 1;
  }

  /** Admits a key that the operator gave this member, unless it is revoked. */
  give(key: RingKey): void {
    this.admit(key);
    if (!includesKey(this.#admitting, key) || includesKey(this.#own, key)) return;
    this.#own = [...this.#own, key];
    this.#changes += 1;
  }

  /** Like {@link give}, and makes it the first of the operator's keys. */
  prefer(key: RingKey): void {
    this.give(key);
    if (!includesKey(this.#own.slice(1), key)) return;
    this.#own = [key, ...this.#own.filter((each) => !isSameKey(each, key))];
    this.#changes += 1;
  }

  /** Notes that some of the operator's keys came after the others. */
  noteAdded(fingerprints: readonly string[]): void {
    const added = namesOf(this.#own).filter(
      (name) => this.#added.includes(name) || fingerprints.includes(name),
    );
    if (added.length === this.#added.length || added.length === this.#own.length) return;
    this.#added = added;
    this.#changes += 1;
  }

  /** Takes a key away. That revokes it, unless it undoes the adding of the key, which may then be tried again. */
  remove(key: RingKey): void {
    if (this.#added.includes(key.fingerprint) && !this.isSendable(key)) this.drop([key]);
    else this.revoke([key]);
  }

  /** Stops admitting by these keys here. Other members may go on. */
  drop(keys: readonly RingKey[]): void {
    if (!keys.some((key) => includesKey(this.#admitting, key))) return;
    this.#admitting = this.#admitting.filter((key) => !includesKey(keys, key));
    const own = this.#own.filter((key) => !includesKey(keys, key));
    // The first key has now replaced another.
    const later = namesOf(own.slice(1));
    if (own.length < this.#own.length)
      this.#added = this.#added.filter((name) => later.includes(name));
    this.#own = own;
    this.#changes += 1;
    this.#withdrawals += 1;
  }

  /** Keeps those of the keys that we do not have otherwise. */
  keepSpare(keys: readonly RingKey[]): void {
    this.#spare = keys.filter((key) => !includesKey(this.all, key));
  }

  /** Lifts a revocation, because an operator has installed the key again. */
  reinstate(fingerprint: string): void {
    const count = this.#revocations.get(fingerprint) ?? 0;
    if (count % 2 === 1) this.#count(fingerprint, Math.min(count + 1, MAX_COUNT - 1));
  }

  /** Revokes keys. {@link tidy} then drops them. */
  revoke(keys: readonly RingKey[]): void {
    for (const { fingerprint } of keys) {
      this.#count(fingerprint, (this.#revocations.get(fingerprint) ?? 0) | 1);
    }
    this.drop(keys);
  }

  /** Revokes every key that is not in the keyring. */
  revokeFormer(): void {
    this.revoke([...this.#admitting, ...this.#spare].filter((key) => !includesKey(this.ring, key)));
  }

  /** Adds another member's revocations and former keys to ours. */
  merge(revocations: Revocations, admitting: readonly RingKey[]): void {
    for (const [fingerprint, count] of revocations) {
      const isNews = credible(count) > (this.#revocations.get(fingerprint) ?? 0);
      if (isNews) this.#count(fingerprint, count);
    }
    for (const sent of admitting) {
      const key = this.receive(sent);
      if (key !== undefined) this.admit(key);
    }
  }

  /** Drops revoked keys, except the primary key and `kept`, and forgets what we knew about keys that are gone. */
  tidy(kept: RingKey | null): void {
    const stays = (key: RingKey): boolean => !this.isRevoked(key.fingerprint);
    for (const key of this.ring.slice(1)) {
      if (!stays(key) && !(kept !== null && isSameKey(key, kept))) this.#keyring.remove(key.bytes);
    }
    this.drop(this.#admitting.filter((key) => !stays(key)));
    this.#spare = this.#spare.filter(stays);
    const held = new Set(this.all.map(({ bytes }) => toHex(bytes)));
    for (const hex of this.#sendable) if (!held.has(hex)) this.#sendable.delete(hex);
    if (this.#sendable.size === 0) this.forgetExposure();
    // Any of our keys can fetch a new one.
    if (this.#hasNewSendable)
      this.expose(namesOf(this.#own.filter((key) => !this.isSendable(key))));
    this.#hasNewSendable = false;
    this.#keyring.alsoOpen(this.#own.length > 1 ? this.#own : []);
  }

  #count(fingerprint: string, count: number): void {
    if (count === this.#revocations.get(fingerprint)) return;
    // Only the first and the newest entries are passed on, so a changed one becomes the newest.
    const [first] = this.#revocations.keys();
    if (fingerprint !== first) this.#revocations.delete(fingerprint);
    this.#revocations.set(fingerprint, count);
    this.#revocations = new Map(newest([...this.#revocations], MAX_REVOCATIONS));
    this.#changes += 1;
    if (count % 2 === 1) this.#withdrawals += 1;
  }
}

/** Whether two keys have the same bytes. */
export function isSameKey(a: RingKey, b: RingKey | undefined): boolean {
  return b !== undefined && equalBytes(a.bytes, b.bytes);
}

/** Whether a list has a key with the same bytes. */
export function includesKey(keys: readonly RingKey[], key: RingKey): boolean {
  return keys.some((each) => isSameKey(each, key));
}

/** The fingerprints of keys. */
export function namesOf(keys: readonly RingKey[]): string[] {
  return keys.map(({ fingerprint }) => fingerprint);
}

/** The last count could not be lifted again, so it is not taken from others. */
function credible(count = 0): number {
  return count < MAX_COUNT ? count : 0;
}

/** A count has one byte in a datagram. */
const MAX_COUNT = 255;
const MAX_REVOCATIONS = 64;
const MAX_EXPOSED = 32;
/** Maximum admitting keys that came from rotations. */
const MAX_LEARNT_KEYS = 16;

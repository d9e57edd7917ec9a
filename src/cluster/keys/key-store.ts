import type { RingKey } from '../../codec/index.ts';
import { ringKeyOf } from '../../codec/index.ts';
import type { KeyMessage } from '../key-state/key-message.ts';
import { isUnderWay } from '../key-state/key-message.ts';
import type { KeyState, Moment } from '../key-state/state.ts';
import {
  admittingKeys,
  decryptingKeys,
  isRevoked,
  isSameList,
  keysWith,
  namesOf,
  NO_KEYS,
  operatorKeys,
  primaryKey,
  revokesKey,
  without,
} from '../key-state/state.ts';
import type { KeyEvent, Outcome } from '../key-state/next-keys.ts';
import { nextKeys } from '../key-state/next-keys.ts';
import type { Start } from '../key-state/on-start.ts';
import { keyMessageOf, storedOf } from '../key-state/outgoing.ts';
import type { StoredKeys } from '../key-state/stored-keys.ts';
import type { Uses } from '../../memberlist/index.ts';
import type { WarnContext } from '../warnings.ts';

type Context = Uses<'keyring' | 'ports' | 'table'> & WarnContext;

/** Callbacks that report what an event has changed about the keys. */
export interface KeysObserver {
  /** A key, a role or the rotation has changed, so the key file is out of date. */
  readonly onChange: () => void;
  /** The rotation has taken a step, here or at the peer that we follow. */
  readonly onStep: () => void;
  /**
   * Called when we know something that other members should hear: a key was added at run time, a revoked key has
   * returned, or one more key could have fetched our sendable keys.
   */
  readonly onNews: () => void;
  /** A peer has shown that the primary key is older than we knew. */
  readonly onOlder: () => void;
}

/**
 * Holds this member's keys. It decides nothing: it passes each event to `nextKeys()`, copies the result into the
 * keyring that encrypts the traffic, and tells the observer what has changed.
 */
export class KeyStore {
  readonly #context: Context;
  readonly #observer: KeysObserver;
  #keys: KeyState;
  #withdrawals = 0;

  constructor(context: Context, start: Start, observer: KeysObserver) {
    this.#context = context;
    this.#observer = observer;
    this.#keys = nextKeys(NO_KEYS, { type: 'start', ...start }, this.#moment()).keys;
    this.#fillKeyring();
  }

  get keys(): KeyState {
    return this.#keys;
  }

  get isRotating(): boolean {
    return isUnderWay(this.#keys.state);
  }

  /** Milliseconds since the cluster began to encrypt with our primary key; 0 without a key. */
  get ageMs(): number {
    const { ring, usedSince } = this.#keys;
    return ring.length === 0 ? 0 : this.#context.ports.clock.now() - usedSince;
  }

  /**
   * Counts the changes by which the holders of some key lose their access. A rotation alone is no such change. The
   * streams of operator queries end when this number changes.
   */
  get withdrawals(): number {
    return this.#withdrawals;
  }

  /** What the key file keeps. */
  get stored(): StoredKeys {
    return storedOf(this.#keys, this.#moment());
  }

  /** Makes a random key that is as long as the primary one. */
  randomKey(): RingKey {
    const bytes = new Uint8Array(primaryKey(this.#keys).bytes.length);
    this.#context.ports.entropy.fill(bytes);
    return ringKeyOf(bytes);
  }

  /** Applies an event. The observer has been told when this returns. */
  apply(event: KeyEvent): Outcome {
    const before = this.#keys;
    const outcome = nextKeys(before, event, this.#moment());
    this.#keys = outcome.keys;
    if (outcome.keys === before) return outcome;
    this.#fillKeyring();
    this.#report(before, outcome.keys);
    return outcome;
  }

  /**
   * Returns a message that the caller will encrypt with `seal`, and records that the holders of that key can read the
   * keys in it.
   */
  message(kind: KeyMessage['kind'], token: number, seal: RingKey): KeyMessage {
    this.apply({ type: 'send', kind, seal });
    return keyMessageOf(this.#keys, { kind, seal, token }, this.#moment());
  }

  #moment(): Moment {
    const { ports, table } = this.#context;
    const { clock } = ports;
    return { now: clock.now(), date: clock.wallTime?.(), memberCount: table.memberCount() };
  }

  #fillKeyring(): void {
    const { keyring } = this.#context;
    const { ring } = this.#keys;
    if (ring.length > 0 && !isSameList(ring, keyring.entries()))
      keyring.install(ring.map(({ bytes }) => bytes));
    keyring.alsoOpen(without(decryptingKeys(this.#keys), ring));
  }

  #report(before: KeyState, keys: KeyState): void {
    if (withdrawsAccess(before, keys)) this.#withdrawals += 1;
    const isStep = keys.state !== before.state;
    if (isStep) {
      const { newKey: key, rotation, step } = keys.state;
      this.#context.ports.logger.info({ rotation, step, key }, 'the cluster keys changed');
      this.#observer.onStep();
    }
    if (isStep || summaryOf(keys) !== summaryOf(before)) this.#observer.onChange();
    else if (keys.usedSince < before.usedSince - NOTABLE_AGE_MS) this.#observer.onOlder();
    const isExposed = keys.exposedTo.some((name) => !before.exposedTo.includes(name));
    const hasAdded = keysWith(keys, 'added').length > keysWith(before, 'added').length;
    const returned = operatorKeys(keys).filter(({ fingerprint }) => isRevoked(before, fingerprint));
    if (isExposed || hasAdded || returned.length > 0) this.#observer.onNews();
    for (const { fingerprint } of returned) this.#context.warn.keyReturned(fingerprint);
  }
}

/** Whether a key has stopped admitting, has been revoked, or no longer gives access to any of our rotated keys. */
function withdrawsAccess(before: KeyState, keys: KeyState): boolean {
  return (
    without(admittingKeys(before), admittingKeys(keys)).length > 0 ||
    revokesKey(before, keys) ||
    before.exposedTo.some((name) => !keys.exposedTo.includes(name))
  );
}

/**
 * Returns a text that is compared before and after an event, to see whether the key file must be written. It leaves out
 * the rotation's step and the key's age, which `#report()` compares itself.
 */
function summaryOf(keys: KeyState): string {
  const { exposedTo, held, isByHand, isUrgent, revocations, ring, sendable } = keys;
  const roles = held.map(({ key, role }) => `${key.fingerprint} ${role}`);
  const lists = [namesOf(ring), roles, namesOf(sendable), exposedTo, [...revocations]];
  const marks = [keys.narrow, isByHand, isUrgent, keys.lastList];
  return [...lists, ...marks].join('/');
}

/** A smaller correction of the key's age is not worth a write of the key file. */
const NOTABLE_AGE_MS = 1000;

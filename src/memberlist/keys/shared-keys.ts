import type { Keyring, RingKey } from '../../codec/index.ts';
import { KeyMessageCodec, ringKeyOf, wireKeyLengths } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import type { KeySet, KeyState, KeyMessage } from './key-state.ts';
import {
  compareKeyStates,
  decodeKeys,
  encodeKeys,
  MAX_ADMITTING_KEYS,
  MAX_RING_KEYS,
  NO_ROTATION,
} from './key-state.ts';

/** The parameters of a new rotation. */
export interface NewRotation {
  readonly key: Uint8Array;
  /**
   * New members may join with a key from the `user` or the `file`, and a key from the file is never sent. The other
   * keys are random. Any other rotation also satisfies a `schedule`.
   */
  readonly source: 'user' | 'file' | 'random' | 'schedule';
  readonly isRevoking: boolean;
}

/**
 * This member's view of the cluster's keys: the keyring, the rotation state and the admission keys.
 *
 * Admission keys are the keys that users supplied. They decrypt only key datagrams, which lets a new
 * member join with its configured key however often the cluster has rotated since.
 */
export class SharedKeys {
  readonly #context: MemberContext;
  readonly #codec: KeyMessageCodec;
  #state: KeyState;
  #admitting: readonly RingKey[];
  #usedSince: number;
  readonly #onChange: () => void;

  /** @param onChange - runs after every change to the keyring, the state or the admission keys */
  constructor(context: MemberContext, saved: KeySet<RingKey> | null, onChange: () => void) {
    const { config, ports } = context;
    this.#context = context;
    this.#onChange = onChange;
    this.#codec = new KeyMessageCodec({ label: config.label, entropy: ports.entropy });
    this.#state = saved?.state ?? NO_ROTATION;
    const isFresh = saved === null || saved.state === NO_ROTATION;
    this.#admitting = withinCap(isFresh ? this.ring : saved.admitting);
    this.#usedSince = ports.clock.now() - (saved?.ageMs ?? 0);
  }

  get state(): KeyState {
    return this.#state;
  }

  /** The keyring, primary first. */
  get ring(): readonly RingKey[] {
    return this.#context.keyring.entries();
  }

  get admitting(): readonly RingKey[] {
    return this.#admitting;
  }

  /** Whether a rotation is under way. */
  get isRotating(): boolean {
    const { step } = this.#state;
    return step === 'added' || step === 'used';
  }

  /** Milliseconds that the primary key has been in use, by the oldest report from any member. */
  get ageMs(): number {
    return this.#context.ports.clock.now() - this.#usedSince;
  }

  /** Decrypts a datagram with any known key. Returns null if it is invalid. */
  open(datagram: Uint8Array): { readonly message: KeyMessage; readonly key: RingKey } | null {
    const opened = this.#codec.open(datagram, [...this.ring, ...this.#admitting]);
    const message = opened && decodeKeys(opened.body, wireKeyLengths(this.#context.config.wire));
    return opened === null || message === null ? null : { message, key: opened.key };
  }

  /** Sends our keys and state. @param key - any key that the recipient has */
  send(to: Address, key: RingKey, token: number, kind: 'request' | 'answer'): void {
    const { isByFile, newKey } = this.#state;
    const shown = (each: RingKey): RingKey | null =>
      isByFile && each.fingerprint === newKey ? null : each;
    const ring = this.ring.slice(0, MAX_RING_KEYS).map(shown);
    const admitting = this.#admitting.map(shown);
    const keys = { state: this.#state, ring, admitting, ageMs: this.ageMs };
    const body = encodeKeys({ ...keys, token, wantsAnswer: kind === 'request' });
    this.#context.ports.transport.sendPacket(to, this.#codec.seal(body, key));
  }

  /** Adopts a key set from a peer or a file if it is newer. @returns whether it was adopted */
  follow(message: KeySet): boolean {
    const difference = compareKeyStates(message.state, this.#state);
    const usedSince = this.#context.ports.clock.now() - message.ageMs;
    if (difference === 0) this.#usedSince = Math.min(this.#usedSince, usedSince);
    if (difference <= 0) return false;
    const own = (key: RingKey | null): RingKey | undefined =>
      key ?? this.#find(message.state.newKey);
    const ring = message.ring.map(own);
    const [primary] = ring;
    // The new key is distributed by file, and our file does not have it yet.
    if (primary === undefined || ring.includes(undefined)) return false;
    this.#replace(ring as RingKey[], primary);
    this.#admitting = message.admitting.map(own).filter((key) => key !== undefined);
    this.#usedSince = usedSince;
    this.#enter(message.state);
    return true;
  }

  /** Returns a random key as long as the primary one. */
  randomKey(): Uint8Array {
    const key = new Uint8Array(this.ring[0]?.bytes.length ?? 0);
    this.#context.ports.entropy.fill(key);
    return key;
  }

  /** Begins a rotation with its first step. */
  begin({ key, source, isRevoking }: NewRotation): void {
    const isByFile = source === 'file';
    const next = ringKeyOf(key);
    const [primary, ...others] = this.ring as [RingKey, ...RingKey[]];
    const rest = others.filter(({ fingerprint }) => fingerprint !== next.fingerprint);
    this.#replace([primary, next, ...rest.slice(0, MAX_RING_KEYS - 2)], primary);
    if (isByFile || source === 'user') this.#admit([next]);
    const rotation = this.#state.rotation + 1;
    this.#enter({ rotation, step: 'added', newKey: next.fingerprint, isByFile, isRevoking });
  }

  /** Takes the next step. Call it once every member has taken the current one. */
  advance(): void {
    const { newKey, step, isRevoking } = this.#state;
    const next = this.#find(newKey);
    // The new key was removed manually.
    if (next === undefined) return this.#enter({ step: step === 'added' ? 'stopped' : 'removed' });
    if (step === 'added') {
      this.#context.keyring.use(next.bytes);
      this.#usedSince = this.#context.ports.clock.now();
      return this.#enter({ step: 'used' });
    }
    this.#replace([next], next);
    if (isRevoking) this.#admitting = this.#admitting.filter((key) => isSame(key, next));
    this.#enter({ step: 'removed', isRevoking: false });
  }

  /** Aborts a rotation whose key is not in use yet. */
  stop(): void {
    const { newKey } = this.#state;
    const others = this.ring.filter(({ fingerprint }) => fingerprint !== newKey);
    const [primary] = others;
    // A rotation to the current key may leave no other key to fall back to.
    if (primary !== undefined) {
      this.#replace(others, primary);
      this.#admitting = this.#admitting.filter(({ fingerprint }) => fingerprint !== newKey);
    }
    this.#enter({ step: 'stopped', isRevoking: false });
  }

  /** Applies a manual change to the local keyring. A removed key also stops admitting new members. */
  changeManually(change: (keyring: Keyring) => void): void {
    const before = this.ring;
    change(this.#context.keyring);
    const added = this.ring.filter((key) => !before.includes(key));
    if (before.some((key) => !this.ring.includes(key))) {
      this.#admitting = this.#admitting.filter((key) => this.#find(key.fingerprint) !== undefined);
    }
    this.#admit(added);
    if (this.ring[0] !== before[0]) this.#usedSince = this.#context.ports.clock.now();
    this.#onChange();
  }

  #enter(change: Partial<KeyState>): void {
    this.#state = { ...this.#state, ...change };
    const { rotation, step, newKey } = this.#state;
    this.#context.ports.logger.info({ rotation, step, key: newKey }, 'the cluster keys changed');
    this.#onChange();
  }

  #replace(keys: readonly RingKey[], primary: RingKey): void {
    const bytes = keys.map((key) => key.bytes);
    this.#context.keyring.replace(bytes, primary.bytes);
  }

  #admit(keys: readonly RingKey[]): void {
    const added = keys.filter((key) => !this.#admitting.some((known) => isSame(known, key)));
    this.#admitting = withinCap([...this.#admitting, ...added]);
  }

  #find(fingerprint: string): RingKey | undefined {
    return this.ring.find((key) => key.fingerprint === fingerprint);
  }
}

function isSame(a: RingKey, b: RingKey): boolean {
  return a.fingerprint === b.fingerprint;
}

/** Keeps the newest keys and the original one, which most configurations still contain. */
function withinCap(keys: readonly RingKey[]): readonly RingKey[] {
  if (keys.length <= MAX_ADMITTING_KEYS) return keys;
  return [...keys.slice(0, 1), ...keys.slice(1 - MAX_ADMITTING_KEYS)];
}

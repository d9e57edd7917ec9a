import type { Keyring, RingKey } from '../../codec/index.ts';
import { ringKeyOf } from '../../codec/index.ts';
import type { Uses } from '../member-context.ts';
import { Adoption } from './adoption.ts';
import { followConfiguration, replacesFile } from './configured-keys.ts';
import { HeldKeys, includesKey, isSameKey, namesOf } from '../key-state/held-keys.ts';
import type { StoredKeys } from './key-file-text.ts';
import type { KeyState, KeyView, NamedKey } from '../key-state/key-state.ts';
import {
  compareKeyStates,
  compareSides,
  isUnderWay,
  lineageName,
  MAX_LINEAGE,
  MAX_ROTATION,
  MAX_SENT_KEYS,
  MAX_SENT_REVOCATIONS,
  newest,
  NO_ROTATION,
} from '../key-state/key-state.ts';

type Context = Uses<'config' | 'keyring' | 'ports' | 'table'>;

/** The parameters of a new rotation. */
export interface NewRotation {
  readonly key: Uint8Array;
  /**
   * New members may join with a key from the `user` or the `file`, and a key from the file is never sent. The other
   * keys are random. Any other rotation also satisfies a `schedule`. A `retirement` goes to the operator's first key.
   */
  readonly source: 'user' | 'file' | 'random' | 'schedule' | 'retirement';
  readonly isRevoking: boolean;
}

/** What an operator did to the keyring. */
export type ManualChange = 'add' | 'use' | 'remove' | 'replace';

/** Hears of changes. */
export interface KeysObserver {
  /** Anything changed that belongs in the key file. */
  readonly onChange: () => void;
  /** The rotation state changed. */
  readonly onStep: () => void;
  /** A key was added at run time, or one more key could have fetched our sendable keys. */
  readonly onNews: () => void;
}

/** This member's keys and their rotation state, with every way in which they change. It sends nothing. */
export class SharedKeys {
  readonly held: HeldKeys;
  readonly #context: Context;
  readonly #observer: KeysObserver;
  readonly #adoption: Adoption;
  #configured: readonly string[];
  /** The key file, while we run on newly configured keys in its place and no member has shown which are right. */
  #setAside: StoredKeys | null = null;
  #state = NO_ROTATION;
  #lineage: readonly string[] = [];
  #members = 0;
  #usedSince = 0;
  /** Whether an operator chose the primary key and has yet to remove the others. */
  #isByHand = false;
  #isUrgent = false;
  #isChosenAtRunTime = false;

  constructor(context: Context, saved: StoredKeys | null, observer: KeysObserver) {
    this.#context = context;
    this.#observer = observer;
    this.held = new HeldKeys(context.keyring);
    this.#adoption = new Adoption(context, this.held);
    this.#usedSince = context.ports.clock.now();
    const configured = context.config.encryption.keys.map(ringKeyOf);
    this.#configured = namesOf(configured);
    if (saved !== null && replacesFile(configured, saved)) {
      this.#setAside = saved;
      this.#setRing(configured);
      this.held.merge(saved.revocations, []);
      this.#startWith(null, [...saved.ring, ...saved.admitting]);
    } else {
      this.#startWith(saved, configured);
      if (saved !== null)
        this.#setRing(followConfiguration(this.held, saved.configured, configured));
    }
    this.held.tidy(this.awaited);
  }

  /** Whether we may yet go back to the keys of the key file, which must therefore stay as it is. */
  get mayReturnToFile(): boolean {
    return this.#setAside !== null;
  }

  get state(): KeyState {
    return this.#state;
  }

  /** The keyring, primary first. */
  get ring(): readonly RingKey[] {
    return this.held.ring;
  }

  get isRotating(): boolean {
    return isUnderWay(this.#state);
  }

  /** Whether the rotation by file should go on without the members that lack the key. */
  get isUrgent(): boolean {
    return this.#isUrgent;
  }

  /** Whether the first key was chosen through `keyring`, a key file or a rotation, so that the configuration is outdated. */
  get isChosenAtRunTime(): boolean {
    return this.#isChosenAtRunTime || this.#state.isRevoking;
  }

  /** Milliseconds that the primary key has been in use, by the oldest report from any member. */
  get ageMs(): number {
    return this.#context.ports.clock.now() - this.#usedSince;
  }

  /**
   * The key to which an operator is moving this member, by file or by hand. The other keys may have leaked, so
   * until the move is complete nothing that they seal changes our keys.
   */
  get awaited(): RingKey | null {
    const { isByFile, newKey } = this.#state;
    if (isByFile && this.isRotating) return this.held.find(newKey) ?? null;
    return this.#isByHand ? (this.ring[0] ?? null) : null;
  }

  /** What other members may know. Only call it when there is a key. */
  get view(): KeyView {
    const { held } = this;
    const { isByFile, newKey, step } = this.#state;
    const isShown = (key: RingKey): boolean =>
      held.isSendable(key) && !(isByFile && key.fingerprint === newKey);
    const named = (key: RingKey): NamedKey =>
      isShown(key) ? key : { fingerprint: key.fingerprint, bytes: null };
    const other = step === 'added' ? held.find(newKey) : step === 'used' ? this.ring[1] : undefined;
    this.#members = Math.max(this.#members, this.#context.table.memberCount());
    return {
      state: this.#state,
      primary: named(this.#context.keyring.primary),
      other: other === undefined ? null : named(other),
      // While a key is awaited, a thief may have put its own among ours.
      admitting:
        this.awaited === null ? newest(held.admitting.filter(isShown), MAX_SENT_KEYS - 1) : [],
      inventory: { own: namesOf(held.own), added: held.added, exposedTo: held.exposedTo },
      revocations: new Map(newest([...held.revocations], MAX_SENT_REVOCATIONS)),
      lineage: this.#lineage,
      members: this.#members,
      ageMs: this.ageMs,
    };
  }

  /** What the key file keeps. */
  get stored(): StoredKeys {
    const { admitting, all, revocations, ring } = this.held;
    const unsent = namesOf(all.filter((key) => !this.held.isSendable(key)));
    const date = this.#context.ports.clock.wallTime?.();
    return {
      version: 2,
      state: this.#state,
      ring,
      admitting,
      sendable: namesOf(all).filter((name) => !unsent.includes(name)),
      revocations,
      lineage: this.#lineage,
      usedAt: date === undefined ? null : Math.max(0, Math.round(date - this.ageMs)),
      isByHand: this.#isByHand,
      isUrgent: this.#isUrgent,
      own: namesOf(this.held.own),
      added: this.held.added,
      exposedTo: this.held.exposedTo,
      configured: this.#configured,
    };
  }

  /** Whether we give up our current key for that of a side with which we share none. */
  yieldsTo(theirs: KeyView): boolean {
    const ours = this.view;
    if (this.held.isRevoked(ours.primary.fingerprint, theirs.revocations)) return true;
    return compareSides(theirs, ours) > 0;
  }

  /** Call it before our sendable keys go out under a key. */
  sendingUnder(seal: RingKey): void {
    if (!this.held.isSendable(seal)) this.#change(() => this.held.expose([seal.fingerprint]));
  }

  /** Decrypts with an operator's key, because a member has been told to encrypt with it. */
  decryptWith(key: RingKey): void {
    this.#change(() => this.#context.keyring.add(key.bytes));
  }

  /** Takes the revocations and former keys of a member that has our current key. */
  merge(theirs: KeyView): void {
    this.#change(() => {
      this.#adoption.learn(theirs);
      if (compareKeyStates(theirs.state, this.#state) !== 0) return;
      this.#members = Math.max(this.#members, theirs.members);
      this.#usedSince = Math.min(this.#usedSince, this.#context.ports.clock.now() - theirs.ageMs);
    });
  }

  /** Takes another member's state and current keys. @param seal - the key of its datagram @returns whether we could */
  adopt(theirs: KeyView, seal: RingKey): boolean {
    const { held } = this;
    const { state } = theirs;
    const isInstalling = isUnderWay(state) && state.isGiven;
    const isReinstated = isInstalling && theirs.primary.fingerprint === state.newKey;
    if (!isReinstated && held.isRevoked(theirs.primary.fingerprint, theirs.revocations))
      return false;
    const sendable = held.all.filter((key) => held.isSendable(key));
    const ring = this.#adoption.ringAfter(theirs, seal, this.#state);
    if (ring === null || this.#adoption.goesAgainstOperator(theirs, ring[0] as RingKey))
      return false;
    this.#change(() => {
      const [before, primary] = [this.#state, ring[0] as RingKey];
      const hasEnded = state.step === 'removed' && state.newKey === before.newKey;
      const isPast = before.step === 'used' && state.newKey !== before.newKey;
      const isRevoking = before.isRevoking && isUnderWay(before) && (hasEnded || isPast);
      const ended = [...held.all, ...held.spare].filter(
        (key) => key.fingerprint !== before.newKey && !includesKey(ring, key),
      );
      if (isRevoking) held.revoke(ended);
      // The members have finished our key file's rotation without us, and gone on to another.
      if (
        before.isByFile &&
        isSameKey(seal, this.awaited ?? undefined) &&
        state.newKey !== before.newKey
      )
        held.give(seal);
      for (const key of ring) if (includesKey(held.spare, key)) held.admit(key);
      this.#setRing(ring);
      const isKept = (key: RingKey): boolean =>
        includesKey(held.all, key) && !held.isRevoked(key.fingerprint, theirs.revocations);
      if (!held.isSendable(seal) && !sendable.some(isKept)) held.forgetExposure();
      this.#adoption.learn(theirs);
      if (isInstalling) held.reinstate(state.newKey);
      if (state.isGiven && primary.fingerprint === state.newKey) held.admit(primary);
      if (theirs.lineage !== null) this.#lineage = theirs.lineage;
      else if (state.rotation > 0) this.#extendLineage();
      this.#usedSince = this.#context.ports.clock.now() - theirs.ageMs;
      this.#state = state;
      this.#members = theirs.members;
    });
    return true;
  }

  /** Takes a newer state from the key file, which another member has written. */
  restore(saved: StoredKeys): void {
    this.#change(() => {
      this.#setRing(saved.ring);
      this.#load(saved);
    });
  }

  /** Goes back to the key file that was set aside, because a seed still has its keys and not the configured ones. */
  returnToFile(): void {
    const saved = this.#setAside;
    if (saved === null) return;
    this.#setAside = null;
    this.#configured = saved.configured;
    this.#change(() => {
      const configured = this.held.own;
      this.held.drop(configured);
      this.#setRing(saved.ring);
      this.#startWith(saved, configured);
    });
  }

  /** Gives up the key file that was set aside, because the configured keys are in use. */
  leaveFile(): void {
    if (this.#setAside === null) return;
    this.#setAside = null;
    this.held.keepSpare([]);
    this.#observer.onChange();
  }

  /** Forgets all keys and rotations, as if the process had started with these keys. For a client, which revokes nothing. */
  startOver(keys: readonly RingKey[]): void {
    this.#change(() => {
      this.held.drop(this.held.admitting);
      this.#setRing(keys);
      for (const key of keys) this.held.give(key);
      this.#lineage = [];
      this.#enter(NO_ROTATION);
    });
  }

  /** Returns a random key as long as the primary one. */
  randomKey(): Uint8Array {
    const key = new Uint8Array(this.ring[0]?.bytes.length ?? 0);
    this.#context.ports.entropy.fill(key);
    return key;
  }

  /** Begins a rotation with its first step. One by file replaces a rotation that is under way. */
  begin({ key, source, isRevoking }: NewRotation): void {
    const next = ringKeyOf(key);
    const isByFile = source === 'file' || source === 'retirement';
    const isGiven = isRevoking || isByFile || source === 'user';
    const rotation = Math.min(MAX_ROTATION, this.#state.rotation + 1);
    this.#change(() => {
      this.#context.keyring.add(key);
      this.held.reinstate(next.fingerprint);
      if (!isByFile) this.held.allowSending(next);
      this.#isUrgent = false;
      const newKey = next.fingerprint;
      this.#enter({ rotation, step: 'added', newKey, isByFile, isRevoking, isGiven });
    });
  }

  /** Puts our rotation by file ahead of a `rotateKey()` that began beside it. Otherwise each would wait for the other. */
  outbid(theirs: KeyState): void {
    const { isByFile, step } = this.#state;
    if (!isByFile || step !== 'added' || theirs.isByFile || theirs.rotation >= MAX_ROTATION) return;
    if (compareKeyStates(theirs, this.#state) > 0)
      this.#change(() => this.#enter({ rotation: theirs.rotation + 1 }));
  }

  /** Takes the next step. Call it once every member has taken the current one. */
  advance(): void {
    const { isByFile, isGiven, isRevoking, newKey, step } = this.#state;
    const next = this.held.find(newKey);
    this.#change(() => {
      if (next === undefined || !includesKey(this.ring, next)) return this.#abandon();
      const others = this.ring.filter((key) => !isSameKey(key, next));
      if (step === 'added') {
        this.#setRing([next, ...others]);
        if (isGiven) this.held.admit(next);
        this.#extendLineage();
        return this.#enter({ step: 'used' });
      }
      this.#setRing([next]);
      if (isRevoking) {
        this.held.revoke(others);
        this.held.revokeFormer();
      } else if (isByFile)
        this.held.revoke(this.held.admitting.filter((key) => this.held.isSendable(key)));
      this.#enter({ step: 'removed' });
    });
  }

  /** Aborts a rotation whose key is not in use yet. */
  stop(): void {
    this.#change(() => {
      const { newKey } = this.#state;
      this.#setRing(this.ring.filter((key, at) => at === 0 || key.fingerprint !== newKey));
      this.#abandon();
    });
  }

  /** Lets the rotation by file go on without the members that lack the key. */
  hurry(): void {
    if (!this.isRotating || !this.#state.isByFile || this.#isUrgent) return;
    this.#isUrgent = true;
    this.#observer.onChange();
    // The operator added the key in a step of its own, so the members decrypt with it already.
    const isAdded = this.held.own.length > 1 && namesOf(this.held.own).includes(this.#state.newKey);
    if (isAdded && this.#state.step === 'added') this.advance();
  }

  /**
   * Applies an operator's change to the keyring. If a key is removed while the primary key is the operator's,
   * all former keys and all keys that it could have fetched are revoked; otherwise new members still need those.
   *
   * @param named - the key to use or remove, which a rotation may have taken out of the keyring
   */
  changeManually(what: ManualChange, change: (keyring: Keyring) => void, named?: RingKey): void {
    const { held } = this;
    const { keyring } = this.#context;
    const listed = this.ring;
    this.#change(() => {
      if (named !== undefined && includesKey(held.admitting, named)) keyring.add(named.bytes);
      const before = this.ring;
      change(keyring);
      const [primary] = this.ring;
      if (primary === undefined) return;
      const removed = before.filter((key) => !this.ring.includes(key));
      const added = this.ring.filter((key) => !before.includes(key));
      const isChosen = what === 'use' || what === 'replace';
      const isNew = (key: RingKey): boolean =>
        !includesKey(held.own, key) && !held.isRevoked(key.fingerprint);
      const fresh = what === 'add' ? namesOf(added.filter(isNew)) : [];
      for (const key of isChosen ? [primary, ...added] : added) {
        held.reinstate(key.fingerprint);
        held.give(key);
      }
      held.noteAdded(fresh);
      if (isChosen) held.prefer(primary);
      if (isChosen || removed.length > 0) this.#isChosenAtRunTime = true;
      const isOwn = !held.isSendable(primary);
      if (what === 'remove') for (const key of removed) held.remove(key);
      else held.revoke(removed);
      if (isOwn && (removed.length > 0 || what === 'replace')) held.revokeFormer();
      if (isOwn && what === 'remove' && removed.length > 0 && !this.isRotating) {
        held.revoke(this.ring.filter((key) => held.isSendable(key)));
        held.tidy(null);
      }
      if (primary !== before[0]) this.#usedSince = this.#context.ports.clock.now();
      if (isChosen) this.#isByHand = isOwn;
      if (isChosen && primary.fingerprint !== this.#state.newKey) this.#abandon();
      if (isChosen && this.ring.length === 1 && this.isRotating) this.#enter({ step: 'removed' });
      if (this.ring === listed) return;
      const keys = this.ring.map(({ fingerprint }) => fingerprint);
      const fields = { change: what, primary: primary.fingerprint, keys };
      this.#context.ports.logger.info(fields, 'the keyring was changed by hand');
    });
  }

  /** Runs a change and tells the observer what it amounts to. */
  #change(change: () => void): void {
    const { held } = this;
    const [ring, state, isByHand] = [this.ring, this.#state, this.#isByHand];
    const { added, changes, exposedTo } = held;
    change();
    if (!this.isRotating) this.#isUrgent = false;
    held.tidy(this.awaited);
    if (held.all.length === 1) this.#isByHand = false;
    const isStep = state !== this.#state;
    if (isStep) {
      const { newKey: key, rotation, step } = this.#state;
      this.#context.ports.logger.info({ rotation, step, key }, 'the cluster keys changed');
      this.#observer.onStep();
    }
    const isSame = ring === this.ring && changes === held.changes && isByHand === this.#isByHand;
    if (isStep || ring !== this.ring) this.leaveFile();
    if (isStep || !isSame) this.#observer.onChange();
    const isExposed = held.exposedTo.some((name) => !exposedTo.includes(name));
    if (isExposed || held.added.length > added.length) this.#observer.onNews();
  }

  /** Takes the keyring's keys for the operator's, unless the key file says that a rotation brought them. */
  #startWith(saved: StoredKeys | null, spare: readonly RingKey[]): void {
    const { held } = this;
    if (saved !== null) this.#load(saved);
    const isOperators = ({ fingerprint }: RingKey): boolean =>
      this.#state.rotation === 0 || (saved?.version === 2 && fingerprint !== this.#state.newKey);
    for (const key of this.ring) if (isOperators(key) && !held.isSendable(key)) held.admit(key);
    const [primary] = this.ring;
    if (primary !== undefined && includesKey(held.own, primary) && !held.isSendable(primary))
      held.prefer(primary);
    held.keepSpare(spare);
  }

  #load(saved: StoredKeys): void {
    const { clock } = this.#context.ports;
    for (const key of [...saved.ring, ...saved.admitting]) {
      if (saved.sendable.includes(key.fingerprint)) this.held.allowSending(key);
    }
    this.held.merge(saved.revocations, []);
    for (const name of saved.own) {
      const key = saved.admitting.find(({ fingerprint }) => fingerprint === name);
      if (key !== undefined) this.held.give(key);
    }
    for (const key of saved.admitting) this.held.admit(key);
    this.held.noteAdded(saved.added);
    this.held.expose(saved.exposedTo);
    this.#state = saved.state;
    this.#lineage = saved.lineage;
    this.#isByHand = saved.isByHand;
    this.#isUrgent = saved.isUrgent && this.isRotating;
    const ageMs = saved.usedAt === null ? 0 : (clock.wallTime?.() ?? 0) - saved.usedAt;
    this.#usedSince = clock.now() - Math.max(0, ageMs);
  }

  #enter(change: Partial<KeyState>): void {
    this.#state = { ...this.#state, ...change };
    this.#members = 0;
  }

  /** Ends a rotation that is under way, with the keys as they are. */
  #abandon(): void {
    if (!this.isRotating) return;
    this.#enter({ step: this.#state.step === 'added' ? 'stopped' : 'removed', isRevoking: false });
  }

  #setRing(keys: readonly RingKey[]): void {
    const primary = keys[0] as RingKey;
    const isSwitch = !isSameKey(primary, this.ring[0]);
    const isKept =
      keys.every((key) => includesKey(this.ring, key)) &&
      this.ring.every((key) => includesKey(keys, key));
    if (isKept && !isSwitch) return;
    const bytes = keys.map((key) => key.bytes);
    this.#context.keyring.replace(bytes, primary.bytes);
    if (!isSwitch) return;
    this.#usedSince = this.#context.ports.clock.now();
    this.#isByHand = false;
  }

  #extendLineage(): void {
    const name = lineageName(this.#context.keyring.primary.fingerprint);
    if (this.#lineage.at(-1) !== name)
      this.#lineage = newest([...this.#lineage, name], MAX_LINEAGE);
  }
}

import type { RingKey } from '../../codec/index.ts';
import { equalBytes } from '../../codec/index.ts';
import type { GossipError, Timer } from '../../runtime/index.ts';
import { closedError, randomFraction, StateError } from '../../runtime/index.ts';
import { isMember, listed } from '../../memberlist/index.ts';
import type { MemberRecord, Uses } from '../../memberlist/index.ts';
import type { KeyTransport } from './key-transport.ts';
import type { KeyMessage } from '../key-state/key-message.ts';
import { isRetiring, MAX_ROTATION } from '../key-state/key-message.ts';
import type { NewRotation } from '../key-state/on-rotation.ts';
import { otherStepSeals, stepSeal } from '../key-state/outgoing.ts';
import { isRevoked, keysWith, namesOf as fingerprintsOf, primaryKey } from '../key-state/state.ts';
import type { MajorityContext } from './majority.ts';
import { noMajority, OUTNUMBERED_MS } from './majority.ts';
import type { Change } from './one-change.ts';
import { changesTo, changeUnderWay, clash, latestChange } from './one-change.ts';
import type { KeyStore } from './key-store.ts';
import type { WarnContext } from '../warnings.ts';

type Context = Uses<'delegates' | 'ports' | 'table'> & WarnContext & MajorityContext;

/** The result of a key rotation. */
export interface KeyRotationResult {
  /** The new key's fingerprint, as shown by `keyring.list()`. */
  readonly fingerprint: string;
  /**
   * Names of members that missed the rotation because they were suspended or unreachable. They get the new
   * key when they return, unless the rotation revoked their keys.
   */
  readonly missing: readonly string[];
}

/** A rotation requested on this node. */
interface Order extends NewRotation {
  readonly newKey: string;
  /** The key that encrypted at the call. A process that has just joined may hear only later of the change that led to it. */
  readonly oldKey: string;
  readonly done: (error: GossipError | null) => void;
  /** Must succeed before each attempt, because a rival may have overwritten what it saved for the last one. */
  readonly prepare: (() => Promise<void>) | null;
  preparation: 'due' | 'running' | 'done';
  /** The rotation number; null before it starts, or after it lost to a concurrent rotation. */
  rotation: number | null;
  /** Whether the new key is now the primary, and the old keys are revoked if they are meant to be. */
  isDone: boolean;
}

/**
 * Takes the cluster through the steps of a rotation (`key-state/key-message.ts` lists them).
 *
 * Invariant: no member takes a step until all have taken the previous one, so members can always decrypt each other's
 * traffic. Only the rotations for which `#stepTimeoutMs()` sets a limit go on without a silent member. A process that
 * joins or restarts in the middle of a long step is told of the step, but is not waited for. Otherwise a process in a
 * crash loop would hold up the step for ever.
 *
 * One member coordinates. It sends its state to each member until that member echoes it, then takes the next step.
 * There is no election: any member takes over if the coordinator is silent for a few seconds. Two coordinators are
 * harmless, since they send the same state. The coordinator does not wait for members that are gone. They
 * request the keys when they return (`key-requests.ts`).
 */
export class RotationCoordinator {
  readonly #context: Context;
  readonly #store: KeyStore;
  readonly #transport: KeyTransport;
  readonly #orders = new Set<Order>();
  /** Every member seen while coordinating, with the token that identifies its replies. */
  readonly #tokens = new Map<MemberRecord, number>();
  /** By token, the members that have reached our state, and whether each has said that it sees no majority. */
  readonly #followed = new Map<number, boolean>();
  /**
   * The members for which the step waits. Each is stored with its start id, which changes at a restart, so that the
   * step does not wait for a restarted process.
   */
  #awaited: ReadonlyMap<MemberRecord, Uint8Array> | null = null;
  /** Members still to contact in this round. */
  #round: MemberRecord[] = [];
  /**
   * The streams of this step to members that did not answer packets, each with its start time and the functions that end
   * them.
   */
  readonly #streams = new Map<MemberRecord, { readonly at: number; ends: (() => void)[] }>();
  #rounds = 0;
  #hasTakenOver = false;
  /** The clock time since which we have lacked a majority for a revocation. */
  #outnumberedSince = Infinity;
  /**
   * The next four fields are the clock times of the last change of the rotation's state, the last message from another
   * coordinator, our last round of sends, and our last round that went to all members.
   */
  #changedAt = 0;
  #coordinatorSeenAt = 0;
  #sentAt = 0;
  #sentToAllAt = 0;
  /** A random factor from 1 to 2, so that members do not all take over at once. */
  #takeoverJitter = 1;
  #timer: Timer | null = null;
  /** The running calls of `save`, and when each began. */
  readonly #saves = new Set<{ readonly at: number; readonly work: Promise<void> }>();
  #maySave = true;

  constructor(context: Context, store: KeyStore, transport: KeyTransport) {
    this.#context = context;
    this.#transport = transport;
    this.#store = store;
  }

  /**
   * Queues a rotation behind any that are in progress.
   *
   * @throws StateError with `ERR_ROTATION_BLOCKED` if it contradicts another change of key
   */
  order(rotation: NewRotation, done: Order['done'], prepare: Order['prepare'] = null): Order {
    const { keys } = this.#store;
    const order: Order = {
      ...rotation,
      newKey: rotation.key.fingerprint,
      oldKey: primaryKey(keys).fingerprint,
      done,
      prepare,
      preparation: 'due',
      rotation: null,
      isDone: false,
    };
    const error = clashOf(order, [
      ...[...this.#orders].filter(isChange),
      ...changeUnderWay(keys),
      ...changesTo(fingerprintsOf(keysWith(keys, 'added')), order.newKey),
    ]);
    if (error !== null) throw error;
    if (this.#orders.size === 0) this.#outnumberedSince = Infinity;
    this.#orders.add(order);
    this.#scheduleTurn(0);
    return order;
  }

  /**
   * Whether this member is writing the store. It then confirms no step and takes none, so that the last list of another
   * controller arrives after ours. That list is right even if we die before we can correct our own.
   */
  get isSaving(): boolean {
    return [...this.#saves].some(({ at }) => this.#context.ports.clock.now() - at < SAVING_MS);
  }

  /** Runs a write. If it fails, the store may lack the key of the rotation that it has held up, so we abort that. */
  async saving(write: () => Promise<void>): Promise<void> {
    if (!this.#maySave) throw closedError();
    const save = { at: this.#context.ports.clock.now(), work: write() };
    this.#saves.add(save);
    const onFailure = (error: unknown): never => {
      if (this.#maySave && !this.#store.keys.state.isByFile) this.#abort();
      throw error;
    };
    await save.work.catch(onFailure).finally(() => this.#saves.delete(save));
  }

  /**
   * Allows no further write, because a member that is gone can neither hold up another controller nor correct its list.
   *
   * @returns the end of the running writes, if there are any
   */
  endSaves(): Promise<unknown> | null {
    this.#maySave = false;
    return this.isSaving ? Promise.allSettled([...this.#saves].map(({ work }) => work)) : null;
  }

  /** Rotates to a random key on the member's own account, unless that is under way. A failure raises a warning. */
  renew(source: 'request' | 'schedule'): void {
    if (this.#store.isRotating || [...this.#orders].some((it) => it.source === source)) return;
    this.order({ key: this.#store.randomKey(), source, isRevoking: false }, (error) => {
      if (error !== null) this.#context.warn.rotationFailed('failed', error.message, error.fields);
    });
  }

  /** Stops waiting, and aborts the rotation if its key is not in use yet. */
  cancel(order: Order): void {
    this.#orders.delete(order);
    if (this.#isOurs(order)) this.#abort();
  }

  /**
   * Returns the result so far. If another member's rotation has taken the place of ours, the confirmations go to that
   * member, so we cannot tell who lags. Only a member that fails its probes then counts as missing.
   */
  resultOf(order: Order): KeyRotationResult {
    const getsConfirmations = this.#isOurs(order) || (this.#hasTakenOver && !order.isDone);
    const missing = this.#late().filter(({ state }) => getsConfirmations || state !== 'alive');
    return Object.freeze({ fingerprint: order.newKey, missing: Object.freeze(namesOf(missing)) });
  }

  /** Called after the state changes, locally or through a peer's message. */
  changed(): void {
    const { clock, random } = this.#context.ports;
    this.#changedAt = clock.now();
    this.#coordinatorSeenAt = this.#changedAt;
    this.#sentAt = -Infinity;
    this.#sentToAllAt = -Infinity;
    this.#takeoverJitter = 1 + randomFraction(random);
    this.#round = [];
    this.#rounds = 0;
    this.#awaited = null;
    this.#outnumberedSince = Infinity;
    this.#endStreams();
    const { newKey, step } = this.#store.keys.state;
    for (const order of this.#orders) {
      const isGoingOn = this.#isOurs(order) && step !== 'stopped';
      if (isGoingOn) order.isDone = order.isRevoking ? step === 'removed' : step !== 'added';
      else if (order.isDone || order.source === 'schedule' || order.source === 'request')
        this.#finish(order);
      else {
        if (order.rotation !== null) order.preparation = 'due';
        order.rotation = null;
        const isPast = step === 'removed' && newKey === order.oldKey;
        const error = isPast ? null : clashOf(order, latestChange(this.#store.keys));
        if (error !== null) this.#finish(order, error);
      }
    }
    this.#followed.clear();
    this.#scheduleTurn(0);
  }

  /** Coordinates the rotation that is under way, without waiting for another coordinator. */
  takeOver(): void {
    this.#hasTakenOver = true;
  }

  /** Yields to a coordinator that is further ahead. */
  overtaken(): void {
    this.#hasTakenOver = false;
  }

  /** Notes that a member has reached our state. Its answer may show a change of key that our revocation would end. */
  confirmed({ inventory, isOutnumbered = false, token }: KeyMessage): void {
    if (token < this.#tokens.size) this.#followed.set(token, isOutnumbered);
    const { keys } = this.#store;
    const order = [...this.#orders].find((each) => this.#isOurs(each));
    if (order === undefined || keys.state.step !== 'added') return;
    const added = inventory.added.filter((it) => !isRevoked(keys, it));
    const error = clashOf(order, changesTo(added, order.newKey));
    if (error === null) return;
    this.#finish(order, error);
    this.#abort();
  }

  /** Notes that another member coordinates the current step. */
  sawCoordinator(): void {
    this.#coordinatorSeenAt = this.#context.ports.clock.now();
  }

  stop(): void {
    this.#maySave = false;
    this.#timer?.cancel();
    this.#endStreams();
    this.#orders.clear();
    this.#hasTakenOver = false;
  }

  /** Schedules the next call of `#turn()`, which begins or drives a rotation, if there is work to do. */
  #scheduleTurn(delayMs: number): void {
    this.#timer?.cancel();
    if (this.#orders.size === 0 && !this.#store.isRotating && !this.#hasTakenOver)
      return this.#endStreams();
    this.#timer = this.#context.ports.clock.schedule(delayMs, () => this.#turn());
  }

  #turn(): void {
    // Schedule first, so that a state change below can bring the next turn forward.
    this.#scheduleTurn(this.#scaled(TURN_MS));
    if (this.isSaving) return;
    const [order] = this.#orders;
    if (order?.rotation === null && !this.#store.isRotating) this.#begin(order);
    else if (this.#isCoordinating()) this.#coordinate();
    if (this.#round.length > 0) this.#scheduleTurn(NEXT_BATCH_MS);
  }

  /** We coordinate rotations requested here, and those whose coordinator has gone silent. */
  #isCoordinating(): boolean {
    if (this.#store.keys.isUrgent) this.#hasTakenOver = true;
    if ([...this.#orders].some((order) => this.#isOurs(order))) return true;
    // If a rotation is queued here, we take over a step that makes no progress, even if its coordinator still sends.
    const since = this.#orders.size > 0 ? this.#changedAt : this.#coordinatorSeenAt;
    const silenceMs = this.#context.ports.clock.now() - since;
    const isAbandoned = silenceMs > 3 * this.#takeoverJitter * this.#scaled(FULL_ROUND_MS);
    if (isAbandoned && this.#store.isRotating) this.#hasTakenOver = true;
    return this.#hasTakenOver;
  }

  #begin(order: Order): void {
    const unable = this.#unable();
    if (unable.length > 0) return this.#refuse(unable);
    if (order.isRevoking && !this.#context.absent.isMajority()) return this.#outnumbered();
    if (order.prepare !== null && order.preparation !== 'done') return this.#prepare(order);
    this.#tokens.clear();
    order.rotation = Math.min(MAX_ROTATION, this.#store.keys.state.rotation + 1);
    const { isRevoking, key, source } = order;
    this.#store.apply({ type: 'begin', key, source, isRevoking });
  }

  #prepare(order: Order): void {
    if (order.preparation === 'running') return;
    order.preparation = 'running';
    order.prepare?.().then(
      () => {
        order.preparation = 'done';
        if (!this.#maySave) this.#finish(order, closedError());
        else if (this.#orders.has(order)) this.#scheduleTurn(0);
      },
      (error: unknown) => this.#finish(order, error as GossipError),
    );
  }

  #coordinate(): void {
    const { isByFile, step } = this.#store.keys.state;
    const members = this.#context.table.peers();
    for (const record of members) {
      if (!this.#tokens.has(record)) this.#tokens.set(record, this.#tokens.size);
    }
    const unable = this.#unable();
    const isBlocked = step === 'added' && unable.length > 0;
    if (isBlocked && !isByFile) return this.#refuse(unable);
    // An answer from before the news of a failure does not say whether its sender still sees a majority.
    // So the members answer anew, and get the time for that even if the step is overdue.
    const failureAgeMs = this.#needsMajority() ? this.#failureAgeMs() : Infinity;
    if (failureAgeMs < NEWS_MS) this.#followed.clear();
    const able = members.filter((record) => !unable.includes(record));
    const late = able.filter((record) => this.#isLate(record));
    const isOverdue =
      this.#stepAgeMs() >= this.#stepTimeoutMs() &&
      failureAgeMs >= NEWS_MS + this.#scaled(FULL_ROUND_MS);
    // A rotation by file waits for new processes too, because they may lack the new key, and nobody may send it to
    // them.
    const isOpen = isByFile || this.#stepAgeMs() < LATECOMER_MS;
    if (isOpen || this.#awaited === null)
      this.#awaited = new Map([...this.#tokens.keys()].map((record) => [record, record.startId]));
    const isWaiting = late.some((record) => this.#isAwaited(record));
    if ((isWaiting || isBlocked) && !isOverdue) return this.#sendState(able, late);
    if (this.#lacksMajority()) {
      this.#sendState(able, late);
      return this.#outnumbered();
    }
    if (this.#store.isRotating) {
      this.#store.apply({ type: 'advance' });
      return;
    }
    this.#hasTakenOver = false;
    for (const order of this.#orders) if (this.#isOurs(order)) this.#finish(order);
    this.#tokens.clear();
  }

  /** A revocation needs a majority at each step until the old key is removed. An urgent one needs it even then. */
  #needsMajority(): boolean {
    const { isUrgent, state } = this.#store.keys;
    return state.isRevoking && (state.step === 'added' || state.step === 'used' || isUrgent);
  }

  /** Whether too few members take part in a revocation. Those that are alive but lack the key count too. */
  #lacksMajority(): boolean {
    if (!this.#needsMajority()) return false;
    const present = this.#context.table
      .peers()
      .filter((it) => it.state === 'alive' || !this.#isLate(it));
    return !this.#context.absent.isMajority(present.length + 1) || this.#doubters().length > 0;
  }

  #doubters(): readonly string[] {
    return namesOf(
      this.#context.table.peers().filter((it) => this.#followed.get(this.#tokens.get(it) ?? -1)),
    );
  }

  /** A revocation by file waits for a majority. Any other fails, after a moment in which closed ports can be found. */
  #outnumbered(): void {
    const now = this.#context.ports.clock.now();
    this.#outnumberedSince = Math.min(this.#outnumberedSince, now);
    if (now - this.#outnumberedSince < OUTNUMBERED_MS) return;
    const error = noMajority(this.#context, this.#doubters());
    if (this.#store.isRotating && this.#store.keys.state.isByFile)
      return this.#context.warn.rotationFailed('majority', error.message, error.fields);
    this.#abort();
    for (const order of this.#orders) if (order.isRevoking) this.#finish(order, error);
  }

  /** How long a step waits for a member that is alive. */
  #stepTimeoutMs(): number {
    const { isUrgent, state } = this.#store.keys;
    if (isRetiring(state)) return RETIRING_MS;
    if (isUrgent) return URGENT_MS;
    const isRequested = [...this.#orders].some(
      (order) => order.source === 'request' && this.#isOurs(order),
    );
    return isRequested && state.step === 'added' ? REQUESTED_MS : Infinity;
  }

  /** Sends our state to lagging members, and periodically to all so that none of them takes over. */
  #sendState(members: readonly MemberRecord[], late: readonly MemberRecord[]): void {
    const now = this.#context.ports.clock.now();
    if (this.#round.length === 0) {
      // At the first step each member fetches the new key from us, and repeating the step would only slow that down.
      const isFetched = this.#rounds === 1 && this.#store.keys.state.step === 'added';
      const fetchesMs = isFetched ? Math.min(members.length * FETCH_MS, REQUESTED_MS / 2) : 0;
      if (now - this.#sentAt < Math.max(this.#scaled(ROUND_MS), fetchesMs)) return;
      const isForAll = now - this.#sentToAllAt >= this.#scaled(FULL_ROUND_MS);
      this.#round = [...(isForAll ? members : late)];
      this.#rounds += 1;
      this.#sentAt = now;
      if (isForAll) this.#sentToAllAt = now;
    }
    if (this.#stepAgeMs() >= LATE_MS && !this.#lacksMajority()) {
      const { newKey, isByFile } = this.#store.keys.state;
      this.#context.warn.rotationWaits(newKey, isByFile, () =>
        namesOf(this.#late().filter(isMember)),
      );
    }
    const key = stepSeal(this.#store.keys, this.#rounds % 3 === 0);
    const otherKeys = this.#otherSeals(key);
    for (const record of this.#round.splice(0, BATCH_MEMBERS)) {
      const token = this.#tokens.get(record) ?? 0;
      this.#transport.send(record.address, { key }, 'step', token);
      if (this.#rounds === 1 || !this.#isLate(record)) continue;
      // A member that stays silent may accept steps only under the key that `keyring.use()` chose there.
      for (const own of otherKeys)
        this.#transport.send(record.address, { key: own }, 'step', token);
      // The member may also be silent because its UDP is blocked.
      if (this.#stepAgeMs() >= STREAM_AFTER_MS) this.#stream(record, token);
    }
  }

  /**
   * Returns the operator's other keys, under which we also send a step to a silent member. Encrypting a step with the
   * operator's new key vouches for the rotation, which a thief of the old key may have begun. So the list is empty
   * unless a rotation was requested on this member.
   */
  #otherSeals(used: RingKey): readonly RingKey[] {
    return this.#orders.size === 0 ? [] : otherStepSeals(this.#store.keys, used);
  }

  /**
   * Sends our state over streams, unless the last ones to that member may still bring an answer. A stream carries one
   * datagram, so we open one for each key under which the member may accept the step.
   */
  #stream(record: MemberRecord, token: number): void {
    const at = this.#context.ports.clock.now();
    const last = this.#streams.get(record);
    if (last !== undefined && at - last.at < this.#scaled(STREAM_MS)) return;
    for (const end of last?.ends ?? []) end();
    const key = stepSeal(this.#store.keys, false);
    const ends = [key, ...this.#otherSeals(key)].map((seal) =>
      this.#transport.stream(record.address, seal, 'step', token),
    );
    this.#streams.set(record, { at, ends });
  }

  #endStreams(): void {
    for (const { ends } of this.#streams.values()) for (const end of ends) end();
    this.#streams.clear();
  }

  /** Aborts the rotation and keeps the current key. */
  #refuse(unable: readonly MemberRecord[]): void {
    const members = namesOf(unable);
    const text = `${listed(members)} cannot take part in a key rotation (another program, such as Go's memberlist), so the old key stays: change the key in the three steps of docs/run/keys.md`;
    this.#abort();
    const error = new StateError('ERR_ROTATION_BLOCKED', text, { members });
    for (const order of this.#orders) this.#finish(order, error);
  }

  /**
   * Aborts the rotation if its key is not in use yet. It tells all members at once, because the caller may exit on its
   * error, and they would then finish the rotation.
   */
  #abort(): void {
    if (this.#store.keys.state.step !== 'added') return;
    this.#hasTakenOver = true;
    this.#store.apply({ type: 'stop' });
    this.#coordinate();
  }

  #finish(order: Order, error: GossipError | null = null): void {
    this.#orders.delete(order);
    order.done(error);
  }

  /** Returns the members seen while coordinating that have not reached our state, including dead ones. */
  #late(): readonly MemberRecord[] {
    const all = [...this.#tokens.keys()];
    return all.filter((record) => this.#isLate(record) && record.state !== 'left');
  }

  #isAwaited(record: MemberRecord): boolean {
    const startId = this.#awaited?.get(record);
    return startId !== undefined && equalBytes(startId, record.startId);
  }

  #isLate(record: MemberRecord): boolean {
    return !this.#followed.has(this.#tokens.get(record) ?? -1);
  }

  /** Returns the members that do not support rotation. */
  #unable(): readonly MemberRecord[] {
    const { user } = this.#context.delegates;
    return this.#context.table
      .peers()
      .filter(({ metadata }) => user?.followsKeyRotation?.(metadata) === false);
  }

  #isOurs(order: Order): boolean {
    const { isRevoking, newKey, rotation } = this.#store.keys.state;
    const isSame = order.rotation === rotation && order.newKey === newKey;
    return isSame && (isRevoking || !order.isRevoking);
  }

  /**
   * Returns an interval that grows with the age of the step: a tenth of that age, within the given bounds. A step can
   * take days if the operator distributes the key by file.
   */
  #scaled([minMs, maxMs]: readonly [number, number]): number {
    return Math.min(maxMs, Math.max(minMs, this.#stepAgeMs() / 10));
  }

  /** How long ago the latest of the members that take part was declared dead. */
  #failureAgeMs(): number {
    const dead = [...this.#tokens.keys()].filter(({ state }) => state === 'dead');
    const latest = dead.reduce((time, it) => Math.max(time, it.stateChangedAt), -Infinity);
    return this.#context.ports.clock.now() - latest;
  }

  #stepAgeMs(): number {
    return this.#context.ports.clock.now() - this.#changedAt;
  }
}

function isChange({ isRevoking, source }: Order): boolean {
  return isRevoking || source === 'user';
}

function clashOf(order: Order, others: readonly Change[]): GossipError | null {
  return isChange(order) ? clash(order, others) : null;
}

function namesOf(records: readonly MemberRecord[]): readonly string[] {
  return records.map(({ name }) => name).sort();
}

/** Minimum and maximum milliseconds between turns, between rounds, and between rounds to all members. */
const TURN_MS = [20, 1000] as const;
const ROUND_MS = [50, 5000] as const;
const FULL_ROUND_MS = [1000, 30_000] as const;
/**
 * A step does not wait for a member that joins more than this long after the step began. If such a member misses the
 * new key, it asks for it.
 */
const LATECOMER_MS = 500;
/**
 * When a step first tries a stream to a silent member, and the minimum and maximum milliseconds between such streams.
 */
const STREAM_AFTER_MS = 1000;
const STREAM_MS = [2000, 30_000] as const;
/** A step that takes this long raises a warning. A dead member is detected sooner. */
const LATE_MS = 30_000;
/**
 * How long each step waits for silent members if the rotation is urgent, that is, if it may go on without the members
 * that lack its key (`hurry()` in `key-state/on-rotation.ts`).
 */
const URGENT_MS = 10_000;
/**
 * How long a retirement (`key-survey.ts`) waits at each step. It is short, because the retirement has just polled all
 * members.
 */
const RETIRING_MS = 1500;
/**
 * How long the first step waits for a member if a joining process needs the new key (`key-renewal.ts`). That process
 * gives up after 1.6 s, so the rotation cannot wait until a crashed member is declared dead.
 */
const REQUESTED_MS = 600;
/** Every member has heard of a failure after this time. It is longer than the longest turn. */
const NEWS_MS = 1500;
/** How long one call of `save` may hold up the rotations of others, or its member's stop. */
export const SAVING_MS = 20_000;
/** What serving one member's stream for the new key may take. */
const FETCH_MS = 3;
/** Members contacted per turn of the event loop, and the delay between those batches. */
const BATCH_MEMBERS = 64;
const NEXT_BATCH_MS = 5;

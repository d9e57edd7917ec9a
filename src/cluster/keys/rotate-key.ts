import type { RingKey } from '../../codec/index.ts';
import { readNewKey, requireKey, ringKeyOf, wireKeyLengths } from '../../codec/index.ts';
import type { GossipError, Waiters, WaitOptions } from '../../runtime/index.ts';
import {
  checkFields,
  checkWait,
  inContext,
  isBytes,
  messageOf,
  StateError,
  TimeoutError,
} from '../../runtime/index.ts';
import type { NewRotation } from '../key-state/on-rotation.ts';
import type { KeyState } from '../key-state/state.ts';
import {
  findKey,
  includesKey,
  isSameKey,
  isSameList,
  keysWith,
  operatorKeys,
  without,
} from '../key-state/state.ts';
import type { Uses } from '../../memberlist/index.ts';
import { keyText } from './key-file-text.ts';
import type { KeysContext } from './key-manager.ts';
import type { KeyRotationResult } from './rotation-coordinator.ts';
import { assertNotRevoked, changesTo, clash, latestChange } from './one-change.ts';
import { listed } from '../../memberlist/index.ts';

/** Options for rotating the cluster's key. */
export interface RotateKeyOptions extends WaitOptions {
  /**
   * The new key, in the format of `encryption.keys`. New members can then join with it. If omitted, a
   * random key is generated that only the members and `save` know. A revocation with `save` instead finishes a change
   * for which all members have been given a new key.
   */
  readonly key?: Uint8Array | string;
  /**
   * Whether to revoke all older keys once the new key is in use. With `false`, a process with an old key can still join,
   * and fetches the current one. `true` needs a majority of the members. It also needs `key`, `save`, or an
   * `encryption.keyFile` beside which this member can write, because no new member could join otherwise.
   */
  readonly revoke: boolean;
  /**
   * Stores the list of keys that processes start with, in the format of `encryption.keys`. It is awaited with the present
   * keys and the new one before any member gets that key, and with the new key alone at the end. If another change of
   * key overlaps this one, the last list has the key that has won. It fails by rejecting, or with a
   * response whose `ok` is false or whose status is 400 or more, also inside `Promise.all()`. It needs a process that has met
   * another member, or is its own only seed.
   */
  readonly save?: (keys: string[]) => unknown;
}

/** What a rotation asks the other members. */
interface Questions {
  confirmSaving(): Promise<void>;
  addedKeys(): Promise<Record<'byAll' | 'bySome', readonly string[]>>;
}

/**
 * Rotates the key and waits until every member has switched or the timeout expires.
 *
 * @throws the same errors as the member's `rotateKey`
 */
export async function rotateKey(
  context: Uses<'config' | 'loopHealth' | 'ports'> & KeysContext,
  waiters: Waiters,
  questions: Questions,
  options = {} as RotateKeyOptions,
): Promise<KeyRotationResult> {
  if (isBytes(options) || typeof (options as unknown) === 'string') {
    const text =
      'rotateKey takes options: call rotateKey({ key, revoke }), and leave out key for a random one';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'options' });
  }
  checkWait(options);
  checkFields('rotateKey', options, ['key', 'revoke', 'save', 'signal', 'timeoutMs']);
  const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const { coordinator, store } = context.keyManager;
  const wait = { signal, timeoutMs };
  let rotation = newRotation(context, options);
  const isJob = options.revoke && options.key === undefined && options.save !== undefined;
  if (isJob && operatorKeys(store.keys).length > 1) {
    const added = await waiters.track('a key rotation', questions.addedKeys(), wait);
    rotation = finishing(rotation, added, store.keys);
  }
  const { key } = rotation;
  const save = options.save && inContext(options.save);
  let firstSave: Promise<void> | undefined;
  let correction: Promise<void> | undefined;
  const saveList = async (keys: readonly RingKey[], outcome: string): Promise<void> =>
    save && coordinator.saving(async () => saveKeys(save, keys, outcome));
  /** The latest long stall of this process when the members last agreed to a save. */
  let stallAtConsent = context.loopHealth.lastLong;
  const confirmSaving = async (): Promise<void> => {
    await questions.confirmSaving();
    stallAtConsent = context.loopHealth.lastLong;
  };
  const prepare = async (): Promise<void> => {
    if (save === undefined) return requireWritableKeyFile(context);
    // To save a list that lacks a key of the other side locks that side out, as a revocation does.
    await confirmSaving();
    if (waiter.isOpen) await (firstSave = saveList(listTowards(store.keys, key), UNCHANGED));
  };
  const mustPrepare = save !== undefined || (rotation.isRevoking && rotation.source === 'random');
  const onDone = (error: GossipError | null): void => {
    if (error === null) return waiter.resolve(coordinator.resultOf(order));
    // Our first list may have overwritten the key of the change that has won. That change waits from now until we have corrected it.
    if (firstSave !== undefined && 'fingerprint' in error.fields)
      correction = coordinator.saving(saveLast);
    waiter.reject(error);
  };
  const order = coordinator.order(rotation, onDone, mustPrepare ? prepare : null);
  const timer = context.ports.clock.schedule(timeoutMs, () => {
    if (order.isDone) return waiter.resolve(coordinator.resultOf(order));
    const { missing } = coordinator.resultOf(order);
    const obstacle = store.isRotating
      ? 'another rotation is under way'
      : 'no majority of the members is in reach';
    const cause = order.preparation === 'running' ? 'the key is not saved yet' : obstacle;
    const outcome = isSameKey(key, store.keys.ring[0])
      ? 'it is in use, but the old key is revoked only once they answer or fail'
      : 'the old key stays in use, unless a member misses that news and finishes the rotation';
    const who =
      missing.length === 0
        ? `${cause}; ${UNCHANGED}`
        : `${listed(missing)} did not confirm the new key, which needs TCP; ${outcome}, so check with networkdb keys`;
    const text = `the key was not rotated within ${timeoutMs} ms: ${who}`;
    waiter.reject(new TimeoutError('ERR_TIMEOUT', text, { timeoutMs, missing }));
  });
  const waiter = waiters.create<KeyRotationResult>('a key rotation', { signal }, () => {
    timer.cancel();
    coordinator.cancel(order);
  });
  // Another controller may share the store, so save until the keys have not changed during a save.
  const saveCurrent = async (): Promise<undefined> => {
    await firstSave;
    for (let saved: RingKey[] = []; firstSave !== undefined;) {
      // Another change may have gone on without us while we were frozen.
      if (context.loopHealth.lastLong !== stallAtConsent) await confirmSaving();
      const wanted = wantedList(store.keys, key);
      if (isSameList(saved, wanted)) return;
      await saveList(
        (saved = wanted),
        'the stored list is outdated, and may not let a new member join: call again with the same key',
      );
    }
  };
  const saveLast = async () => waiters.track('the last call of save()', saveCurrent(), wait);
  const result = await waiter.promise.catch(async (error: unknown) => {
    if (correction !== undefined) await correction;
    // A write that is still under way may land on the list of a later change.
    else if (order.preparation === 'running') saveCurrent().catch(() => undefined);
    throw error;
  });
  const { file } = context.keyManager;
  /** The rotation is over, so the end of this member only ends the wait. */
  const whileOpen = (work: Promise<void>) =>
    waiters.track('a key rotation', work).catch(() => false);
  const isSaved = file && whileOpen(new Promise((resolve) => file.afterWrites(resolve)));
  if (firstSave === undefined) return isSaved?.then(() => result) ?? result;
  // A partition may have begun meanwhile, and the larger side then still needs the old key.
  const mayEnd = rotation.isRevoking || (await whileOpen(confirmSaving()));
  if (mayEnd !== false) await saveLast();
  await isSaved;
  return result;
}

/**
 * The first list of a job that has died looks like the operator's step 1 once it is in the key files. So the next job takes
 * step 2, which suits both: the added key stays the new one, and is not sent.
 */
function finishing(
  fresh: NewRotation,
  { byAll, bySome }: Awaited<ReturnType<Questions['addedKeys']>>,
  keys: KeyState,
): NewRotation {
  const secret = without(operatorKeys(keys), keys.sendable);
  const key = secret.find(({ fingerprint }) => byAll.includes(fingerprint));
  const next: NewRotation = key === undefined ? fresh : { key, source: 'file', isRevoking: true };
  const newKey = next.key.fingerprint;
  const error = clash({ newKey, isRevoking: true }, changesTo(bySome, newKey));
  if (error !== null) throw error;
  return next;
}

/** The keys with which processes are meant to join: that of the latest `rotateKey({ key })`, or else the operator's. */
function presentKeys(keys: KeyState): RingKey[] {
  // A rotation's key can be a learnt one before the members use it, and after the rotation was aborted.
  const { newKey, step } = keys.state;
  const isUnused = step === 'added' || step === 'stopped';
  const learnt = keysWith(keys, 'learnt').filter((it) => !isUnused || it.fingerprint !== newKey);
  return learnt.length > 0 ? learnt.slice(-1) : operatorKeys(keys);
}

function listTowards(keys: KeyState, next: RingKey): RingKey[] {
  return [...without(presentKeys(keys), [next]), next];
}

/** What the store should hold now that our change has ended, whether it or another one has won. */
function wantedList(keys: KeyState, ours: RingKey): RingKey[] {
  const [next] = latestChange(keys).flatMap(({ newKey }) => findKey(keys, newKey) ?? []);
  if (next !== undefined) return keys.state.step === 'added' ? listTowards(keys, next) : [next];
  return includesKey(keys.aborted, ours) ? listTowards(keys, ours) : presentKeys(keys);
}

async function saveKeys(
  save: (keys: string[]) => unknown,
  keys: readonly RingKey[],
  outcome: string,
): Promise<void> {
  try {
    // `fetch()` resolves although the store has refused.
    for (const result of [await save(keys.map(keyText))].flat()) {
      const { ok, statusCode, status = statusCode } = Object(result) as Record<string, unknown>;
      if (ok === false || Number(status) >= 400)
        throw new Error(`the status is ${Number(status) || 'not ok'}`);
    }
  } catch (cause) {
    const text = `rotateKey: save() failed: ${messageOf(cause)}; ${outcome}`;
    throw new StateError('ERR_STORE_FAILED', text, { cause });
  }
}

/**
 * Rejects if the key file is not writable. A rotation to a random key that revokes all others would then leave the only
 * key to join with stored nowhere.
 */
async function requireWritableKeyFile({ keyManager }: KeysContext): Promise<void> {
  const error = await new Promise<GossipError | null>((done) => keyManager.file?.save(done));
  if (error === null) return;
  const text = `rotateKey: revoke needs a key or a writable key file, or new members would have no key to join with: ${error.message}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'key' });
}

/** Validates the options and chooses the key. @throws StateError, CryptoError */
export function newRotation(
  { keyManager: { store }, config }: Uses<'config'> & KeysContext,
  { key, revoke, save }: RotateKeyOptions,
): NewRotation {
  if (store.keys.ring.length === 0 || !config.encryption.verifyOutgoing) {
    const text =
      'there is no key to rotate, since this member does not encrypt: set CLUSTER_KEYS or the option encryption.keys';
    throw new StateError('ERR_ROTATION_BLOCKED', text, { members: [] });
  }
  if (typeof revoke !== 'boolean') {
    const text =
      'rotateKey: state revoke: true to shut out the holders of the old key, or revoke: false to let them go on joining';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'revoke' });
  }
  if (save !== undefined && typeof save !== 'function') {
    const text = 'rotateKey: save must be a function';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'save' });
  }
  if (revoke && key === undefined && save === undefined && config.encryption.keyFile === null) {
    const text =
      'rotateKey: revoke needs key or save, or new members would have no key to join with';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'key' });
  }
  // A saved key is the program's own from then on.
  const source = save === undefined ? 'random' : 'user';
  if (key === undefined) return { key: store.randomKey(), source, isRevoking: revoke };
  const given = ringKeyOf(requireKey(key, wireKeyLengths(config.wire), readNewKey));
  assertNotRevoked(store.keys, given, 'choose a fresh one');
  return { key: given, source: 'user', isRevoking: revoke };
}

/**
 * The default timeout of `rotateKey()`. It allows for a dead member, which holds up a rotation for the several seconds
 * until its failure is detected.
 */
const DEFAULT_TIMEOUT_MS = 60_000;

const UNCHANGED = 'the old key stays in use, so call again with the same key';

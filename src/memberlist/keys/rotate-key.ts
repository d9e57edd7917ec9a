import { readKey, ringKeyOf, wireKeyLengths } from '../../codec/index.ts';
import type { GossipError, Waiters, WaitOptions } from '../../runtime/index.ts';
import {
  checkFields,
  checkWait,
  CryptoError,
  isBytes,
  StateError,
  TimeoutError,
} from '../../runtime/index.ts';
import type { NewRotation } from '../key-state/on-rotation.ts';
import type { Uses } from '../member-context.ts';
import type { KeysContext } from './key-manager.ts';
import type { KeyRotationResult } from './rotation-coordinator.ts';
import { randomKey } from './random-key.ts';
import { listed } from '../warner.ts';

/*
 * With `revoke` and no `key`, only the caller's key file is checked. A member that cannot save the random key needs a
 * copy of that file for its next start. If such a call times out, members behind a partition may still finish the
 * rotation, which shuts the caller out until it restarts with the new key.
 */

/** Options for rotating the cluster's key. */
export interface RotateKeyOptions extends WaitOptions {
  /**
   * The new key, in the format of `encryption.keys`. New members can then join with it. If omitted, a
   * random key is generated that only the members know.
   */
  readonly key?: Uint8Array | string;
  /**
   * Whether to revoke all older keys once the new key is in use. Otherwise, a new member with an old key can
   * still fetch the current keys. Requires `key`, or an `encryption.keyFile` that this member can write, because
   * no new member could join otherwise.
   *
   * @defaultValue false
   */
  readonly revoke?: boolean;
}

/**
 * Rotates the key and waits until every member has switched or the timeout expires.
 *
 * @throws the same errors as the member's `rotateKey`
 */
export async function rotateKey(
  context: Uses<'config' | 'ports'> & KeysContext,
  waiters: Waiters,
  options: RotateKeyOptions,
): Promise<KeyRotationResult> {
  if (isBytes(options) || typeof (options as unknown) === 'string') {
    const text =
      'rotateKey takes options: call rotateKey({ key }), or rotateKey() for a random key';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'options' });
  }
  checkWait(options);
  checkFields('rotateKey', options, ['key', 'revoke', 'signal', 'timeoutMs']);
  const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const { coordinator } = context.keyManager;
  const rotation = newRotation(context, options);
  if (rotation.isRevoking && rotation.source === 'random')
    await requireWritableKeyFile(context, waiters, { signal, timeoutMs });
  const order = coordinator.order(rotation, (error) => {
    if (error === null) waiter.resolve(coordinator.resultOf(order));
    else waiter.reject(error);
  });
  const timer = context.ports.clock.schedule(timeoutMs, () => {
    if (order.isUsed) return waiter.resolve(coordinator.resultOf(order));
    const { missing } = coordinator.resultOf(order);
    const who =
      missing.length === 0
        ? 'another rotation is under way; the old key stays in use'
        : `${listed(missing)} did not confirm the new key; the old key stays in use, unless a member misses that news and finishes the rotation, so check with networkdb keys`;
    const text = `the key was not rotated within ${timeoutMs} ms: ${who}`;
    waiter.reject(new TimeoutError('ERR_TIMEOUT', text, { timeoutMs, missing }));
  });
  const waiter = waiters.create<KeyRotationResult>('a key rotation', { signal }, () => {
    timer.cancel();
    coordinator.cancel(order);
  });
  return waiter.promise;
}

/**
 * Rejects if the key file is not writable. A rotation to a random key that revokes all others would then leave the only
 * key to join with stored nowhere.
 */
async function requireWritableKeyFile(
  { keyManager }: KeysContext,
  waiters: Waiters,
  wait: WaitOptions,
): Promise<void> {
  const waiter = waiters.create<GossipError | null>('a write of the key file', wait);
  keyManager.tryKeyFile((error) => waiter.resolve(error));
  const error = await waiter.promise;
  if (error === null) return;
  const text = `rotateKey: revoke needs a key or a writable key file, or new members would have no key to join with: ${error.message}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'key' });
}

/** Validates the options and chooses the key. @throws StateError, CryptoError */
export function newRotation(
  { keyManager: { store }, config, ports }: Uses<'config' | 'ports'> & KeysContext,
  { key, revoke = false }: RotateKeyOptions,
): NewRotation {
  if (store.keys.ring.length === 0 || !config.encryption.verifyOutgoing) {
    const text =
      'there is no key to rotate, since this member does not encrypt: set CLUSTER_KEYS or the option encryption.keys';
    throw new StateError('ERR_ROTATION_BLOCKED', text, { members: [] });
  }
  if (typeof revoke !== 'boolean') {
    const text = 'rotateKey: revoke must be true or false';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'revoke' });
  }
  if (revoke && key === undefined && config.encryption.keyFile === null) {
    const text = 'rotateKey: revoke needs a key, or new members would have no key to join with';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'key' });
  }
  if (key === undefined)
    return { key: randomKey(ports.entropy, store.keys), source: 'random', isRevoking: revoke };
  const { bytes, rule } = readKey(key, wireKeyLengths(config.wire));
  if (bytes !== null) return { key: ringKeyOf(bytes), source: 'user', isRevoking: revoke };
  throw new CryptoError('ERR_KEY_INVALID', `the key must be ${rule}`);
}

/**
 * The default timeout of `rotateKey()`. It allows for a dead member, which holds up a rotation for the several seconds
 * until its failure is detected.
 */
const DEFAULT_TIMEOUT_MS = 60_000;

import type { RingKey } from '../../codec/index.ts';
import { CryptoError, StateError } from '../../runtime/index.ts';
import type { RotationState } from '../key-state/key-message.ts';
import { isUnderWay } from '../key-state/key-message.ts';
import type { KeyState } from '../key-state/state.ts';
import { isRevoked, isSendable, namesOf } from '../key-state/state.ts';

/** A move to a key with which processes are meant to join. A routine rotation to a random key is none. */
export type Change = Pick<RotationState, 'isRevoking' | 'newKey'>;

/** The latest rotation, if it is a change. A retirement or an aborted one is none. */
export function latestChange({ state }: KeyState): Change[] {
  const isRetirement = state.isByFile && !state.isRevoking;
  return state.isGiven && !isRetirement && state.step !== 'stopped' ? [state] : [];
}

export function changeUnderWay(keys: KeyState): Change[] {
  return isUnderWay(keys.state) ? latestChange(keys) : [];
}

/** The changes that the operator's step 1 has begun, by adding these keys. If ours is among them, we are its step 2. */
export function changesTo(added: readonly string[], ours: string): Change[] {
  return added.includes(ours) ? [] : added.map((newKey) => ({ newKey, isRevoking: false }));
}

/** Two changes clash if they go to different keys, and one would revoke the key of the other. */
export function clash(ours: Change, others: readonly Change[]): StateError | null {
  const other = others.find(
    ({ isRevoking, newKey }) => newKey !== ours.newKey && (isRevoking || ours.isRevoking),
  );
  if (other === undefined) return null;
  const text = `another change of key, to ${other.newKey}, is under way: finish or undo that one first`;
  return new StateError('ERR_ROTATION_BLOCKED', text, { members: [], fingerprint: other.newKey });
}

/** No change goes back to a revoked key. @throws CryptoError */
export function assertNotRevoked(keys: KeyState, { fingerprint }: RingKey, advice: string): void {
  if (!isRevoked(keys, fingerprint)) return;
  throw new CryptoError('ERR_KEY_INVALID', `the key ${fingerprint} is revoked: ${advice}`);
}

/** A list is outdated if its first key is revoked, or if it has an earlier rotation's key without the latest one's. */
export function assertCurrent(keys: KeyState, list: readonly RingKey[]): void {
  const advice =
    'the list is outdated, so pass the current one; to go back to that key, call keyring.add() and use() first';
  assertNotRevoked(keys, list[0] as RingKey, advice);
  const lacked = latestChange(keys).find(({ newKey }) => !namesOf(list).includes(newKey));
  if (lacked !== undefined && list.some((key) => isSendable(keys, key)))
    throw new CryptoError('ERR_KEY_INVALID', `the key ${lacked.newKey} is newer: ${advice}`);
}

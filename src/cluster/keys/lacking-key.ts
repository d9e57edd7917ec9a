import type { KeyState } from '../key-state/state.ts';
import { isRevoked, isSendable, namesOf, primaryKey, usableKeys } from '../key-state/state.ts';
import type { Uses } from '../../memberlist/index.ts';
import type { AskedPeer } from './key-requests.ts';
import type { WarnContext } from '../warnings.ts';

/*
 * A member that begins to encrypt with an operator's key before all members have that key is cut off. The members
 * cannot repair that, because they never send an operator's key. Both sides notice when a request for the current key
 * fails:
 *
 *   the early member   still decrypts the peer's packets, but gets no answer under its own key
 *   the others         get an answer under the old key, which names a key that they lack
 */

/** Warns if a request has failed because one side encrypts with an operator's key that the other lacks. */
export function warnOfLackingKey(
  { endpoints, warn }: Uses<'endpoints'> & WarnContext,
  keys: KeyState,
  { answer, answeredUnder, to }: AskedPeer,
): void {
  const held = namesOf(usableKeys(keys));
  const member = endpoints.find(to);
  if (member !== undefined && answer !== null) {
    const theirs = answer.primary.fingerprint;
    const isFromOperator = answer.inventory.operatorKeys.includes(theirs);
    if (isFromOperator && !held.includes(theirs) && !isRevoked(keys, theirs))
      return warn.keyLackingHere(member, theirs);
  }
  const ours = primaryKey(keys);
  const heard = endpoints.lastKey(to) ?? ours.fingerprint;
  const usesOtherKey = heard !== ours.fingerprint && held.includes(heard);
  if (usesOtherKey && !isSendable(keys, ours) && !answeredUnder.has(ours.fingerprint))
    warn.keyLackingThere(to, ours.fingerprint);
}

import type { Uses } from '../../../memberlist/index.ts';
import type { KeyMessage } from '../../key-state/key-message.ts';
import { isUnderWay } from '../../key-state/key-message.ts';
import type { KeyState } from '../../key-state/state.ts';

/**
 * Whether to ignore a message of release 2.0. Its answer has the keys in a packet, and anybody can replay an ask that was
 * recorded before the upgrade. During a revocation that would put the new key under the old one. So an ask then gets an
 * answer only beside a member of 2.0, whose packets have that key anyway.
 */
export function mayBeReplayedAsk(
  { release2, table }: Uses<'release2' | 'table'>,
  { state }: KeyState,
  { kind }: KeyMessage,
): boolean {
  if (kind !== 'ask' || !isUnderWay(state) || !state.isRevoking || state.isByFile) return false;
  return !table.peers().some(({ address }) => release2.releaseAt(address) === '2.0');
}

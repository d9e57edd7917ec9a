import type { RingKey } from '../../codec/index.ts';
import type { Warnings } from '../warnings.ts';

/**
 * Detects when an AES-GCM key has encrypted so many messages that it should be replaced.
 *
 * Nonces are 12 random bytes, and a repeated nonce breaks the key's security. NIST SP 800-38D section 8.3
 * therefore allows 2^32 messages per key. All members share the key and send at similar rates, so the total
 * is estimated as our count times the number of members. The warning comes at half the limit: after about
 * 25 days at 1,000 packets a second across the cluster. The count resets on restart, so scheduled
 * rotation is safer than waiting for the warning.
 *
 * Secretbox uses 24-byte nonces and has no such limit.
 *
 * @returns the function to call for each sealed message, with the key's running total. It warns once per key.
 */
export function watchNonceBudget(
  table: { memberCount(): number },
  warn: Pick<Warnings, 'nonceBudgetLow'>,
): (key: RingKey, sealedMessages: number) => void {
  const reported = new WeakSet<RingKey>();
  return (key, sealedMessages) => {
    const members = table.memberCount();
    if (sealedMessages * Math.max(1, members) < MESSAGE_BUDGET || reported.has(key)) return;
    reported.add(key);
    warn.nonceBudgetLow(key.fingerprint, sealedMessages, members);
  };
}

/** The cluster-wide message count at which a key should be replaced: half of 2^32. */
const MESSAGE_BUDGET = 2 ** 31;

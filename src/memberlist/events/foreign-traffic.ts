import type { Refusal } from '../../codec/index.ts';
import type { Address, ErrorCode } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';

/**
 * Reports rejected traffic. A likely configuration mismatch (label, key or wire) raises a warning, and
 * anything else is logged. Each source and cause is reported once a minute, up to 64 reports a minute.
 */
export function tellRefused(
  core: MemberContext,
  what: 'packets' | 'streams',
  from: Address,
  refusal: Refusal,
): void {
  const { code } = refusal;
  const advice = ADVICE[code];
  if (advice === undefined) {
    core.ports.logger.warn({ what, code, ...from }, 'junk was refused');
    return;
  }
  if (!core.reminders.isDue(what, `${code} ${from.host}`)) return;
  const { message } = refusal.explain();
  const text = `${what} from ${formatAddress(from)} are refused: ${message}; ${advice}`;
  core.events.warn('WARN_FOREIGN_TRAFFIC', text, { code, ...from });
}

/** The suggested fix for each error code. */
const ADVICE: { readonly [Code in ErrorCode]?: string } = {
  ERR_LABEL_MISMATCH: 'give both sides the same option label, or keep the rings apart',
  ERR_KEY_MISMATCH: 'add the key of one side to encryption.keys of the other',
  ERR_NOT_SEALED: 'give that node the encryption.keys of this one',
  ERR_SEALED: 'give this node the encryption.keys of that one',
  ERR_CODEC_OTHER_WIRE: 'give both sides the same option wire',
};

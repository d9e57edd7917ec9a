import type { Address } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';

/** Warns that this machine's clock is behind a peer's. */
export function tellBehind(
  { events, reminders }: MemberContext,
  from: Address,
  behindMs: number,
): void {
  if (!reminders.isDue('clock')) return;
  const seconds = Math.round(behindMs / 1000);
  const text =
    `the clock of this machine is ${seconds} s behind the time reported by ${formatAddress(from)}: ` +
    'synchronise the clocks of all members, preferably with NTP';
  events.warn('WARN_CLOCK_BEHIND', text, { behindMs: Math.round(behindMs), ...from });
}

import type { GossipError } from '../../runtime/index.ts';
import { NO_DESCRIPTORS } from '../../runtime/index.ts';
import type { MemberlistLimits } from '../config/options.ts';
import type { MemberContext } from '../member-context.ts';

/*
 * Warnings about limits, so that an operator knows why updates go missing. Each subject is reported once
 * a minute. Counters record how often each limit was hit.
 */

/** Warns that a configurable limit is reached or near. The option has the same name in every layer. */
export function warnOfLimit(
  core: MemberContext,
  option: `limits.${keyof MemberlistLimits}`,
  message: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  if (!core.reminders.isDue('limit', option)) return;
  core.events.warn('WARN_LIMIT', `${option}: ${message}`, { option, ...fields });
}

/** Warns about a fixed limit; the message suggests a workaround. @param subject - reported once a minute */
export function warnOfFixedLimit(
  core: MemberContext,
  subject: string,
  message: string,
  fields: Readonly<Record<string, unknown>>,
): void {
  if (!core.reminders.isDue('limit', subject)) return;
  core.events.warn('WARN_LIMIT', message, fields);
}

/** Warns that a message is too large to gossip. @param subject - the message's owner */
export function warnOfOversize(
  core: MemberContext,
  subject: string,
  message: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  if (!core.reminders.isDue('oversize', subject)) return;
  core.events.warn('WARN_OVERSIZE', message, fields);
}

/** Warns if an exchange failed because the process ran out of file descriptors. */
export function warnOfDescriptors(core: MemberContext, error: GossipError): void {
  if (error.fields['reason'] !== 'descriptors' || !core.reminders.isDue('descriptors')) return;
  core.events.warn('WARN_DESCRIPTORS', `cannot reach other members: ${NO_DESCRIPTORS}`);
}

/** Fraction of a limit at which warnings start. */
export const NEAR_LIMIT_SHARE = 0.6;

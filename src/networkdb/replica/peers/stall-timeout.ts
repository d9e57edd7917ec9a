import type { Uses } from '../context.ts';

/** The lowest value of `stallTimeoutMs()`. It applies with the default probe timings, and with all faster ones. */
export const DEFAULT_STALL_TIMEOUT_MS = 10_000;

/** How long queued messages and running calls may make no progress before they are discarded. */
export function stallTimeoutMs({ membership }: Uses<'membership'>): number {
  return Math.max(DEFAULT_STALL_TIMEOUT_MS, membership.toleratedSilenceMs);
}

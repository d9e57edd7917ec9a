import type { Uses } from '../context.ts';

/** The patience with the default timings, and with all faster ones. */
export const USUAL_PATIENCE_MS = 10_000;

/** How long queued messages and running calls may make no progress before they are discarded. */
export function patienceMs({ membership }: Uses<'membership'>): number {
  return Math.max(USUAL_PATIENCE_MS, membership.toleratedSilenceMs);
}

import type { Release } from '../../../testkit/released.ts';

/** The uses that no longer compile. Each has a step in docs/run/upgrading.md. */
export const UPGRADE_STEPS: Partial<Record<Release, readonly string[]>> = {};

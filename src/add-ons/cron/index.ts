/**
 * Runs each scheduled task on one member only.
 *
 * @module
 */

export type { CronOptions, CronRunOptions } from './coordinator.ts';
export { CronCoordinator, cronCoordinator } from './coordinator.ts';

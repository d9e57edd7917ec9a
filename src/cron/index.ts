/*
 * `networkdb/cron`: runs each scheduled task on one member only.
 */

export type { CronCoordinator, CronOptions, CronRunOptions } from './coordinator.ts';
export { cronCoordinator } from './coordinator.ts';

/*
 * `networkdb/cron`: runs each scheduled task on one member only.
 */

export type { CronOptions, CronRunOptions } from './coordinator.ts';
export { CronCoordinator, cronCoordinator } from './coordinator.ts';

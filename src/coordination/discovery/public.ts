/*
 * `networkdb/discovery`: sources of seeds for `db.join()`. They propose addresses and never remove a member.
 */

export { env } from './env.ts';
export { every } from './every.ts';
export type { FileOptions } from './file.ts';
export { file } from './file.ts';
export type { SrvOptions } from './srv.ts';
export { srv } from './srv.ts';
export type { Seeds, Seeker } from '../../memberlist/index.ts';

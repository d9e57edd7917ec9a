/**
 * Sources of seeds, through which a node finds its cluster. They propose addresses and never remove a member. For
 * service discovery, see `networkdb/registry`.
 *
 * @module
 */

export { env } from './env.ts';
export { every } from './every.ts';
export type { FileOptions } from './file.ts';
export { file } from './file.ts';
export type { SrvOptions } from './srv.ts';
export { srv } from './srv.ts';
export type { Seeds, Seeker } from '../../cluster/index.ts';

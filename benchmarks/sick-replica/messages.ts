import type { Release } from '../../testkit/released.ts';

/**
 * What the replicas share their state through: today's library, an earlier release, or Redis. `skip` is today's library
 * with `flush({ suspects: 'skip' })` for its settings, where the other sides of ours use the default flush.
 */
export type Side = 'networkdb' | 'skip' | Release | 'Redis';

/** A replica's argument, as JSON. */
export interface Setup {
  readonly side: Side;
  /** The folder with the installed packages. */
  readonly packages: string;
  readonly redisHost: string;
  /** It serves HTTP on a Unix socket, which the visitors reach from outside its network namespace. */
  readonly socketPath: string;
  readonly nodeName: string | undefined;
  /** It blocks its event loop for this long once a second. */
  readonly blockMs: number;
}

export type Order = 'join' | 'rotate' | 'exit';
export type Told = 'loaded' | 'serving' | 'rotated';

import type { Release } from '../../testkit/released.ts';
import { RELEASES } from '../../testkit/released.ts';

/**
 * What the replicas share their state through: today's library, an earlier release, or Redis. `skip` is today's library
 * with `flush({ suspects: 'skip' })` for its settings, where the other sides of ours use the default flush.
 */
export type Side = 'networkdb' | 'skip' | Release | 'Redis';

export function isRelease(side: Side): side is Release {
  return RELEASES.includes(side as Release);
}

/** A web replica serves HTTP. A worker does jobs, and opens neither the session store nor the rate limit. */
export type Role = 'web' | 'worker';

/** A replica's argument, as JSON. */
export interface Setup {
  readonly side: Side;
  readonly role: Role;
  /** In a service without workers, the web replicas do the jobs. */
  readonly doesJobs: boolean;
  /** Whether jobs have a network of their own, which is the only one that workers join. */
  readonly areWorkersApart: boolean;
  /** The folder with the installed packages. */
  readonly packages: string;
  readonly redisHost: string;
  /** It serves HTTP on a Unix socket, which the visitors reach from outside its network namespace. */
  readonly socketPath: string;
  readonly nodeName: string | undefined;
  /** It blocks its event loop for this long once a second. */
  readonly blockMs: number;
}

/** The methods of `db.keyring` that change a key. */
export type KeyStep = 'add' | 'use' | 'remove';

export type Order =
  | { readonly kind: 'join' | 'rotate' | 'exit' }
  | { readonly kind: 'key'; readonly step: KeyStep; readonly key: string }
  | { readonly kind: 'fill' | 'count-lost'; readonly sessions: number };

/** A replica sends `done` once it has loaded its modules, and after each order. */
export type Told =
  | { readonly kind: 'done'; readonly result?: unknown }
  | { readonly kind: 'warning'; readonly code: string; readonly message: string };

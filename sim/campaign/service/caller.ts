import type { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import type { Etcd } from '../../../src/coordination/etcd/index.ts';
import type { sessionStore } from '../../../src/drivers/express-session/index.ts';
import type { NetworkDB } from '../../../src/index.ts';
import type { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import type { registry } from '../../../src/add-ons/registry/index.ts';
import type { Release } from '../../../testkit/released-program.ts';
import type { Told } from '../history/events.ts';

/** The parts of the product that a run may leave unused. */
export const FEATURES = [
  'lasting',
  'burst',
  'flush',
  'messages',
  'flood',
  'presence',
  'cron',
  'calls',
  'expiry',
  'shards',
  'limits',
] as const;

/** Further parts, whose steps are inserted into a finished plan. So they leave the other steps of a seed as they are. */
export const ADDED_FEATURES = [
  'listeners',
  'drop',
  'sessions',
  'locks',
  'order',
  'registry',
] as const;

export type Feature = (typeof FEATURES)[number] | (typeof ADDED_FEATURES)[number];

/** What all members of a run agree on. */
export interface Workload {
  readonly features: readonly Feature[];
  /** The tables with `lifetime: 'owner'`. */
  readonly tables: readonly string[];
  /** How many keys each kind of write chooses from. */
  readonly keys: number;
  /** Whether several members may write one key of such a table. */
  readonly sharesKeys: boolean;
  /** The number of replicas, for the watch that asks for a majority. */
  readonly majorityOf?: number;
  /** Whether some values exceed a packet. */
  readonly hasLargeValues: boolean;
}

/** What a service uses of etcd or Kubernetes. */
export type LockStore = Pick<Etcd, 'withLock'>;

/** What the simulator or a real process gives to a service. */
export interface Surroundings {
  readonly db: NetworkDB;
  readonly life: string;
  /** The release whose code runs. */
  readonly release: Release;
  readonly workload: Workload;
  /** From the same release as `db`. */
  readonly cronCoordinator: typeof cronCoordinator;
  /** Likewise. */
  readonly rateLimiter: typeof rateLimiter;
  /** Likewise; needed for the feature `sessions`. */
  readonly sessionStore?: typeof sessionStore | undefined;
  /** Likewise; needed for the feature `registry`. */
  readonly registry?: typeof registry | undefined;
  /** Needed for the feature `locks`. */
  readonly lockStore?: LockStore | undefined;
  readonly record: (told: Told) => void;
  readonly sleep: (ms: number) => Promise<void>;
}

/** What the parts of a service share. */
export interface Caller extends Surroundings {
  readonly has: (feature: Feature) => boolean;
  /** A label that no other value, message or call has. */
  readonly nextLabel: () => string;
  /** Whether the member has never seen another one. */
  readonly isAlone: () => boolean;
  /** Whether the process has ended. */
  readonly isOver: () => boolean;
  /** Counts a loop over a watch until it ends, and passes on the code of its error. */
  readonly follow: (loop: Promise<void>, ended: (error: string | null) => void) => void;
}

/** The code of an error, for the history. */
export function codeOf(error: unknown): string {
  const { code } = error as { readonly code?: unknown };
  return typeof code === 'string' ? code : `without a code: ${String(error)}`;
}

/** Resolves with the code of a call's error, or with null. */
export async function outcomeOf(call: Promise<unknown>): Promise<string | null> {
  return call.then(() => null, codeOf);
}

/** Picks an item by any number. */
export function nth<T>(items: readonly T[], at: number): T | undefined {
  return items.at(at % Math.max(1, items.length));
}

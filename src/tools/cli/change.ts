import type { Value } from '../../networkdb/index.ts';

/** One change of a lasting entry. A value of null deletes it. */
export interface Change {
  readonly table: string;
  readonly key: string;
  readonly value: Value | null;
  /** Milliseconds since 1970, in a table whose entries expire. */
  readonly expiresAt?: number | undefined;
  /** In place of `expiresAt`: counts by the member's clock, since this machine's may be wrong. */
  readonly ttlMs?: number | undefined;
  /** The time of a version that it must beat. With this, it is written even if it changes nothing on the acting member. */
  readonly after?: number;
}

import type { Table } from '../../../src/index.ts';
import { nth } from '../service/caller.ts';
import type { OldCluster, Replica } from './cluster.ts';
import { MAX_TOMBSTONES, SESSION_MS } from './cluster.ts';

/* What the users of an old cluster do. Some sessions are short and live by heartbeats. Others last a year. */

/** A table with more entries than this loses one at each visit. */
const USUAL_SIZE = 4;
const YEAR_MS = 365 * 86_400_000;
export const HEARTBEAT_MS = SESSION_MS / 4;

/** Writes, touches and deletes, and tells the ledger. */
export class Users {
  readonly #cluster: OldCluster;
  #keys = 0;

  constructor(cluster: OldCluster) {
    this.#cluster = cluster;
  }

  /** Adds, changes and deletes a few entries through one replica. */
  visit({ settings, sessions }: Replica, draw: number): void {
    const { faultSince, ledger, world } = this.#cluster;
    for (const table of [settings, sessions]) {
      const keys = [...table.keys()];
      for (const key of keys.filter((_, at) => (at + draw) % USUAL_SIZE === 0))
        this.delete(table, key);
    }
    // During a fault the key may have been deleted elsewhere, and a later write would rightly bring it back.
    const changed = nth([...settings.keys()], draw);
    if (changed !== undefined && faultSince === null && !ledger.isDeleted(changed)) {
      settings.set(changed, `${world.now}`);
      ledger.changed(changed, versionOf(settings, changed), world.now);
    }
    const extended = [...sessions.keys()].find((key) => key.startsWith('long'));
    if (extended !== undefined && draw % 2 === 0) this.#touch(sessions, extended, YEAR_MS);
    settings.set(this.newKey('setting'), 'on');
    sessions.set(this.newKey('short'), 'x');
    sessions.set(this.newKey('long'), 'x', { ttlMs: YEAR_MS });
  }

  /** Deletes so many keys that one table, or each, loses all its earlier tombstones. */
  async churn({ settings, sessions }: Replica, draw: number): Promise<void> {
    await this.#cluster.world.sleep(200);
    for (const table of nth([[settings], [sessions], [settings, sessions]], draw) ?? []) {
      for (let at = 0; at <= MAX_TOMBSTONES; at += 1) {
        const key = this.newKey('churn');
        table.set(key, 'x');
        this.delete(table, key);
      }
    }
  }

  /** Touches each short session through the same replica as before, while the replicas stay the same. */
  heartbeat(): void {
    const { awake } = this.#cluster;
    for (const { sessions } of awake) {
      for (const key of [...sessions.keys()].filter((each) => each.startsWith('short'))) {
        const home = nth(awake, Number(key.slice('short-'.length)));
        if (home?.sessions === sessions) this.#touch(sessions, key, SESSION_MS);
      }
    }
  }

  newKey(kind: string): string {
    this.#keys += 1;
    return `${kind}-${this.#keys}`;
  }

  delete(table: Table<string>, key: string): void {
    const { faultSince, ledger, world } = this.#cluster;
    ledger.deleted(key, versionOf(table, key), faultSince ?? world.now);
    table.delete(key, { ifPresent: true });
  }

  #touch(table: Table<string>, key: string, ttlMs: number): void {
    const { ledger, world } = this.#cluster;
    if (table.touch(key, { ttlMs })) ledger.changed(key, versionOf(table, key), world.now);
  }
}

/** Tells the versions of a key apart: an overwrite changes its value, and a touch its deadline. */
function versionOf(table: Table<string>, key: string): string {
  const entry = table.get(key, { detail: true });
  return `${entry?.value} ${entry?.expiresAt}`;
}

import { promisify } from 'node:util';

import type { SessionStore } from '../../../src/drivers/express-session/index.ts';
import type { Network, Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';

/** A ban is in a table with `ttlMs`, and always has the same deadline, as that of a token does. */
export const FLAGS: readonly string[] = ['sale', 'beta', 'theme', 'ban:ann', 'ban:bob'];

const BAN = { expiresAt: Date.UTC(2090, 0) };

/** The application in one process of a shop. */
export class Replica {
  readonly node: SimNode;
  readonly network: Network;
  /** The flags, as its subscriptions have reported them. */
  readonly watched: Map<string, string> = new Map();
  /** A table of each lifetime, for bursts. */
  readonly jobs: Readonly<Record<'owner' | 'network', Table<string>>>;
  changesHeard = 0;
  readonly #flags: Table<string>;
  readonly #bans: Table<string>;
  readonly #sessions: SessionStore;

  constructor(node: SimNode, network: Network, sessions: SessionStore) {
    this.node = node;
    this.network = network;
    this.#sessions = sessions;
    this.jobs = {
      owner: network.table('claims', utf8()),
      network: network.table('jobs', utf8(), { lifetime: 'network' }),
    };
    this.#flags = network.table('flags', utf8(), { lifetime: 'network' });
    this.#bans = network.table('bans', utf8(), { lifetime: 'network', ttlMs: 60_000 });
    for (const table of [this.#flags, this.#bans]) {
      table.subscribe((change) => {
        this.changesHeard += 1;
        if (change.kind === 'delete') this.watched.delete(change.key);
        else if (change.kind !== 'resync') this.watched.set(change.key, change.value);
      });
    }
  }

  get(flag: string): string | undefined {
    return this.#tableOf(flag).get(flag);
  }

  owns(flag: string): boolean {
    return this.#tableOf(flag).get(flag, { detail: true })?.owner === this.node.name;
  }

  /** Sets or deletes a flag, and flushes as the guide's service does. */
  async put(flag: string, value: string | undefined): Promise<void> {
    const table = this.#tableOf(flag);
    if (value === undefined) table.delete(flag, { ifPresent: true });
    else table.set(flag, value, table === this.#bans ? BAN : undefined);
    await this.network.flush({ timeoutMs: 2_000 });
  }

  async logIn(id: string): Promise<void> {
    const data = { cookie: { originalMaxAge: null } };
    await promisify(this.#sessions.set.bind(this.#sessions))(id, data);
  }

  async logOut(id: string): Promise<void> {
    await promisify(this.#sessions.destroy.bind(this.#sessions))(id);
  }

  async serves(id: string): Promise<boolean> {
    return Boolean(await promisify(this.#sessions.get.bind(this.#sessions))(id));
  }

  #tableOf(flag: string): Table<string> {
    return flag.startsWith('ban:') ? this.#bans : this.#flags;
  }
}

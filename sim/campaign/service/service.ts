import type { TableStats } from '../../../src/networkdb/index.ts';
import type { EventFields, Told } from '../history/events.ts';
import { LASTING } from '../history/events.ts';
import type { Caller, Surroundings } from './caller.ts';
import { outcomeOf } from './caller.ts';
import { Site } from './site.ts';
import { keptEntries, lastingEntries } from './tables.ts';

/**
 * The application in every member of a campaign or a soak. It uses only the public API, does only what it is asked
 * to do, and records each call and each answer.
 */
export class Service {
  readonly caller: Caller;
  /** By network; null while `joinNetwork()` waits. */
  readonly #sites = new Map<string, Site | null>();
  /** The last recorded peers of each network. */
  readonly #peers = new Map<string, string>();
  #labels = 0;
  #watches = 0;
  #isAlone = true;
  #isStopping = false;
  #isOver = false;

  constructor(surroundings: Surroundings) {
    const { db, life, workload } = surroundings;
    const record = (told: Told): void => {
      if (!this.#isOver) surroundings.record(told);
    };
    this.caller = {
      ...surroundings,
      record,
      has: (feature) => workload.features.includes(feature),
      nextLabel: () => `${life} ${(this.#labels += 1)}`,
      isAlone: () => this.#isAlone,
      isOver: () => this.#isOver,
      follow: (loop, ended) => {
        this.#watches += 1;
        void outcomeOf(loop).then((error) => {
          this.#watches -= 1;
          ended(error);
        });
      },
    };
    db.on('join', ({ name }) => {
      if (name !== db.name) this.#isAlone = false;
    });
    db.on('suspect', () => this.notePeers());
    db.on('fail', () => this.notePeers());
    db.on('warning', ({ code, fields: { key, network } }) => {
      const namesEntry = typeof network === 'string' && typeof key === 'string';
      record({ kind: 'warned', code, ...(namesEntry && { about: { network, key } }) });
    });
    db.on('writeConflict', ({ network, table, key, time, winner, loser }) => {
      record({ kind: 'conflict', network, table, key, time, winner, loser });
    });
    db.on('messagesLost', ({ from, to, reason }) => {
      record({ kind: 'lost', from, to, reason });
      if (reason === 'full') record({ kind: 'shed' });
    });
  }

  /** The networks that it is on or is joining, sorted. */
  get networks(): readonly string[] {
    return [...this.#sites.keys()].sort();
  }

  /** Whether no `joinNetwork()` is waiting. */
  get isSettled(): boolean {
    return ![...this.#sites.values()].includes(null);
  }

  /** How many loops over watches have not ended. */
  get watches(): number {
    return this.#watches;
  }

  /** Null unless it is on the network, and can still work there. */
  site(network: string | undefined): Site | null {
    if (this.#isStopping) return null;
    return this.#sites.get(network ?? '') ?? null;
  }

  /** Joins a network. @returns null if it is there already, or stops meanwhile */
  async enter(network: string, waitForSync: boolean, draw: number): Promise<Site | null> {
    if (this.#sites.has(network)) return null;
    const { db, record } = this.caller;
    this.#sites.set(network, null);
    record({ kind: 'entering', network });
    const handle = await db.joinNetwork(network, { waitForSync }).catch((error: unknown) => {
      if (!this.#isStopping) throw error;
    });
    if (handle === undefined || this.#isStopping) return null;
    record({ kind: 'entered', network });
    const site = new Site(this.caller, handle, draw);
    this.#sites.set(network, site);
    this.notePeers();
    if (waitForSync) site.read('entered');
    return site;
  }

  /** Records the entries that it keeps for the next member of a network. */
  #noteKept(): void {
    const { db, record } = this.caller;
    const { kept }: Partial<TableStats> = db.node.isOpen ? db.stats().tables : {};
    for (const { network } of kept?.largest ?? [])
      record({ kind: 'kept', network, tables: { [LASTING]: keptEntries(db, network) } });
  }

  /** Leaves a network. @returns false if it is not on it, or is still joining it */
  exit(network: string): boolean {
    const site = this.site(network);
    if (site === null) return false;
    site.leave();
    this.#sites.delete(network);
    this.#peers.delete(network);
    this.caller.record({ kind: 'exited', network });
    return true;
  }

  /** Records the peers of each network where they have changed. */
  notePeers(): void {
    if (this.#isStopping) return;
    for (const [network, site] of this.#sites) {
      const names = site?.network.peers() ?? [];
      if (names.join() === (this.#peers.get(network) ?? '')) continue;
      this.#peers.set(network, names.join());
      this.caller.record({ kind: 'peers', network, names });
    }
  }

  /** Reads all networks, and the keyring. */
  read(why: EventFields['read']['why'] = 'asked'): void {
    const { db, has, record } = this.caller;
    this.notePeers();
    if (has('lasting')) this.#noteKept();
    for (const [network, site] of this.#sites) {
      site?.read(why);
      const joining = site === null && has('lasting') ? db.network(network) : undefined;
      if (joining === undefined) continue;
      const tables = { [LASTING]: lastingEntries(joining) };
      record({ kind: 'read', network, why, peers: joining.peers(), tables });
    }
    const keys = db.keyring.list().map(({ fingerprint }) => fingerprint);
    if (keys.length > 0) record({ kind: 'keyring', keys });
  }

  /** Leaves the cluster. A backend does that in the callback of `db.stop()`, once its instances are withdrawn. */
  async leave(): Promise<void> {
    const { db, record } = this.caller;
    const directories = [...this.#sites.values()].flatMap((site) => site?.directory ?? []);
    if (directories.every(({ value }) => value === null)) return this.#leave();
    record({ kind: 'drained', isDraining: true });
    const withdrawals = directories.map((directory) => directory.beginWithdrawal());
    await new Promise<void>((resolve) => {
      const callback = async (): Promise<void> => {
        for (const ended of withdrawals) ended();
        await this.#leave();
        resolve();
      };
      // The stop repeats the error of the leave, which is recorded.
      void outcomeOf(db.stop(callback));
    });
  }

  async #leave(): Promise<void> {
    const { db, record } = this.caller;
    this.read();
    this.#isStopping = true;
    record({ kind: 'leaving' });
    const error = await outcomeOf(db.leave());
    record({ kind: 'left', error, members: db.members().map(({ name }) => name) });
  }

  /** Closes the node. @param close - stands in for `db.close()` */
  async close(close = (): Promise<void> => this.caller.db.close()): Promise<void> {
    if (!this.#isStopping) this.read();
    this.#isStopping = true;
    this.caller.record({ kind: 'closing' });
    await close();
    this.#end(false);
  }

  /** The process is about to be killed. */
  killed(): void {
    this.#isStopping = true;
    this.#end(true);
  }

  #end(isKilled: boolean): void {
    this.caller.record({ kind: 'end', isKilled });
    this.#isOver = true;
  }
}

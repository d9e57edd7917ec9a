import type { Network, Table, Watch } from '../networkdb/index.ts';
import { bytes, utf8 } from '../networkdb/index.ts';
import { StateError } from '../runtime/index.ts';
import type { Copy } from './lookups.ts';
import { Lookups } from './lookups.ts';

/*
 * The sessions of one store, as text by key, in two lasting tables.
 *
 * A logout is an entry of its own, in the second table. A delete would not do: it needs the session to have
 * arrived, and it loses to a slower request that saves the session afterwards. Whoever holds a session that would
 * outlive its logout deletes it. A logout ends only by expiring: whoever sees it deleted, as by `import --prune`,
 * writes it again.
 */

/** A logout is kept at least this long, for its session to meet it. */
const ENDED_MS = 86_400_000;

/** The tables of one store on one member. */
export class Sessions {
  readonly #network: Network;
  readonly #live: Table<string>;
  readonly #ended: Table<string>;
  readonly #lookups: Lookups;
  readonly #waitMs: number;

  constructor(network: Network, name: string, waitMs: number) {
    const options = { lifetime: 'network', ttlMs: ENDED_MS } as const;
    this.#network = network;
    this.#waitMs = waitMs;
    this.#live = network.table(name, utf8(), options);
    this.#ended = network.table(`${name}:ended`, utf8(), options);
    this.#lookups = new Lookups(network, `sessions:${name}`, waitMs, (key) => this.copyOf(key));
    const watches = [this.#live, this.#ended].map((table) =>
      this.#follow(table, network.table(table.name, bytes, options).watch({ overflow: 'resync' })),
    );
    void Promise.all(watches).finally(() => this.#lookups.stop());
  }

  /** What this member holds. */
  copyOf(key: string): Copy {
    if (this.#ended.has(key)) return { isEnded: true };
    const entry = this.#live.get(key, { detail: true });
    return entry === undefined ? {} : { text: entry.value, time: entry.time };
  }

  /** Reads a session, with the help of other members if it is missing here or may be stale. */
  async read(key: string): Promise<string | undefined> {
    const own = this.copyOf(key);
    if (own.isEnded === true) return undefined;
    if (own.text === undefined && this.#network.standing === 'left')
      throw new StateError('ERR_NETWORK_NOT_JOINED', 'sessions: this node has left the network');
    if (own.text !== undefined && !this.#lookups.mayLag) return own.text;
    const copies = [...(await this.#lookups.ask(key)), this.copyOf(key)];
    if (copies.some(({ isEnded }) => isEnded === true)) return undefined;
    return copies.reduce((a, b) => ((a.time ?? 0) > (b.time ?? 0) ? a : b)).text;
  }

  /** The keys of the sessions that this member holds. */
  keys(): string[] {
    return [...this.#live.keys()].filter((key) => !this.#ended.has(key));
  }

  write(key: string, text: string, ttlMs: number): void {
    if (!this.#ended.has(key)) this.#live.set(key, text, { ttlMs });
  }

  /** Extends a session, unless that would gain less than `leastMs`. */
  touch(key: string, ttlMs: number, leastMs: number): void {
    const expiresAt = this.#deadlineIn(this.#live, key);
    if (this.#now() + ttlMs - expiresAt >= leastMs) this.#live.touch(key, { ttlMs });
  }

  end(key: string): void {
    const held = [this.#live, this.#ended].map((table) => this.#deadlineIn(table, key));
    this.#ended.set(key, '', { expiresAt: Math.max(this.#now() + ENDED_MS, ...held) });
    this.#live.delete(key, { ifPresent: true });
  }

  /** Waits for the other members. One that hangs must not fail every login, so a timeout is only logged. */
  async spread(): Promise<void> {
    const timeoutMs = this.#waitMs;
    const tables = [this.#live.name, this.#ended.name];
    const { node } = this.#network;
    const others = this.#network.peers().filter((name) => name !== node.name);
    const healthy = others.filter((name) => !node.isSuspect(name));
    try {
      // A suspect has probably crashed. It is waited for only if it answers in a healthy member's place.
      if (healthy.length > 0 && healthy.length < others.length) {
        const { holders } = await this.#network.flush({
          tables,
          timeoutMs,
          members: healthy.length,
        });
        if (healthy.every((name) => holders.includes(name))) return;
      }
      await this.#network.flush({ tables, timeoutMs });
    } catch (error) {
      const { code, fields } = error as { code?: string; fields?: { missing?: unknown } };
      if (code !== 'ERR_TIMEOUT') throw error;
      const text = 'sessions: a change was not confirmed in time';
      node.logger.warn({ missing: fields?.missing, timeoutMs }, text);
    }
  }

  async #follow(table: Table<string>, watch: Watch): Promise<void> {
    for await (const change of watch) {
      try {
        if (change.kind === 'create' || change.kind === 'update') this.#deleteIfEnded(change.key);
        else if (change.kind === 'delete' && table === this.#ended && !change.isExpired)
          this.end(change.key);
      } catch {
        // This node is leaving. Every other member does the same.
      }
    }
  }

  #deleteIfEnded(key: string): void {
    const endedUntil = this.#deadlineIn(this.#ended, key);
    if (endedUntil > 0 && this.#deadlineIn(this.#live, key) > endedUntil) this.#live.delete(key);
  }

  #deadlineIn(table: Table<string>, key: string): number {
    return table.get(key, { detail: true })?.expiresAt ?? 0;
  }

  #now(): number {
    const { clock } = this.#network.node;
    return Math.floor(clock.wallTime?.() ?? clock.now());
  }
}

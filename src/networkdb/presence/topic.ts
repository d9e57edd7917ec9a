import { concatBytes, NO_BYTES } from '../../codec/index.ts';
import { ExpiringSet, SLICE_ITEMS, StateError } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import type { Table } from '../tables/table.ts';
import { Roster } from './roster.ts';

/*
 * Each topic is stored in a table with keys of the form `[id, number, member]`.
 *
 * As in any table, a process's entries disappear when it ends. To distinguish that from a deliberate
 * leave, `end` first writes an empty value and deletes the key later.
 */

type Context = Uses<'attachments' | 'clock' | 'life' | 'localName'>;

/** An entry that this member tracks. */
export interface Tracked<T> {
  /**
   * Replaces the state.
   *
   * @throws StateError `ERR_ENTRY_NOT_FOUND` after `end`, and what `Table.set` throws
   */
  update(state: T): void;
  /** Removes the entry. Idempotent, and safe to call on a closed node. */
  end(): void;
}

/** Keeps the roster of one topic in sync with its table. */
export class Topic {
  readonly graceMs: number;
  readonly roster: Roster;
  readonly #table: Table<Uint8Array>;
  readonly #state: Context;
  readonly #network: string;
  /** Numbers in use by this member, by id. */
  readonly #own = new Map<string, Set<number>>();
  /** Ended keys that wait to be deleted. */
  readonly #ended: ExpiringSet<string>;
  readonly #leaving = new AbortController();

  constructor(state: Context, network: string, table: Table<Uint8Array>, graceMs: number) {
    this.graceMs = graceMs;
    this.roster = new Roster(state.clock, graceMs);
    this.#table = table;
    this.#state = state;
    this.#network = network;
    this.#ended = new ExpiringSet(state.clock, graceMs, (key) => {
      if (this.#isWritable && table.has(key)) table.delete(key);
    });
    for (const { key } of table.entries()) this.#refresh(key);
    void this.#follow();
  }

  /** Once the node has left or closed, its entries are already gone. */
  get #isWritable(): boolean {
    const { attachments, life } = this.#state;
    const { death, hasLeft, isClosed } = life;
    if (hasLeft || isClosed || death !== null) return false;
    return attachments.joined(this.#network) !== undefined;
  }

  /** Writes a new entry. @throws the errors of `Table.set` */
  track<T>(id: string, first: T, encode: (state: T) => Uint8Array): Tracked<T> {
    this.assertOpen();
    const numbers = this.#own.get(id) ?? new Set();
    let number = numbers.size;
    while (numbers.has(number)) number += 1;
    const key = JSON.stringify([id, number, this.#state.localName]);
    let isEnded = false;
    const update = (state: T): void => {
      if (!isEnded) return this.#write(key, concatBytes([Uint8Array.of(FORMAT), encode(state)]));
      const text = `presence: ${JSON.stringify(id)} has ended; track it again`;
      throw new StateError('ERR_ENTRY_NOT_FOUND', text, { id });
    };
    const end = (): void => {
      if (isEnded) return;
      isEnded = true;
      numbers.delete(number);
      if (numbers.size === 0) this.#own.delete(id);
      if (!this.#isWritable) return;
      this.#write(key, NO_BYTES);
      if (!this.#leaving.signal.aborted) this.#ended.add(key);
    };
    update(first);
    this.#ended.items.delete(key);
    this.#own.set(id, numbers.add(number));
    return { update, end };
  }

  /** Called when this member leaves the network. */
  leave(): void {
    this.#leaving.abort(new StateError('ERR_NETWORK_NOT_JOINED', 'this node has left the network'));
    this.roster.stop();
  }

  /** @throws StateError with `ERR_CLOSED` or `ERR_NETWORK_NOT_JOINED` */
  assertOpen(): void {
    this.#leaving.signal.throwIfAborted();
    this.#state.life.assertOpen();
  }

  #write(key: string, value: Uint8Array): void {
    this.#table.set(key, value);
    this.#refresh(key);
  }

  /** Reads the key's current value, so reordered or merged changes do not matter. */
  #refresh(key: string): void {
    const id = idOf(key);
    if (id === null) return;
    const entry = this.#table.get(key, { detail: true });
    if (entry === undefined) return this.roster.lost(key);
    const { owner: member, value, time } = entry;
    const state = value.subarray(1);
    if (value.length === 0) this.roster.ended(key);
    else if (value[0] === FORMAT) this.roster.up(key, { id, state, status: 'up', member, time });
  }

  async #follow(): Promise<void> {
    try {
      const { signal } = this.#leaving;
      const batch = { ms: 0 };
      const changes = this.#table.watch({ local: true, overflow: 'resync', batch, signal });
      for await (const group of changes) {
        for (const change of group) {
          if (change.kind === 'resync') await this.#refreshAll();
          else this.#refresh(change.key);
        }
      }
    } catch {
      // The node has closed or left the network.
    }
    this.roster.stop();
    this.#ended.stop();
  }

  async #refreshAll(): Promise<void> {
    for (const [at, { key }] of [...this.roster.slots()].entries()) {
      this.#refresh(key);
      if ((at + 1) % SLICE_ITEMS > 0) continue;
      await new Promise<void>((resolve) => this.#state.clock.afterPendingInput(resolve));
    }
  }
}

/** Returns the id in a key, or null if the key is malformed. */
function idOf(key: string): string | null {
  try {
    const [id] = JSON.parse(key) as unknown[];
    return typeof id === 'string' ? id : null;
  } catch {
    return null;
  }
}

/** First byte of a value; the state follows. */
const FORMAT = 1;

import type { Clock, Timer } from '../../runtime/index.ts';
import { closedError, StateError } from '../../runtime/index.ts';
import type { TableState } from '../engine/table-state.ts';
import type { Table } from '../table.ts';
import { Roster } from './roster.ts';

/*
 * Each topic is stored in a table with keys of the form `[id, number, member]`.
 *
 * As in any table, a process's entries disappear when it ends. To distinguish that from a deliberate
 * leave, `end` first writes an empty value and deletes the key later.
 */

/** Keeps the roster of one topic in sync with its table. */
export class Topic {
  readonly graceMs: number;
  readonly roster: Roster;
  readonly #table: Table<Uint8Array>;
  readonly #clock: Clock;
  readonly #localName: string;
  /** Numbers in use by this member, by id. */
  readonly #own = new Map<string, Set<number>>();
  /** Ended keys and when to delete each, earliest first. */
  readonly #ended = new Map<string, number>();
  readonly #leaving = new AbortController();
  #timer: Timer | null = null;
  #isOver = false;

  constructor({ clock, localName }: TableState, table: Table<Uint8Array>, graceMs: number) {
    this.graceMs = graceMs;
    this.roster = new Roster(clock, graceMs);
    this.#table = table;
    this.#clock = clock;
    this.#localName = localName;
    for (const { key } of table.entries()) this.#refresh(key);
    void this.#follow();
  }

  /** Writes a new entry. @throws the errors of `Table.set` */
  track(id: string, state: Uint8Array): OwnEntry {
    this.assertOpen();
    const numbers = this.#own.get(id) ?? new Set();
    let number = numbers.size;
    while (numbers.has(number)) number += 1;
    const entry = { id, number, key: JSON.stringify([id, number, this.#localName]) };
    this.write(entry, state);
    this.#ended.delete(entry.key);
    this.#own.set(id, numbers.add(number));
    return entry;
  }

  /** Overwrites an entry. @throws the errors of `Table.set` */
  write({ key }: OwnEntry, state: Uint8Array): void {
    const value = new Uint8Array(state.length + 1);
    value[0] = FORMAT;
    value.set(state, 1);
    this.#table.set(key, value);
    this.#refresh(key);
  }

  /** Ends an entry. @throws the errors of `Table.set` */
  end({ id, number, key }: OwnEntry): void {
    const numbers = this.#own.get(id);
    numbers?.delete(number);
    if (numbers?.size === 0) this.#own.delete(id);
    this.#table.set(key, new Uint8Array(0));
    this.#refresh(key);
    this.#ended.set(key, this.#clock.now() + this.graceMs);
    this.#arm();
  }

  /** Called when this member leaves the network. */
  leave(): void {
    this.#leaving.abort();
    this.#stop();
  }

  /** @throws StateError with `ERR_CLOSED` or `ERR_NETWORK_NOT_JOINED` */
  assertOpen(): void {
    if (this.#leaving.signal.aborted) {
      throw new StateError('ERR_NETWORK_NOT_JOINED', 'this node has left the network');
    }
    if (this.#isOver) throw closedError();
  }

  /** Reads the key's current value, so reordered or merged changes do not matter. */
  #refresh(key: string): void {
    const id = idOf(key);
    if (id === null) return;
    const entry = this.#table.get(key, { detail: true });
    if (entry === undefined) return this.roster.lost(key);
    const { owner: member, value, time } = entry;
    if (value.length === 0) this.roster.ended(key);
    else if (value[0] === FORMAT) this.roster.up(key, { id, member, value, time });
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
    this.#stop();
  }

  #stop(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.roster.stop();
    this.#timer?.cancel();
  }

  async #refreshAll(): Promise<void> {
    for (const [at, key] of this.roster.keys().entries()) {
      this.#refresh(key);
      if (at % SLICE === SLICE - 1) {
        await new Promise<void>((resolve) => {
          this.#clock.afterPendingInput(resolve);
        });
      }
    }
  }

  #arm(): void {
    const [dueAt] = this.#ended.values();
    if (this.#timer !== null || dueAt === undefined || this.#isOver) return;
    this.#timer = this.#clock.schedule(dueAt - this.#clock.now(), () => {
      this.#timer = null;
      this.#deleteEnded();
      this.#arm();
    });
  }

  #deleteEnded(): void {
    for (const [key, dueAt] of this.#ended) {
      if (dueAt > this.#clock.now()) return;
      this.#ended.delete(key);
      try {
        if (this.#table.has(key)) this.#table.delete(key);
      } catch {
        // This node has left the network, and its entries with it.
      }
    }
  }
}

/** An entry of this member. */
export interface OwnEntry {
  readonly id: string;
  readonly number: number;
  readonly key: string;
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
const SLICE = 128;

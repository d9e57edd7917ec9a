import type { EntryAddress } from '../../../src/networkdb/index.ts';

/*
 * Predicts table contents from the writes alone. The model records every write with its Lamport time, every
 * network leave and every process exit. It knows nothing about messages.
 *
 * A write stands while its writer runs, has not left the network since and has not written the key again.
 *
 *   key with one writer's name      exactly the latest write of the process that has the name now
 *   several names, nobody gone      exactly the greatest of all writes in the total order
 *   several names, somebody gone    nothing, or one of the latest writes, the same everywhere
 *
 * The last case is looser because values overwritten by a departed writer are lost, and a node that leaves a
 * network deletes its entries at Lamport times that the model does not see.
 */

/** One process from its start to its end; a name may have several after one another. */
export interface ProcessLife {
  readonly name: string;
}

/** What a write did. */
export interface Write {
  readonly life: ProcessLife;
  readonly time: number;
  readonly isDeleted: boolean;
  readonly value: string;
}

/** An entry as a reader sees it. */
export interface Seen {
  readonly owner: string;
  readonly value: string;
}

/** The values that a read may return. Null means no entry. */
export type Allowed = readonly (Seen | null)[];

interface KeyHistory {
  readonly address: EntryAddress;
  readonly writes: Write[];
  /** Each process's latest write. */
  readonly latest: Map<ProcessLife, Write>;
  /** A process that wrote here has ended or left the network. */
  isTorn: boolean;
}

/** All writes of a run. */
export class Model {
  readonly #histories = new Map<string, KeyHistory>();

  /** A process wrote or deleted a key. */
  wrote(address: EntryAddress, write: Write): void {
    const id = placeId(address);
    const known = this.#histories.get(id);
    const history: KeyHistory = known ?? { address, writes: [], latest: new Map(), isTorn: false };
    if (known === undefined) this.#histories.set(id, history);
    history.writes.push(write);
    history.latest.set(write.life, write);
  }

  /** A process has left a network on purpose. */
  left(life: ProcessLife, network: string): void {
    for (const history of this.#histories.values()) {
      if (history.address.network !== network || !hasWriter(history, life)) continue;
      history.latest.delete(life);
      history.isTorn = true;
    }
  }

  /** A process has stopped. */
  ended(life: ProcessLife): void {
    for (const history of this.#histories.values()) {
      if (!hasWriter(history, life)) continue;
      history.latest.delete(life);
      history.isTorn = true;
    }
  }

  /** Every key of a table that was ever written, with its allowed values. */
  *allowed(network: string, table: string): Generator<readonly [key: string, Allowed]> {
    for (const { address, ...history } of this.#histories.values()) {
      if (address.network !== network || address.table !== table) continue;
      yield [address.key, allowedAt(history)];
    }
  }
}

function allowedAt({ writes, latest, isTorn }: Omit<KeyHistory, 'address'>): Allowed {
  const puts = [...latest.values()].filter(({ isDeleted }) => !isDeleted).map(seenOf);
  if (isOneName(writes)) return puts.length > 0 ? puts : [null];
  if (isTorn) return [null, ...puts];
  const greatest = writes.reduce((best, write) => (compare(write, best) > 0 ? write : best));
  return [greatest.isDeleted ? null : seenOf(greatest)];
}

/** Reimplements the order of writes: time, owner's bytes, live over deleted, value's bytes. */
function compare(a: Write, b: Write): number {
  return (
    a.time - b.time ||
    Buffer.compare(Buffer.from(a.life.name), Buffer.from(b.life.name)) ||
    Number(b.isDeleted) - Number(a.isDeleted) ||
    Buffer.compare(Buffer.from(a.value), Buffer.from(b.value))
  );
}

function seenOf({ life, value }: Write): Seen {
  return { owner: life.name, value };
}

function isOneName(writes: readonly Write[]): boolean {
  return new Set(writes.map(({ life }) => life.name)).size <= 1;
}

function hasWriter({ writes }: KeyHistory, life: ProcessLife): boolean {
  return writes.some((write) => write.life === life);
}

function placeId({ network, table, key }: EntryAddress): string {
  return JSON.stringify([network, table, key]);
}

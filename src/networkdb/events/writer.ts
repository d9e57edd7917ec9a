import type { KeptBytes } from '../../codec/index.ts';
import { compareKept, keepBytes } from '../../codec/index.ts';
import { StateError } from '../../runtime/index.ts';
import type { EntryAddress, EntryVersion, StoredEntry } from '../store/entries/entry.ts';
import { isVisible } from '../store/entries/entry.ts';
import { checkName, isLasting, networkOf } from '../store/names.ts';
import type { Publisher } from '../gossip/publisher.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Local writes. Validating, advancing the clock and storing are one step, then the event is queued.
 * Writing a key takes ownership of it, unless the table restricts writes to the current owner.
 */

/** Which nodes may change an existing key: any node, or only its owner. */
export type WritersPolicy = 'any' | 'owner';

/** Collaborators of {@link Writer}. */
export interface WriterParts {
  readonly state: TableState;
  readonly publisher: Publisher;
}

/** Local writes. */
export class Writer {
  readonly #parts: WriterParts;
  /** The most recently validated names. */
  #lastNetwork: string | null = null;
  #lastTable: string | null = null;

  constructor(parts: WriterParts) {
    this.#parts = parts;
  }

  /**
   * Writes a key that has no visible entry.
   *
   * @throws StateError `ERR_ENTRY_EXISTS`, and what {@link Writer.set} throws
   */
  create(address: EntryAddress, value: Uint8Array): void {
    const held = this.#visible(address, 'any');
    if (held !== undefined) {
      throw new StateError('ERR_ENTRY_EXISTS', `the key ${quoted(address)} exists`, {
        ...fieldsOf(address),
        owner: held.owner,
      });
    }
    this.#put(address, 'create', value);
  }

  /**
   * Writes a key that has a visible entry. Does nothing if we already own it with this value.
   *
   * @throws StateError `ERR_ENTRY_NOT_FOUND`, and what {@link Writer.set} throws
   */
  update(address: EntryAddress, value: Uint8Array, writers: WritersPolicy): void {
    const held = this.#existing(address, writers);
    if (this.#isOurs(held, value)) return;
    this.#put(address, 'update', value);
  }

  /**
   * Writes a key, whether or not it exists. Does nothing if we already own it with this value.
   *
   * @throws StateError `ERR_NAME_INVALID`, `ERR_NETWORK_NOT_JOINED`, `ERR_ENTRY_NOT_OWNED`,
   * `ERR_VALUE_TOO_LARGE`; the table is left unchanged
   */
  set(address: EntryAddress, value: Uint8Array, writers: WritersPolicy): void {
    const held = this.#visible(address, writers);
    if (this.#isOurs(held, value)) return;
    this.#put(address, held === undefined ? 'create' : 'update', value);
  }

  /**
   * Deletes a visible entry. Stores and gossips a tombstone with its last value.
   *
   * @throws StateError `ERR_ENTRY_NOT_FOUND`, `ERR_NAME_INVALID`, `ERR_NETWORK_NOT_JOINED`,
   * `ERR_ENTRY_NOT_OWNED`
   */
  delete(address: EntryAddress, writers: WritersPolicy): void {
    const { value } = this.#existing(address, writers);
    this.#put(address, 'delete', value);
  }

  /** Whether we already own the entry with this value. */
  #isOurs(held: StoredEntry | undefined, value: Uint8Array): boolean {
    if (held?.owner !== this.#parts.state.localName) return false;
    return compareKept(held.value, value) === 0;
  }

  #existing(address: EntryAddress, writers: WritersPolicy): StoredEntry {
    const held = this.#visible(address, writers);
    if (held !== undefined) return held;
    throw new StateError('ERR_ENTRY_NOT_FOUND', `the key ${quoted(address)} does not exist`, {
      ...fieldsOf(address),
    });
  }

  #visible(address: EntryAddress, writers: WritersPolicy): StoredEntry | undefined {
    const { table, key } = address;
    const network = networkOf(address.network);
    const { state } = this.#parts;
    const { allowSlash } = state.options;
    // Most writes use the same network and table as the previous one.
    if (network !== this.#lastNetwork) checkName('network', network, allowSlash);
    this.#lastNetwork = network;
    if (table !== this.#lastTable) checkName('table', table, allowSlash);
    this.#lastTable = table;
    checkName('key', key, allowSlash);
    state.attachments.requireJoined(network);
    const held = state.store.get(address.network, table, key);
    if (!isVisible(held)) return undefined;
    if (writers === 'owner' && held.owner !== state.localName) {
      throw new StateError(
        'ERR_ENTRY_NOT_OWNED',
        `the key ${quoted(address)} belongs to ${held.owner}`,
        { ...fieldsOf(address), owner: held.owner },
      );
    }
    return held;
  }

  #put(address: EntryAddress, kind: 'create' | 'update' | 'delete', value: KeptBytes): void {
    const { state, publisher } = this.#parts;
    const { limits, oversize } = state.options;
    const isDeleted = kind === 'delete';
    if (!isDeleted) checkSize(address, value.length, limits.maxValueBytes);
    const time = state.tableClock.increment();
    const lasts = isLasting(address.network);
    const kept = isDeleted || typeof value === 'string' ? value : keepBytes(value);
    const version: EntryVersion = {
      ...{ time, owner: state.localName, isDeleted },
      // A permanent tombstone keeps no value.
      value: isDeleted && lasts ? '' : kept,
    };
    const message = publisher.encodeWrite(kind, address, version);
    if (oversize === 'reject' && !isDeleted) {
      const roomBytes = publisher.packetRoomBytes();
      // A later delete must fit too, and it adds the retention time.
      checkSize(address, message.length + RESIDUAL_BYTES, roomBytes);
    }
    const expiresAt = isDeleted ? state.tombstoneExpiry(address.network, time) : 0;
    state.write(address, version, expiresAt, 'local');
    publisher.write(address, message);
  }
}

/** Maximum size of an event's retention field. */
const RESIDUAL_BYTES = 6;

function checkSize(address: EntryAddress, sizeBytes: number, limitBytes: number): void {
  if (sizeBytes <= limitBytes) return;
  throw new StateError(
    'ERR_VALUE_TOO_LARGE',
    `the value of ${quoted(address)} is too large: ${sizeBytes} bytes of ${limitBytes}`,
    { ...fieldsOf(address), sizeBytes, limitBytes },
  );
}

function fieldsOf({ network, table, key }: EntryAddress): EntryAddress {
  return { network: networkOf(network), table, key };
}

function quoted({ key }: EntryAddress): string {
  return JSON.stringify(key);
}

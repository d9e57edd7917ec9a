import type { EntryAddress, EntryVersion } from '../store/entries/entry.ts';
import type { Publisher } from './publisher.ts';
import type { TableState } from '../engine/table-state.ts';

/** The parts that store and publish a local write. */
export interface OwnWriteParts {
  readonly state: TableState;
  readonly publisher: Publisher;
}

/**
 * Rewrites or deletes an entry with a new Lamport time.
 *
 * @param content - the deleted flag and the value; a tombstone keeps the last value
 */
export function writeAnew(
  { state, publisher }: OwnWriteParts,
  address: EntryAddress,
  { isDeleted, value }: Pick<EntryVersion, 'isDeleted' | 'value'>,
): void {
  const time = state.tableClock.increment();
  const version: EntryVersion = { time, owner: state.localName, isDeleted, value };
  const expiresAt = isDeleted ? state.tombstoneExpiry(address.network, time) : 0;
  state.write(address, version, expiresAt, 'local');
  const kind = isDeleted ? 'delete' : 'update';
  publisher.write(address, publisher.encodeWrite(kind, address, version));
}

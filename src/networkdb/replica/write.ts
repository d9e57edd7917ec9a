import { encodeCompoundMessage, encodeTableEventMessage } from '../../codec/index.ts';
import type { KeptTableEvent } from '../../codec/index.ts';
import { isBatchRecord } from '../store/batches.ts';
import { isLasting } from '../store/keyspaces.ts';
import type { Uses } from './context.ts';
import type { EntryLocation, StoredEntry } from '../store/entry.ts';

/** The state that is needed to encode a stored entry. */
export type StoreContext = Uses<'countdown' | 'options' | 'replica' | 'store'>;

/** A write on its way to other members. The send queues of all recipients share this one object. */
export interface Write extends EntryLocation {
  /** The encoded event, including its envelope. */
  readonly message: Uint8Array;
  /** When it was queued. */
  readonly at: number;
  /**
   * The write's sequence number among this node's own writes to the network. Undefined for another node's write. See
   * `replication/spread/outboxes/ack-progress.ts`.
   */
  readonly number?: number | undefined;
  /** Whether this node forwards it for a writer that cannot reach the recipient directly. */
  readonly isLastLeg?: boolean;
}

export function writeOf(
  { keyspace, table, key }: EntryLocation,
  message: Uint8Array,
  at: number,
  number?: number,
): Write {
  return { keyspace, table, key, message, at, number };
}

/** Returns the message that carries these events. A single event needs no compound. */
export function bundled(events: readonly { readonly message: Uint8Array }[]): Uint8Array {
  const messages = events.map(({ message }) => message);
  return messages.length === 1 ? (messages[0] as Uint8Array) : encodeCompoundMessage(messages);
}

/**
 * Encodes the entry that is stored for a key now. That is the write which the caller wanted to send, or a newer one.
 * Returns null if nothing is stored.
 */
export function currentWrite(
  state: StoreContext,
  address: EntryLocation,
  at: number,
): Write | null {
  const { keyspace, table, key } = address;
  const entry = state.store.get(keyspace, table, key);
  if (entry === undefined) return null;
  return { keyspace, table, key, message: encodeTableEventMessage(eventOf(state, entry)), at };
}

/** Converts an entry to an event that carries its remaining retention, and the mark of its batch. */
export function eventOf(
  { countdown, options, replica }: Uses<'countdown' | 'options' | 'replica'>,
  entry: StoredEntry,
): KeptTableEvent {
  const { time, owner, keyspace, table, key, value, isDeleted, expiresAt } = entry;
  const hasRetention = (isDeleted || (expiresAt > 0 && entry.isLive)) && !isLasting(keyspace);
  // The remaining retention shrinks only when the reaper ticks. An entry that nodes kept passing to each other between
  // their ticks would never expire, so each hop subtracts one tick.
  const leftMs = countdown.leftMs(expiresAt) - options.reapPeriodMs;
  const retentionSeconds = hasRetention ? Math.max(1, Math.floor(leftMs / 1000)) : 0;
  const record = replica.batches.recordOf(entry);
  return {
    kind: isDeleted ? 'delete' : 'create',
    time,
    owner,
    keyspace,
    table,
    key,
    value,
    residualReapSeconds: isBatchRecord(entry)
      ? replica.batches.secondsLeft(entry)
      : retentionSeconds,
    history: entry.history,
    serial: entry.serial,
    batch: record === undefined ? 0 : Number(record.key),
  };
}

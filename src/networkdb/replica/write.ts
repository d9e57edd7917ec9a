import { encodeCompoundMessage, encodeTableEventMessage } from '../../codec/index.ts';
import type { KeptTableEvent } from '../../codec/index.ts';
import { isLasting } from '../store/keyspaces.ts';
import type { Uses } from './context.ts';
import type { EntryLocation, StoredEntry } from '../store/entry.ts';

/** What it takes to encode a stored entry. */
export type StoreContext = Uses<'countdown' | 'options' | 'store'>;

/** A write on its way to other members. All their queues share it. */
export interface Write extends EntryLocation {
  /** The encoded event, including its envelope. */
  readonly message: Uint8Array;
  /** When it was queued. */
  readonly at: number;
  /** Its number among this node's writes to the network, if it is one of them. See `ack-progress.ts`. */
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
export function messageOf(events: readonly { readonly message: Uint8Array }[]): Uint8Array {
  const messages = events.map(({ message }) => message);
  return messages.length === 1 ? (messages[0] as Uint8Array) : encodeCompoundMessage(messages);
}

/** Encodes what is stored for a key now, which is the write to it or one that beats it. Null if nothing is. */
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

/** Converts an entry to an event that carries its remaining retention. */
export function eventOf(
  { countdown, options }: Uses<'countdown' | 'options'>,
  entry: StoredEntry,
): KeptTableEvent {
  const { time, owner, keyspace, table, key, value, isDeleted, expiresAt } = entry;
  const hasRetention = (isDeleted || (expiresAt > 0 && entry.isLive)) && !isLasting(keyspace);
  // Retention shrinks only on reaper ticks, so an entry passed between nodes between ticks would never
  // expire. Each hop therefore subtracts one tick.
  const leftMs = countdown.leftMs(expiresAt) - options.reapPeriodMs;
  return {
    kind: isDeleted ? 'delete' : 'create',
    time,
    owner,
    keyspace,
    table,
    key,
    value,
    residualReapSeconds: hasRetention ? Math.max(1, Math.floor(leftMs / 1000)) : 0,
    seenBefore: entry.seenBefore,
    blindSince: entry.blindSince,
    outlasts: entry.outlasts,
    serial: entry.serial,
    sameSince: entry.sameSince,
  };
}

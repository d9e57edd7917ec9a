import { encodeCompoundMessage, encodeTableEventMessage } from '../../codec/index.ts';
import type { Uses } from './context.ts';
import type { EntryPlace } from '../store/entry.ts';
import { eventOf } from '../replication/repair/sync-content.ts';

/** What it takes to encode a stored entry. */
export type StoreContext = Parameters<typeof eventOf>[0] & Uses<'store'>;

/** A write on its way to other members. All their queues share it. */
export interface Write extends EntryPlace {
  /** The encoded event, including its envelope. */
  readonly message: Uint8Array;
  /** When it was queued. */
  readonly at: number;
}

/** Returns the message that carries these events. A single event needs no compound. */
export function messageOf(events: readonly { readonly message: Uint8Array }[]): Uint8Array {
  const messages = events.map(({ message }) => message);
  return messages.length === 1 ? (messages[0] as Uint8Array) : encodeCompoundMessage(messages);
}

/** Encodes what is stored for a key now, which is the write to it or one that beats it. Null if nothing is. */
export function currentWrite(state: StoreContext, address: EntryPlace, at: number): Write | null {
  const { space, table, key } = address;
  const entry = state.store.get(space, table, key);
  if (entry === undefined) return null;
  return { space, table, key, message: encodeTableEventMessage(eventOf(state, entry)), at };
}

import type { KeptBytes } from '../../codec/index.ts';
import { bytesOf } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { utf8 } from '../../runtime/index.ts';
import type { ClusterChange, EntryChange } from './change.ts';
import { NODE_TABLE } from './change.ts';
import type { StoredEntry } from '../store/entries/entry.ts';
import { networkOf } from '../store/names.ts';

/*
 * Queued changes. Their bytes are shared with the store and copied when they are read.
 */

/** A node joined, left, failed or changed address. */
export interface NodeNotice {
  readonly kind: 'nodeJoin' | 'nodeUpdate' | 'nodeGone';
  readonly node: string;
  readonly address: Address;
  /** The address before a `nodeUpdate`. */
  readonly previousAddress: Address;
  readonly hasLeft: boolean;
}

/** An entry change, with values in their stored form. */
export type KeptChange = EntryChange<KeptBytes>;

/** A change queued for a reader. */
export type Notice = KeptChange | NodeNotice | { readonly kind: 'resync' };

/** Returns the change between two visible entries, where undefined means absent. */
export function changeBetween(
  previous: StoredEntry | undefined,
  current: StoredEntry | undefined,
): KeptChange | null {
  if (current === undefined) return previous === undefined ? null : deleteOf(previous);
  return previous === undefined
    ? createOf(current)
    : { ...createOf(current), kind: 'update', previous: previous.value };
}

/** Builds the change for an entry that became visible. */
export function createOf(entry: StoredEntry): KeptChange & { readonly kind: 'create' } {
  const { table, key, owner, time, value } = entry;
  const network = networkOf(entry.network);
  return { kind: 'create', network, table, key, owner, time, value };
}

/** Builds the change for an entry that is no longer visible. */
export function deleteOf(entry: StoredEntry): KeptChange {
  const { table, key, owner, value } = entry;
  const network = networkOf(entry.network);
  return { kind: 'delete', network, table, key, owner, previous: value };
}

/** Converts a notice to a frozen change with its own copy of the bytes. */
export function toChange(notice: Notice): ClusterChange {
  switch (notice.kind) {
    case 'resync':
      return Object.freeze({ kind: 'resync' });
    case 'create':
      return Object.freeze({ ...notice, value: bytesOf(notice.value) });
    case 'update':
      return Object.freeze({
        ...notice,
        value: bytesOf(notice.value),
        previous: bytesOf(notice.previous),
      });
    case 'delete':
      return Object.freeze({ ...notice, previous: bytesOf(notice.previous) });
    case 'nodeJoin':
    case 'nodeUpdate':
    case 'nodeGone':
      return nodeChange(notice);
  }
}

function nodeChange(notice: NodeNotice): ClusterChange {
  const { node, address, previousAddress, hasLeft } = notice;
  const base = {
    network: '',
    table: NODE_TABLE,
    key: '',
    node,
    address: Object.freeze({ host: address.host, port: address.port }),
  } as const;
  const value = addressValue(address);
  switch (notice.kind) {
    case 'nodeJoin':
      return Object.freeze({ kind: 'nodeJoin', ...base, value });
    case 'nodeUpdate':
      return Object.freeze({
        kind: 'nodeUpdate',
        ...base,
        value,
        previous: addressValue(previousAddress),
      });
    case 'nodeGone':
      return Object.freeze({ kind: 'nodeGone', ...base, hasLeft, previous: value });
  }
}

/** @remarks networkdb: NodeAddr, whose JSON is the value of its node events. */
function addressValue({ host }: Address): Uint8Array {
  return utf8(JSON.stringify({ Addr: host }));
}

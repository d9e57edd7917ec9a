import type { Address } from '../../runtime/index.ts';
import type { EntryAddress, StoredEntry } from '../store/entries/entry.ts';
import type { KeptBytes } from '../../codec/index.ts';
import { bytesOf } from '../../codec/index.ts';
import { utf8 } from '../../runtime/index.ts';
import { networkOf } from '../store/names.ts';

/*
 * The changes that a watch yields. Their kinds reflect what local readers see, not what was sent: an
 * update that overtakes its create is reported as a create.
 */

/** A change from an entry watch, with values of type `T`. */
export type Change<T = Uint8Array> = CreateChange<T> | UpdateChange<T> | DeleteChange<T> | Resync;

/** An entry became visible. */
export interface CreateChange<T = Uint8Array> extends EntryAddress {
  readonly kind: 'create';
  readonly owner: string;
  readonly time: number;
  readonly value: T;
}

/** A key's entry was replaced, possibly by a different owner. */
export interface UpdateChange<T = Uint8Array> extends EntryAddress {
  readonly kind: 'update';
  readonly owner: string;
  readonly time: number;
  readonly value: T;
  readonly previous: T;
}

/** An entry is no longer visible: it was deleted, or its owner left or failed. */
export interface DeleteChange<T = Uint8Array> extends EntryAddress {
  readonly kind: 'delete';
  /** The owner of the last visible entry. */
  readonly owner: string;
  readonly previous: T;
}

/** Changes were lost. Discard your state: the current entries follow as creates. */
export interface Resync {
  readonly kind: 'resync';
}

/** A change of one entry. */
export type EntryChange<T = Uint8Array> = CreateChange<T> | UpdateChange<T> | DeleteChange<T>;

/** The table name for node changes, as in Docker. They have no network or key. */
export const NODE_TABLE = 'NodeTable';

/** Fields shared by all node changes. */
export interface NodeChangeBase {
  readonly network: '';
  readonly table: typeof NODE_TABLE;
  readonly key: '';
  /** Name of the node. */
  readonly node: string;
  /** The node's current or last address. */
  readonly address: Address;
}

/** A node joined the cluster, or returned after failing or leaving. */
export interface NodeJoinChange extends NodeChangeBase {
  readonly kind: 'nodeJoin';
  /** `{"Addr":"10.0.0.1"}` in UTF-8, as in Docker. */
  readonly value: Uint8Array;
}

/** A node's address changed. */
export interface NodeUpdateChange extends NodeChangeBase {
  readonly kind: 'nodeUpdate';
  readonly value: Uint8Array;
  readonly previous: Uint8Array;
}

/** A node left or failed. */
export interface NodeGoneChange extends NodeChangeBase {
  readonly kind: 'nodeGone';
  /** True when it left on purpose, false when it failed. */
  readonly hasLeft: boolean;
  readonly previous: Uint8Array;
}

/** A change in cluster membership. */
export type NodeChange = NodeJoinChange | NodeUpdateChange | NodeGoneChange;

/** An entry or node change from a cluster-wide watch. */
export type ClusterChange = Change | NodeChange;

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

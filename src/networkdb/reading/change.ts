import type { Address } from '../../runtime/index.ts';
import type { EntryAddress } from '../store/entries/entry.ts';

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

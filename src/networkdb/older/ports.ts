import type { ComparedKeyspace, Comparison, Keyspace } from '../../codec/index.ts';
import type { EntryLocation, EntryVersion } from '../store/entry.ts';

/*
 * The interfaces through which this folder calls replication. That is a higher layer, so this folder cannot import it.
 */

/**
 * A one-way bulk sync to one peer. It carries some owners' entries, and the records that those owners are on the
 * networks.
 */
export interface Push {
  readonly peer: string;
  readonly networks: readonly string[];
  readonly owners: readonly string[];
}

/** Starts bulk syncs. Each method calls `done` once, whether or not the sync succeeded. */
export interface Syncs {
  request(peer: string, networks: readonly string[], scope: 'all', done: () => void): void;
  tell(push: Push, done: () => void): void;
}

/** A request to compare checksums. An answer that lists no keyspaces means that they match. */
export interface Query {
  sendBehind(
    peer: string,
    events: readonly Uint8Array[],
    checksums: readonly ComparedKeyspace[],
  ): void;
  cancel(): void;
}

/** Creates the requests that compare checksums with a peer. */
export interface Queries {
  open(onAnswer: (answer: Comparison) => void): Query;
  /** Whether earlier queries are still carrying many bytes to a peer. If so, it should get only small queries. */
  isBusy(peer: string): boolean;
  /** The checksums of some owners' writes up to a Lamport time. */
  summarize(keyspace: Keyspace, owners: readonly string[], time: number): ComparedKeyspace;
}

/** What `equal-times.ts` needs to rewrite this node's entries, and to make other owners rewrite theirs. */
export interface Rewriting {
  readonly writer: {
    encode(kind: 'create' | 'delete', address: EntryLocation, version: EntryVersion): Uint8Array;
  };
  readonly rewrites: {
    plan(rewrite: {
      address: EntryLocation;
      mine: EntryVersion;
      delayMs: number;
      isNeeded: (held: EntryVersion) => boolean;
    }): void;
  };
  readonly notices: { send(owner: string, id: string, encode: () => Uint8Array): void };
}

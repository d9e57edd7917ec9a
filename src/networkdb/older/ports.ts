import type { ComparedKeyspace, Comparison, Keyspace } from '../../codec/index.ts';
import type { EntryLocation, EntryVersion } from '../store/entry.ts';

/*
 * The interfaces through which this folder calls replication. That is a higher layer, so this folder cannot import it.
 */

/** Some owners' attachments and entries, for one peer. */
export interface Push {
  readonly peer: string;
  readonly networks: readonly string[];
  readonly owners: readonly string[];
}

/** Bulk syncs. Each calls `done` once, whether or not it succeeded. */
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

/** Comparisons of tables. */
export interface Queries {
  open(onAnswer: (answer: Comparison) => void): Query;
  /** Whether a peer should get only small queries, as while earlier ones are still carrying many bytes to it. */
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

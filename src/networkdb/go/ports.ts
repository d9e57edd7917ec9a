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

/** Starts bulk syncs. It calls each `done` once, whether or not the sync succeeded. */
export interface Syncs {
  request(
    peer: string,
    networks: readonly string[],
    scope: 'all',
    done: (error: Error | null) => void,
  ): void;
  tell(push: Push, done: () => void): void;
  isAnswering(peer: string): boolean;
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

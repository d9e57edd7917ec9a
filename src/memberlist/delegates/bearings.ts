import type { Address } from '../../runtime/index.ts';

/*
 * The evidence that the membership has of this node's place in its cluster. The layer above decides from it
 * whether the node may act for the cluster. None of it is gathered without the delegate.
 */

/** Why the seeds do not show that this node is among the first. */
export interface SeedDoubt {
  readonly text: string;
  /** A seed has refused this node, so there is a cluster, and waiting does not help. */
  readonly isRefusal: boolean;
}

/** What the layer above can ask. */
export interface Bearings {
  /** Null if the seeds are current and all have been asked. */
  seedDoubt(): SeedDoubt | null;
  /** Whether the seeds are DNS names that list this node's address and no other. */
  isOnlySeed(): boolean;
  /** Milliseconds since the node was first given seeds. */
  searchedMs(): number;
  /** Looks the seeds up again, and contacts those that have not answered. */
  askSeedsAgain(): void;
  /** The address that this node advertises now. */
  ownAddress(): Address;
  /** The other process that the cluster lists under this node's name, or null. */
  nameHolder(): Address | null;
  /** Calls back once it is known whether that process still runs; at once if there is none. */
  afterNameCheck(done: () => void): void;
  /** Pings a member. `done` is called when it has answered or the time is up. */
  roundTrip(member: string, timeoutMs: number, done: () => void): void;
  /** The members that missed the latest roll call. From the first call on, every suspicion starts one. */
  silentMembers(): ReadonlySet<string>;
}

/** What the layer above is told. */
export interface BearingsDelegate {
  /** `seedDoubt()` may have changed. */
  onSeeds(): void;
  /** `nameHolder()` has changed. */
  onNameHolder(): void;
  /** `silentMembers()` has changed. */
  onSilence(): void;
  /** Others had counted this node as failed. */
  onRejoin(): void;
  /** Whether a member with this metadata wants to be told that it counted as failed. */
  hearsOfFailure(metadata: Uint8Array): boolean;
}

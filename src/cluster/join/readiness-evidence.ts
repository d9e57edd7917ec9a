import type { Address } from '../../runtime/index.ts';
import type { BootstrapBlocker } from './blockers.ts';

/*
 * What this layer knows about this node's seeds and the other processes on its host. The layer above
 * decides from it whether the node is ready to act for the cluster. None of it is gathered without a
 * `ReadinessDelegate`.
 */

/** What the layer above knows of a network that this node is joining. */
export interface Joining {
  readonly network: string;
  /** Whether the library has joined it for an add-on. */
  readonly isLibraryNetwork: boolean;
  /** Whether no other member is on the network. */
  readonly isAlone: boolean;
  /** Whether this member is ready on another network, and so has had its wait for the seeds. */
  readonly isServing: boolean;
  /** Set if it is not, but a peer is. */
  readonly cluster?: KnownHosts | undefined;
  /** Set if a member that is down may have newer entries, so that a closed port is no answer. */
  readonly isCopyOld?: 'surely' | 'maybe' | undefined;
  /** Set if it has no copy, and two hosts that are down may have one. Two closed ports are then no answer. */
  readonly mayBeSaved?: boolean;
}

/** The hosts of live members, and of those that have failed or left, except those on which a holder of the network has failed. */
export type KnownHosts = Readonly<Record<'liveHosts' | 'endedHosts', ReadonlySet<string>>>;

/** What the layer above can ask. */
export interface ReadinessEvidence {
  /**
   * The reasons why a cluster may exist although this node has not found it, with causes before their consequences.
   * Empty if the seeds are current and all have replied.
   */
  bootstrapBlockers(joining?: Joining): readonly BootstrapBlocker[];
  /** Whether the seeds would list a member at this address if it still ran, and do not. */
  isDelisted(address: Pick<Address, 'host'>): boolean;
  /** Whether any process has ever rejected this node. It is cheap to ask, unlike the blockers. */
  wasRejected(): boolean;
  /** Why a revocation has shut this node out (`cluster/keys/shut-out.ts`), or null if none has. */
  shutOut(): string | null;
  /** The hosts that the seeds list now. */
  seedHosts(): ReadonlySet<string>;
  /** The failed and suspected members that leave this side without a majority, each with its number of witnesses. */
  outnumbering(): ReadonlyMap<string, number>;
  /** Finds out over a stream whether a member's port is closed. That takes at most two seconds. */
  checkPort(
    member: { readonly name: string; readonly address: Address },
    done: (isClosed: boolean) => void,
  ): void;
  /** Whether this service has neither seeds nor a key, so that other projects on its host are members by chance. */
  isAmongStrangers(): boolean;
  /** Shows the other processes on this host that this one has called `joinCluster()` with a name. */
  addServiceName(name: string): void;
  /** Shows the other processes on this host that this one is on a network, until `leaveNetwork`. */
  enterNetwork(network: string): void;
  leaveNetwork(network: string): void;
  /**
   * If `bootstrapBlockers` is still reading which networks a silent process on this host is on, returns true and calls
   * back once that is known. Otherwise returns false.
   */
  afterMarkerReads(done: () => void): boolean;
  /** Whether the seeds come from lookups that list this node's machine and no other. */
  isOnlySeed(): boolean;
  /** Milliseconds since the node was first given seeds, or they last changed so that a wait begins anew. Null without seeds. */
  searchedMs(): number | null;
  /** Call this when `ReadinessDelegate.seedWait()` may have become more urgent. */
  awaitSeeds(): void;
  /** Call this when the node has started its first network. It goes on asking the seeds with closed ports for a while. */
  keepAskingClosedPorts(): void;
}

import { sameAddress } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { BulkSync } from '../../replication/index.ts';
import type { GoBetweens } from './go-between.ts';
import type { SilentHolders } from './silent-holders.ts';

export type StandingContext = Uses<
  | 'attachments'
  | 'clock'
  | 'life'
  | 'localName'
  | 'logger'
  | 'membership'
  | 'nodes'
  | 'options'
  | 'random'
  | 'replica'
  | 'store'
  | 'waiters'
  | 'warn'
>;

/** The components of the engine that a `NetworkStanding` uses. */
export interface StandingParts {
  readonly state: StandingContext;
  readonly bulkSync: Pick<BulkSync, 'request'>;
  /** Whether a sync of the network is running or due: either the initial sync, or one that catches up later. */
  isSyncing(network: string): boolean;
  /** The members that the membership layer lists, but that have not yet said whether they are on the network. */
  mayBeOn(network: string): readonly string[];
  /** Tells the cluster of a changed attachment. */
  announce(own: OwnAttachment): void;
  /** Whether this node is ready on some network. */
  isAnyReady(): boolean;
  /** Repeats the first sync, which also asks the nodes that are not known to be members. */
  syncAgain(network: string): void;
  /** Exchanges attachments with a member. */
  ask(member: string): void;
  readonly goBetweens: GoBetweens;
  readonly silentHolders: SilentHolders;
  /** The doubts about the seeds that this node has set aside because its tables file had a copy. */
  readonly givenUp: Set<string>;
  /** When the seeds were last asked in vain until a wait ran out. */
  askedInVainAt: number;
  /** The networks that `joinCluster()` was called with. */
  readonly serviceNames: Set<string>;
}

/**
 * The others on a network, which could send tables. A member that is listed at this node's own address is left out,
 * because it was an earlier process there.
 */
export function sourcesOf(state: StandingContext, network: string): readonly string[] {
  const own = state.membership.identity.address();
  return otherHolders(state, network).filter((name) => {
    const address = state.nodes.get(name)?.address;
    return address === undefined || !sameAddress(address, own);
  });
}

export function readySourcesOf(state: StandingContext, network: string): readonly string[] {
  return sourcesOf(state, network).filter((it) => state.attachments.isReady(network, it));
}

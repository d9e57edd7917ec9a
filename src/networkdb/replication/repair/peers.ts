import type { Space } from '../../../codec/index.ts';
import { compares, spacesWith } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';

type Context = Uses<'attachments' | 'localName' | 'nodes'>;

/** The other members of a network, in name order. */
export function othersOn({ attachments, localName }: Context, network: string): string[] {
  return attachments.participants(network).filter((name) => name !== localName);
}

/** The other members of some networks that support comparisons. */
export function comparingOn(state: Context, networks: readonly string[]): string[] {
  const others = new Set(networks.flatMap((network) => othersOn(state, network)));
  return [...others].filter((name) => compares(state, name));
}

/** The networks that this node and a peer are both on. */
export function sharedNetworks({ attachments }: Context, peer: string): string[] {
  const theirs = attachments
    .networksOf(peer)
    .filter((name) => attachments.isParticipant(name, peer));
  return theirs.filter((name) => attachments.joined(name) !== undefined);
}

/** The spaces that are compared with a peer. */
export function comparedSpaces(state: Context, peer: string): Space[] {
  return comparedNetworks(state, peer).flatMap((name) => spacesWith(state, peer, name));
}

/** The shared networks whose initial sync has ended. Only those are compared. */
export function comparedNetworks(state: Context, peer: string): string[] {
  return sharedNetworks(state, peer).filter((name) => state.attachments.joined(name)?.isSynced);
}

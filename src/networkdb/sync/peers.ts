import type { TableState } from '../engine/table-state.ts';
import { FEATURE } from '../store/capabilities.ts';

/** Whether a peer supports comparisons. They replace periodic bulk syncs with it. */
export function compares({ nodes }: TableState, peer: string): boolean {
  return nodes.announces(peer, FEATURE.comparison);
}

/** The other members of a network, in name order. */
export function othersOn({ attachments, localName }: TableState, network: string): string[] {
  return attachments.participants(network).filter((name) => name !== localName);
}

/** The networks that this node and a peer are both on. */
export function sharedNetworks({ attachments }: TableState, peer: string): string[] {
  return attachments
    .networksOf(peer)
    .filter(
      (name) => attachments.joined(name) !== undefined && attachments.isParticipant(name, peer),
    );
}

/** The shared networks whose initial sync has ended. Only those are compared. */
export function comparedNetworks(state: TableState, peer: string): string[] {
  return sharedNetworks(state, peer).filter((name) => state.attachments.joined(name)?.isSynced);
}

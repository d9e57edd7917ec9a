import { listed } from '../../../memberlist/index.ts';
import { TransportError } from '../../../runtime/index.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { Unsaved } from '../../tables/file/tables-file.ts';
import type { TableEngine } from '../engine/engine.ts';

/*
 * What the members that stay mean for the tables file of a node that ends. If one of them saves another file, this one
 * will soon be old. And changes that this file could not take are at risk only if nobody stays.
 */

type Parts = Pick<TableEngine, 'keepers' | 'router' | 'state'>;

/** The other holders of a network that have not said that they are leaving too, as a hand-over makes them do. */
export function stayingHolders({ router, state }: Parts, network: string): string[] {
  return otherHolders(state, network).filter(
    (name) => router.outboxes.find(network, name)?.isLeaving !== true,
  );
}

/** Marks the networks that a member goes on saving in another file (`replica/file-marks.ts`). */
export function markOldCopies(parts: Parts): void {
  for (const network of parts.state.store.lastingNetworks())
    parts.keepers.otherFiles.stop(network, stayingHolders(parts, network));
}

/** The networks whose lasting entries live on in another member. Call it after a hand-over that has not timed out. */
export function survivingNetworks(parts: Parts): Set<string> {
  const networks = parts.state.store.lastingNetworks();
  return new Set(networks.filter((it) => stayingHolders(parts, it).length > 0));
}

/** The error of a stop that may have lost changes, or null if it has not. */
export function lossOf(unsaved: Unsaved | null, surviving: ReadonlySet<string>): Error | null {
  const networks = unsaved?.networks.filter((it) => !surviving.has(it)) ?? [];
  if (unsaved === null || networks.length === 0) return null;
  const { path, reason } = unsaved;
  const text = `the latest changes to ${listed(networks)} are not in the tables file ${path}: ${reason}. No member that stays has them, but one that has stopped may have saved them: start the others before this one, and check before you restore a backup`;
  return new TransportError('ERR_FILE', text, { path, networks });
}

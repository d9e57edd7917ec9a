import { knowsSpace } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import { spacesFor } from '../../store/spaces.ts';
import { othersOn } from '../repair/peers.ts';

type Context = Uses<'attachments' | 'localName' | 'nodes' | 'options' | 'store' | 'warn'>;

/** Warns of the lasting entries that no member or file would hold once this node has left a network. */
export function warnIfLastHolder(state: Context, network: string): void {
  const { options, store, warn } = state;
  if (options.file !== null) return;
  const others = othersOn(state, network);
  const entries = spacesFor(network, 'network')
    .filter((space) => !others.some((name) => knowsSpace(state, name, space)))
    .flatMap((space) => store.groupsOf(space))
    .reduce((sum, group) => sum + group.entries.size - group.tombstoneCount, 0);
  if (entries > 0) warn.lastingEntriesLost(network, entries);
}

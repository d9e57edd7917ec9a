import type { Uses } from '../../replica/context.ts';
import { isCurrent, runsRelease3 } from '../../replica/peers/kinds.ts';
import type { NodeTable } from '../../replica/peers/nodes.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';

/*
 * Decides when table times change to microseconds (`store/table-clock.ts`). The lasting writes of a member of 2.0 carry
 * the date in milliseconds, so they would lose to each earlier write in microseconds that it has not seen. So a node
 * changes the unit only if it knows the cluster, and no such member in it. A failed one counts, because it may be on the
 * other side of a partition, also if this node has only been told of it.
 */

type Context = Uses<'attachments' | 'localName' | 'nodes' | 'replica' | 'tableClock'>;

/** The member that the last search has found. Every write asks, and needs no new search while that one is there. */
const found = new WeakMap<NodeTable, string>();

/**
 * Call this before a write, and before a join. The time of a join ends the owned writes of a predecessor with this
 * node's name (`inbound/ended-epochs.ts`), so it needs their unit.
 */
export function chooseTimeUnit(state: Context, network: string): void {
  const { tableClock } = state;
  if (tableClock.countsMicroseconds || !knowsCluster(state, network)) return;
  if (!knowsMemberOfRelease2(state)) tableClock.countMicroseconds();
}

/** A node knows the cluster once it is ready, or has the member list of one that is. */
export function knowsCluster(
  state: Uses<'attachments' | 'localName' | 'nodes'>,
  network: string,
): boolean {
  const { attachments } = state;
  if (attachments.held(network)?.hasBeenReady === true) return true;
  return otherHolders(state, network).some(
    (name) => runsRelease3(state, name) && attachments.isReady(network, name),
  );
}

function knowsMemberOfRelease2(state: Context): boolean {
  const { nodes } = state;
  const isOne = (name: string): boolean =>
    isCurrent(state, name) && !runsRelease3(state, name) && nodes.get(name)?.state !== 'left';
  const known = found.get(nodes);
  if (known !== undefined && isOne(known)) return true;
  const name = [...nodes.failed, ...nodes.names('active')].find(isOne);
  if (name !== undefined) found.set(nodes, name);
  return name !== undefined || state.replica.failureReports.reportsRelease2();
}

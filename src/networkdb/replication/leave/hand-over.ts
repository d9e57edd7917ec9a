import type { Keyspace } from '../../../codec/index.ts';
import type { Waiter } from '../../../runtime/index.ts';
import { TimeoutError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isLasting, keyspacesOf } from '../../store/keyspaces.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { Confirmation, Confirmations } from '../flush/confirmations.ts';
import { FIRST_ASKED, inTurn } from '../flush/hand-over-order.ts';
import type { Router } from '../spread/router.ts';
import type { BulkSync } from '../sync/bulk-sync.ts';
import { sayComplete } from './completion.ts';
import { bystandersOf } from './keeping.ts';
import type { Transfer } from './transfer.ts';

/*
 * Before a node leaves, one member that stays must hold all its lasting entries (`lifetime: 'network'`), whoever wrote
 * them. Making sure of that is the hand-over. The other members fetch what they lack from that member. A member that is
 * leaving too does not count: it may have finished its own hand-over already.
 *
 * That member must also have applied this node's deletes whose tombstones are gone (`flush/confirmed-deletes.ts`).
 */

type Context = Uses<'attachments' | 'clock' | 'localName' | 'membership' | 'nodes' | 'store'>;

interface Parts {
  readonly state: Context;
  readonly confirmations: Confirmations;
  readonly bulkSync: Pick<BulkSync, 'isAnswering'>;
  readonly router: Pick<Router, 'outboxes'>;
}

/** One more member is asked at this interval, in case the first ones hang. */
const WIDEN_MS = 250;

/** The networks on which this node has lasting entries or tombstones. */
export function lastingNetworks({ attachments, store }: Context): readonly string[] {
  return attachments
    .heldNetworks()
    .filter((network) => store.sizeOf(lastingKeyspaces(network)) > 0);
}

/** Whether any other member is still fetching the tables of a network. A hand-over to such a member may take long. */
export function hasJoiner(state: Context, network: string): boolean {
  return otherHolders(state, network).some((name) => !state.attachments.isReady(network, name));
}

/**
 * Waits until a member that stays holds the lasting entries of a network. The wait also ends if no such member is left,
 * if only joiners are left that need a bystander to get them, or if this node leaves the network meanwhile.
 *
 * @param createWaiter - sets the time limit
 * @returns whether a member holds them
 * @throws TimeoutError `ERR_TIMEOUT`; the signal's reason
 */
export async function handOver(
  { bulkSync, confirmations, router: { outboxes }, state }: Parts,
  transfer: Transfer,
  createWaiter: (what: string, onEnd: () => void) => Waiter<undefined>,
): Promise<boolean> {
  const { attachments, clock, localName, store } = state;
  const [network, startedAt] = [transfer.network, clock.now()];
  const keyspaces = lastingKeyspaces(network).filter((keyspace) => store.sizeOf([keyspace]) > 0);
  const candidates = (): string[] => {
    const staying = otherHolders(state, network).filter(
      (name) =>
        confirmations.canConfirm(name) &&
        !confirmation.hasExpiredAt(name) &&
        confirmation.outcomes.get(name) !== 'leaving',
    );
    return inTurn(localName, staying);
  };
  const isHeld = (): boolean => candidates().some((name) => confirmation.outcomes.has(name));
  const needsDetour = (): boolean =>
    !transfer.isStreaming &&
    candidates().every((it) => !attachments.isReady(network, it) && !outboxes.links.isUsable(it)) &&
    bystandersOf(state, network).some((it) => outboxes.links.isUsable(it));
  const asked = new Set<string>();
  const members = (): string[] => {
    // A member that is getting our tables in a bulk sync would get a second copy of those that are on their way.
    const free = candidates().filter(
      (name) => !bulkSync.isAnswering(name) && outboxes.find(network, name)?.isPassedOver !== true,
    );
    // A member without an open link is polled in each round. If our own queue is why links do not open, polls add to it.
    const polledCount = transfer.isStreaming ? 0 : FIRST_ASKED;
    const due = free
      .slice(0, FIRST_ASKED + (clock.now() - startedAt) / WIDEN_MS)
      .filter((name, at) => at < polledCount || !asked.has(name) || outboxes.links.isOpen(name));
    for (const name of due) asked.add(name);
    return due;
  };
  let wasHeld = false;
  const finish = (): void => {
    const { hasCopy = false, isCopyOutdated = false } = attachments.own(network) ?? {};
    const told = (hasCopy ? candidates() : [])
      .filter((it) => confirmation.outcomes.has(it))
      .map((it) => sayComplete(state, outboxes.of(network, it), isCopyOutdated));
    wasHeld = isHeld();
    confirmation.stop();
    void Promise.all(told).then(() => waiter.resolve(undefined));
  };
  const confirmation: Confirmation = confirmations.create({
    network,
    scope: 'lasting',
    members,
    onProgress: () => {
      const isAlone = (candidates().length === 0 || needsDetour()) && !transfer.awaitsMember;
      if (keyspaces.length === 0 || isHeld() || isAlone) finish();
    },
    onLeft: finish,
  });
  const what = `another member to hold the lasting entries of network ${network}`;
  const waiter = createWaiter(what, () => confirmation.stop());
  if (waiter.isOpen) confirmation.start();
  await waiter.promise.catch((error: unknown) => {
    if ((!wasHeld && candidates().length > 0) || !(error instanceof TimeoutError)) throw error;
  });
  return wasHeld;
}

function lastingKeyspaces(network: string): readonly Keyspace[] {
  return keyspacesOf(network).filter(isLasting);
}

import type { Keyspace } from '../../../codec/index.ts';
import type { Waiter } from '../../../runtime/index.ts';
import { TimeoutError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isLatest, isWhole } from '../../replica/copy-state.ts';
import { isLasting, keyspacesOf } from '../../store/keyspaces.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { BulkSync, Confirmation, Confirmations, Router } from '../../replication/index.ts';
import { FIRST_ASKED, inTurn } from '../../replication/index.ts';
import { sayComplete } from './completion.ts';
import { bystandersOf } from './bystanders.ts';
import type { Transfer } from './transfer.ts';

/*
 * Before a node leaves, one holder that stays must have all its lasting entries (`lifetime: 'network'`), whoever wrote
 * them. Making sure of that is the hand-over. The other members fetch what they lack from that member. A member that is
 * leaving too does not count: it may have finished its own hand-over already.
 *
 * If there is no such holder, or all are silent for a second, a bystander is asked to become a keeper.
 *
 * That member must also have applied this node's deletes whose tombstones are gone (`flush/confirmed-deletes.ts`).
 */

type Context = Uses<
  'attachments' | 'clock' | 'life' | 'localName' | 'membership' | 'nodes' | 'store'
>;

interface Parts {
  readonly state: Context;
  readonly confirmations: Confirmations;
  readonly bulkSync: Pick<BulkSync, 'isAnswering'>;
  readonly router: Pick<Router, 'outboxes'>;
}

/** Finds a keeper for a node that is stopping (`copies/keepers/recruiter.ts`). */
export interface LastResort {
  /** Whether an answer is due, or a member that has agreed has yet to show up as a holder. */
  readonly isAsking: boolean;
  /**
   * Asks one more member, if any is left.
   *
   * @param going - keepers that were about to drop their copies, and can be asked to stay
   * @param onAnswer - called with the member if it has agreed
   */
  askNext(going: readonly string[], onAnswer: (keeper: string | null) => void): void;
}

/** Holders that send nothing for this long may be frozen, and would take the last writes with them. */
const SILENT_MS = 1_000;

/** One more member is asked at this interval, in case the first ones hang. */
const WIDEN_MS = 250;
/** Up to this size, it does no harm to send a new keeper the entries that it fetches too. */
const SMALL_BYTES = 32_768;

/** The networks on which this node has lasting entries or tombstones. */
export function lastingNetworks({ attachments, store }: Context): readonly string[] {
  return attachments
    .heldNetworks()
    .filter((network) => store.sizeOf(lastingKeyspaces(network)) > 0);
}

/** Whether any other member is still fetching the tables of a network. A hand-over to such a member may take long. */
export function hasJoiner(state: Context, network: string): boolean {
  const { attachments } = state;
  return otherHolders(state, network).some(
    (it) => !attachments.isReady(network, it) && attachments.peer(it, network)?.keeps !== 'old',
  );
}

/**
 * Waits until a holder that stays has the lasting entries of a network. The wait also ends if no such holder is left and
 * nobody becomes a keeper, or if this node leaves the network meanwhile.
 *
 * @param createWaiter - sets the time limit
 * @returns whether a holder has them, and otherwise those that have not answered
 * @throws TimeoutError `ERR_TIMEOUT`; the signal's reason
 */
export async function handOver(
  { bulkSync, confirmations, router: { outboxes }, state }: Parts,
  transfer: Transfer,
  lastResort: LastResort,
  createWaiter: (what: string, onEnd: () => void) => Waiter<undefined>,
): Promise<{ readonly isHeld: boolean; readonly silent: readonly string[] }> {
  const { attachments, clock, life, localName, store } = state;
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
  const isLarge = store.bytes.of(keyspaces) > SMALL_BYTES;
  const fetchingSince = new Map<string, number>();
  const isAboutToFetch = (name: string): boolean =>
    isLarge &&
    attachments.peer(name, network)?.keeps === 'fetching' &&
    clock.now() - fetchingSince.getOrInsert(name, clock.now()) < SILENT_MS;
  const members = (): string[] => {
    // A member that is getting our tables in a bulk sync would get a second copy of those that are on their way.
    const free = candidates().filter(
      (name) =>
        !bulkSync.isAnswering(name) &&
        !isAboutToFetch(name) &&
        outboxes.find(network, name)?.isPassedOver !== true,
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
  let isOver = false;
  const finish = (): void => {
    isOver = true;
    const copy = attachments.copyOf(network);
    const told = (isWhole(copy) ? candidates() : [])
      .filter((it) => confirmation.outcomes.has(it))
      .map((it) => sayComplete(state, outboxes.of(network, it), !isLatest(copy)));
    wasHeld = isHeld();
    confirmation.stop();
    void Promise.all(told).then(() => waiter.resolve(undefined));
  };
  const recruit = (): void => {
    const going = otherHolders(state, network).filter(
      (it) => attachments.isKeeper(network, it) && confirmation.outcomes.get(it) === 'leaving',
    );
    lastResort.askNext(going, (keeper) => {
      if (isOver) return;
      if (keeper === null && candidates().length > 0 && !needsDetour() && isSilent()) recruit();
      // Begin anew, so that the keeper is asked at once, even if it has said before that it is going.
      if (keeper !== null && !isHeld()) {
        confirmation.stop();
        confirmation = confirmations.create(task);
        confirmation.start();
      } else task.onProgress();
    });
  };
  const task = {
    network,
    scope: 'lasting' as const,
    members,
    onProgress: (): void => {
      if (keyspaces.length === 0 || isHeld()) return finish();
      if ((candidates().length > 0 && !needsDetour()) || transfer.awaitsMember) return;
      if (!lastResort.isAsking) recruit();
      if (!lastResort.isAsking) finish();
    },
    onLeft: finish,
  };
  const isSilent = (): boolean => {
    const since = clock.now() - SILENT_MS;
    if (transfer.isStreaming || outboxes.movedAt(network, startedAt) > since) return false;
    return candidates().every((it) => outboxes.links.heardAt(it) <= since);
  };
  const checkSilence = (): void => {
    if (isOver) return;
    if (candidates().length > 0 ? isSilent() : lastResort.isAsking && !transfer.isStreaming)
      recruit();
    timer = life.after(WIDEN_MS, checkSilence);
  };
  let confirmation: Confirmation = confirmations.create(task);
  let timer = life.after(WIDEN_MS, checkSilence);
  const what = `another member to hold the lasting entries of network ${network}`;
  const waiter = createWaiter(what, () => {
    isOver = true;
    timer.cancel();
    confirmation.stop();
  });
  if (waiter.isOpen) confirmation.start();
  await waiter.promise.catch((error: unknown) => {
    // The program knows nothing of keepers, so a wait that only they cause ends in a warning.
    const isOfMembers =
      attachments.joined(network) !== undefined &&
      candidates().some((it) => attachments.isMember(network, it));
    if ((!wasHeld && isOfMembers) || !(error instanceof TimeoutError)) throw error;
  });
  return { isHeld: wasHeld, silent: candidates() };
}

/**
 * Warns that this node ends while no other has confirmed the lasting entries of a network, unless a file keeps them.
 *
 * @param silent - the holders that have not answered
 */
export function reportLoss(
  { options, replica, store, warn }: Uses<'options' | 'replica' | 'store' | 'warn'>,
  network: string,
  silent: readonly string[],
): void {
  if (options.file !== null) return;
  const entries = replica.liveLasting(network);
  if (entries === 0) {
    // A delete is lost only if a member that lacks it may still be running.
    const lacking = [...silent, ...replica.failureReports.names(network)];
    const deletes = store.sizeOf(lastingKeyspaces(network));
    if (deletes > 0 && lacking.length > 0)
      warn.lastingEntriesUnconfirmed(network, deletes, lacking);
  } else if (silent.length > 0) warn.lastingEntriesUnconfirmed(network, entries, silent);
  else warn.lastingEntriesLost(network, entries);
}

function lastingKeyspaces(network: string): readonly Keyspace[] {
  return keyspacesOf(network).filter(isLasting);
}

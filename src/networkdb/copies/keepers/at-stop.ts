import type { Waiter } from '../../../runtime/index.ts';
import { TimeoutError } from '../../../runtime/index.ts';
import { isKeeper } from '../../replica/copy-state.ts';
import type { Replication } from '../../replication/index.ts';
import { bystandersOf } from '../hand-over/bystanders.ts';
import type { Forget } from '../hand-over/forget.ts';
import { handOver, hasJoiner, reportLoss } from '../hand-over/hand-over.ts';
import { Transfer } from '../hand-over/transfer.ts';
import type { OtherCopies } from './other-copies.ts';
import type { Recruiter } from './recruiter.ts';

/* How long a node that is stopping waits for each hand-over, and what it reports if nobody has confirmed one. */

type Parts = Pick<Replication, 'bulkSync' | 'confirmations' | 'router' | 'state'>;

/** Creates a waiter that rejects when the stop has no more time for a hand-over. */
export type StopWaiters = (
  what: string,
  progress: {
    readonly transfer: Transfer;
    /** Limits the time that it gets without progress. */
    readonly atMostMs: number | undefined;
    /** When it last made progress that the links' acknowledged bytes do not show. */
    readonly movedAt: () => number;
  },
  onEnd: () => void,
) => Waiter<undefined>;

/**
 * How long a silent member is awaited if it seems to have the entries of a network that this node has left. It is
 * asked at all because it may have become ready apart from this node, and lack what others wrote.
 */
const LIKELY_HEIR_MS = 500;

/**
 * Hands over a network that this node holds. That rejects only if members stay silent. If nobody can take the entries,
 * it warns.
 *
 * @returns whether a running member has them
 */
export async function handOverHeld(
  parts: Parts,
  keepers: { readonly otherCopies: OtherCopies; readonly recruiter: Recruiter },
  network: string,
  waiters: StopWaiters,
): Promise<boolean> {
  const { confirmations, state } = parts;
  const { attachments, clock, life, replica } = state;
  const own = attachments.held(network);
  const likely = keepers.otherCopies.likelyHolders(network);
  // Without a bystander, there is nobody else to turn to.
  const isBrief =
    likely.length > 0 &&
    bystandersOf(state, network).every((it) => attachments.isHolder(network, it));
  // A joining member fetches the tables over streams, perhaps from another member. And comparing checksums takes several
  // round trips, but hardly any bytes.
  const movedAt = (): number =>
    hasJoiner(state, network) ? clock.now() : confirmations.narrowedAt;
  const transfer = new Transfer(parts, network);
  const handing = handOver(parts, network, {
    atStop: { transfer, lastResort: keepers.recruiter.lastResort(network) },
  });
  const what = `another member to hold the lasting entries of network ${network}`;
  const waiter = waiters(
    what,
    { transfer, atMostMs: isBrief ? LIKELY_HEIR_MS : undefined, movedAt },
    () => handing.stop(),
  );
  if (waiter.isOpen) handing.start();
  void handing.ended.then(() => waiter.resolve(undefined));
  await waiter.promise.catch((error: unknown) => {
    // The program knows nothing of keepers, so a wait that only they cause ends in a warning.
    const isOfMembers =
      attachments.joined(network) !== undefined &&
      handing.candidates().some((it) => attachments.isMember(network, it));
    if ((!handing.isHeld && isOfMembers) || !(error instanceof TimeoutError)) throw error;
  });
  const silent = handing.candidates();
  if (handing.isHeld || likely.some((it) => silent.includes(it))) return true;
  const current = attachments.held(network);
  // The program has left the network meanwhile, and this node is now its keeper.
  if (current !== undefined && current !== own)
    return handOverHeld(parts, keepers, network, waiters);
  if (current === undefined || life.isClosed) return true;
  if (
    isKeeper(current.copy)
      ? !keepers.otherCopies.isSaved(current)
      : replica.liveLasting(network) > 0
  )
    reportLoss(state, network, silent);
  return replica.liveLasting(network) === 0;
}

/** Waits for the hand-over of a forgotten network. Never rejects. @returns whether a running member has its entries */
export async function finishForget(
  parts: Parts,
  forget: Forget,
  waiters: StopWaiters,
): Promise<boolean> {
  const progress = {
    transfer: new Transfer(parts, forget.network),
    atMostMs: forget.hasLikelyHeir ? LIKELY_HEIR_MS : undefined,
    movedAt: () => parts.confirmations.narrowedAt,
  };
  const waiter = waiters('the last writes', progress, () => forget.giveUp());
  void forget.ended.then(() => waiter.resolve(undefined));
  await waiter.promise.catch(() => undefined);
  return forget.ended;
}

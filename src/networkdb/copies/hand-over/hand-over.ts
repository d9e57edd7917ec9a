import type { Keyspace } from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isLatest, isWhole } from '../../replica/copy-state.ts';
import { isLasting, keyspacesOf } from '../../store/keyspaces.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type {
  BulkSync,
  Confirmation,
  Confirmations,
  FinalCopy,
  Router,
} from '../../replication/index.ts';
import { FIRST_ASKED, inTurn } from '../../replication/index.ts';
import { sayComplete } from './completion.ts';
import { bystandersOf } from './bystanders.ts';
import type { Transfer } from './transfer.ts';

/*
 * Before a node stops, leaves a network or forgets it, one holder that stays must have all its lasting entries
 * (`lifetime: 'network'`), whoever wrote them. Making sure of that is the hand-over. The other members fetch what they
 * lack from that member. A member that is leaving too does not count: it may have finished its own hand-over already.
 *
 * At a stop, if there is no such holder, or all are silent for a second, a bystander is asked to become a keeper.
 *
 * That member must also have applied this node's deletes whose tombstones are gone (`flush/confirmed-deletes.ts`).
 */

type Context = Uses<
  'attachments' | 'clock' | 'life' | 'localName' | 'membership' | 'nodes' | 'options' | 'store'
>;

/** What a hand-over uses. */
export interface HandOverParts {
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

/** The occasion of a hand-over. */
export interface Terms {
  /** Set at a stop, which has its own time limit. Any other hand-over ends once it has stalled for as long as a sync may take. */
  readonly atStop?: { readonly transfer: Transfer; readonly lastResort: LastResort };
  /** Set if this node drops the entries right away. */
  readonly final?: FinalCopy;
  /** Whether a holder may take the entries now. By default, all may. */
  readonly isHeir?: (holder: string) => boolean;
  /** Whether to go on while none is left to ask. */
  readonly goesOn?: () => boolean;
}

/** A hand-over, which also ends if no holder is left to ask, or if this node changes its role on the network. */
export interface HandOver {
  readonly ended: Promise<void>;
  /** Whether a holder that stays has the entries. */
  readonly isHeld: boolean;
  /** The holders that may still take them. */
  candidates(): string[];
  start(): void;
  stop(): void;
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

/** Prepares the hand-over of a network's lasting entries. */
export function handOver(
  { bulkSync, confirmations, router: { outboxes }, state }: HandOverParts,
  network: string,
  { atStop, final, goesOn, isHeir }: Terms,
): HandOver {
  const { attachments, clock, life, localName, options, store } = state;
  const { lastResort, transfer } = atStop ?? {};
  const [startedAt, copyAtStart] = [clock.now(), attachments.copyOf(network)];
  const { promise: ended, resolve } = Promise.withResolvers<undefined>();
  const keyspaces = lastingKeyspaces(network).filter((keyspace) => store.sizeOf([keyspace]) > 0);
  const candidates = (): string[] => {
    const staying = otherHolders(state, network).filter(
      (name) =>
        confirmations.canConfirm(name) &&
        isHeir?.(name) !== false &&
        !confirmation.hasExpiredAt(name) &&
        confirmation.outcomes.get(name) !== 'leaving',
    );
    return inTurn(localName, staying);
  };
  const isHeld = (): boolean => candidates().some((name) => confirmation.outcomes.has(name));
  const needsDetour = (): boolean =>
    transfer?.isStreaming === false &&
    candidates().every((it) => !attachments.isReady(network, it) && !outboxes.links.isUsable(it)) &&
    bystandersOf(state, network).some((it) => outboxes.links.isUsable(it));
  const asked = new Set<string>();
  const isLarge = store.bytesOf(keyspaces) > SMALL_BYTES;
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
    const polledCount = transfer?.isStreaming === true ? 0 : FIRST_ASKED;
    const due = free
      .slice(0, FIRST_ASKED + (clock.now() - startedAt) / WIDEN_MS)
      .filter((name, at) => at < polledCount || !asked.has(name) || outboxes.links.isOpen(name));
    for (const name of due) asked.add(name);
    return due;
  };
  let wasHeld = false;
  let isOver = false;
  const finish = (): void => {
    const copy = final === undefined ? attachments.copyOf(network) : copyAtStart;
    const told = (isWhole(copy) ? candidates() : [])
      .filter((it) => confirmation.outcomes.has(it))
      .map((it) => sayComplete(state, outboxes.of(network, it), !isLatest(copy)));
    wasHeld = isHeld();
    halt();
    void Promise.all(told).then(() => resolve(undefined));
  };
  const halt = (): void => {
    isOver = true;
    timer?.cancel();
    confirmation.stop();
  };
  const recruit = (): void => {
    const going = otherHolders(state, network).filter(
      (it) => attachments.isKeeper(network, it) && confirmation.outcomes.get(it) === 'leaving',
    );
    lastResort?.askNext(going, (keeper) => {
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
    final,
    members,
    onProgress: (): void => {
      if (keyspaces.length === 0 || isHeld()) return finish();
      if (
        (candidates().length > 0 && !needsDetour()) ||
        transfer?.awaitsMember === true ||
        goesOn?.() === true
      )
        return;
      if (lastResort?.isAsking !== true) recruit();
      if (lastResort?.isAsking !== true) finish();
    },
    onLeft: finish,
  };
  const isSilent = (): boolean => {
    const since = clock.now() - SILENT_MS;
    if (transfer?.isStreaming === true || outboxes.movedAt(network, startedAt) > since)
      return false;
    return candidates().every((it) => outboxes.links.heardAt(it) <= since);
  };
  let movedAt = startedAt;
  const check = (): void => {
    movedAt = Math.max(movedAt, outboxes.movedAt(network, startedAt));
    if (atStop === undefined) {
      if (clock.now() - movedAt >= options.bulkSyncTimeoutMs) finish();
    } else if (
      candidates().length > 0
        ? isSilent()
        : atStop.lastResort.isAsking && !atStop.transfer.isStreaming
    )
      recruit();
    if (!isOver) timer = life.after(WIDEN_MS, check);
  };
  let confirmation: Confirmation = confirmations.create(task);
  let timer: Timer | null = null;
  return {
    ended,
    get isHeld() {
      return wasHeld;
    },
    candidates,
    start: () => {
      timer = life.after(WIDEN_MS, check);
      confirmation.start();
    },
    stop: () => {
      halt();
      resolve(undefined);
    },
  };
}

/**
 * Hands the entries of a member that has become a keeper to the others, because it may end before a repair would. A
 * joining member fetches them itself. If none is ready, and one has not begun to after a second, it may be unable to dial.
 */
export function handOverAfterLeave(parts: HandOverParts, network: string): void {
  const { attachments, clock } = parts.state;
  const fetchesUntil = clock.now() + SILENT_MS;
  const others = (): readonly string[] => otherHolders(parts.state, network);
  const isReady = (holder: string): boolean => attachments.isReady(network, holder);
  const isJoiner = (holder: string): boolean =>
    attachments.isMember(network, holder) && !isReady(holder);
  handOver(parts, network, {
    isHeir: (it) =>
      isReady(it) || (isJoiner(it) && clock.now() >= fetchesUntil && !others().some(isReady)),
    goesOn: () => others().some(isJoiner),
  }).start();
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

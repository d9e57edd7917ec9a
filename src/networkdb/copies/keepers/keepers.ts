import type { KeepRequest, Keyspace, NetworkEvent, Wipe } from '../../../codec/index.ts';
import { attachmentRetentionMs, deletesKeptMs } from '../../config.ts';
import type { PerNetwork } from '../../network-states.ts';
import { isDraining } from '../../ownership/candidates.ts';
import type { CopyState, KeeperOrigin } from '../../replica/copy-state.ts';
import {
  isKeeper,
  isReady,
  keeperOrigin,
  markOf,
  memberOrigin,
  nextCopy,
  wasReady,
} from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { isNameHeld } from '../../replica/peers/membership.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { KeeperHooks, Need, Replication } from '../../replication/index.ts';
import { Forgets } from '../hand-over/forgets.ts';
import { handOverAfterLeave, lastingNetworks, reportLoss } from '../hand-over/hand-over.ts';
import { isLasting, networkOf } from '../../store/keyspaces.ts';
import { otherSide } from '../readiness/kept-copies.ts';
import type { Standings } from '../readiness/standings.ts';
import { Agenda } from './agenda.ts';
import { EmptyStarts } from './empty-starts.ts';
import { Freshness } from './freshness.ts';
import { Recruiter } from './recruiter.ts';
import type { RoleParts } from './roles.ts';
import { announce, beginKeeping, detach, dropCopy, leave } from './roles.ts';
import { costOf, Room } from './room.ts';
import { savesForOthers, Surplus } from './surplus.ts';
import {
  deleteUpTo,
  hasEntryUpTo,
  hasRecentDeletes,
  isWiped,
  mayWipe,
  noteWipe,
  stayingMembers,
} from './wipes.ts';
import { dateOfTime } from '../../store/table-clock.ts';
import { isValidName } from '../../store/names.ts';
import { sizeOf } from '../lasting.ts';
import { finishForget, handOverHeld } from './at-stop.ts';
import type { StopWaiters } from './at-stop.ts';
import { OtherCopies } from './other-copies.ts';
import { OtherFiles } from './other-files.ts';

/*
 * Keeps each network's lasting entries on two hosts. A holder is a member of the network, or a keeper: a hidden member,
 * which the ordinary replication serves, but whose program cannot read the entries. It has no owned entries, and is in
 * no list of peers.
 *
 *   a leave ─────────────────────────┐             ┌─ this node joins ─────────────────────────▶ member
 *   a holder asks (`recruiter.ts`) ──┼─▶ keeper ───┼─ others make it needless (`surplus.ts`) ──▶ dropped
 *   a start with a tables file ──────┘             └─ a wipe (`wipes.ts`), or nothing is left ─▶ dropped
 *
 * `freshness.ts` says what a keeper's copy is worth, and `room.ts` what it may cost. Entries that this node has without
 * being a holder are dormant: those of a file before the node has met its cluster, and spare ones after a `forget`.
 */

type Parts = RoleParts &
  Pick<
    Replication,
    'bulkSync' | 'keeperWaits' | 'links' | 'rounds' | 'router' | 'silences' | 'unknown' | 'writer'
  > & {
    readonly standings: Standings;
  };

/**
 * A program that has its network in a tables file joins it this soon after it has found its cluster. Waiting that long
 * avoids announcing a keeper, and is short enough to tell the members that ask a new one for its networks.
 */
const REJOIN_MS = 100;
/** In a stall of this length, flushes have gone on without this node. */
const STALL_MS = 3_000;
/** A stall up to this long remains one if the others have counted this node as failed meanwhile. */
const SHORT_STALL_MS = 15_000;
/** How soon a keeper's growth is weighed against its budget. */
const GROWTH_MS = 100;
/** A keeper without any entry goes after this long. */
const EMPTY_MS = 5_000;
const RECHECK_MS = 60_000;
/** A keeper that a joiner has asked for stays until that has had time to fetch the tables. */
const GO_BETWEEN_MS = 30_000;
/** Members that forget a network within this time have wiped it together. */
const TOGETHER_MS = 5_000;

/** A failed holder that has returned has fetched the deletes within this time. */
const RETURN_MS = 300_000;

interface Emptied {
  /** Since when a keeper has had no live entry. */
  since: number | null;
  /** When it last kept deletes for a failed holder. */
  awaitedAt: number;
}

/** This node's part in keeping two copies of each network. */
export class Keepers implements KeeperHooks {
  readonly recruiter: Recruiter;
  readonly forgets: Forgets;
  readonly otherCopies: OtherCopies;
  readonly otherFiles: OtherFiles;
  readonly #parts: Parts;
  readonly #agenda: Agenda;
  readonly #freshness: Freshness;
  readonly #emptyStarts: EmptyStarts;
  readonly #surplus: Surplus;
  readonly #room: Room;
  readonly #changedKeyspaces: () => readonly Keyspace[];
  readonly #emptied: PerNetwork<Emptied>;
  /** The dormant networks whose entries this node has handed on or forgotten, so that others have newer ones. */
  readonly #spare = new Set<string>();
  /** By network: the members that were still there when this node forgot it. */
  readonly #forgotBeside = new Map<string, readonly string[]>();
  #hasMetCluster: 'no' | 'just now' | 'yes' = 'no';
  #shortStallAt = -Infinity;

  constructor(parts: Parts) {
    const { state } = parts;
    this.#parts = parts;
    this.#agenda = new Agenda(
      state,
      (network) => this.#review(network),
      () => this.#afterReviews(),
    );
    this.recruiter = new Recruiter(parts, this.#agenda);
    this.forgets = new Forgets(parts, (network) => parts.standings.of(network)?.heardOfHandOver());
    this.otherCopies = new OtherCopies(parts);
    this.otherFiles = new OtherFiles(state);
    this.#freshness = new Freshness(parts, this.#agenda);
    this.#emptyStarts = new EmptyStarts(state, this.#agenda);
    this.#surplus = new Surplus(parts, this.#agenda, (own) => this.#drop(own));
    this.#room = new Room(state);
    this.#changedKeyspaces = state.store.changes.reader();
    this.#emptied = state.networks.untilLeave<Emptied>(() => ({
      since: null,
      awaitedAt: -Infinity,
    }));
    // A file's version vectors outlast the leave, because a replica that stops with this one may have an older file.
    state.networks.onReaped.add((network) => {
      if (state.replica.liveLasting(network) === 0) state.replica.forgetLasting(network);
    });
  }

  /** Call this before the program joins a network. @returns what the lasting entries here are worth */
  takeBack(network: string): CopyState {
    const { state } = this.#parts;
    const { attachments, options, replica } = state;
    const own = attachments.held(network);
    const isSpare = this.#spare.delete(network);
    if (own === undefined) this.#dropIfWiped(network);
    const before = attachments.copyOf(network);
    this.#room.release(network);
    if (own !== undefined) detach(this.#parts, own, true);
    const here = sizeOf(state, network).entries === 0 ? 'none' : isSpare ? 'spare' : 'some';
    const mark = replica.savedCopyOf(network);
    return nextCopy(before, { name: 'join', mark, here, hasFile: options.file !== null });
  }

  /** Ends this node's time as a member. It stays as a keeper, unless it forgets the network or has nothing to keep. */
  memberLeaves(own: OwnAttachment, forget: boolean): void {
    const { state } = this.#parts;
    const { network } = own;
    this.#undoWipe(own);
    if (forget && !this.#keepsDeletes(own)) return this.#forget(own);
    if (sizeOf(state, network).entries === 0)
      return leave(this.#parts, own, state.options.file !== null);
    const noteCopies = this.otherCopies.beforeLeave(network);
    const mark = state.replica.savedCopyOf(network);
    const copy = nextCopy(own.copy, { name: 'keep', mark, at: state.clock.now() });
    detach(this.#parts, own, true);
    const keeper = this.#begin(network, copy);
    noteCopies(keeper);
    // A stop that follows at once hands the entries over by itself.
    state.life.after(
      0,
      () => keeper.isLeaving || state.life.hasLeft || handOverAfterLeave(this.#parts, network),
    );
  }

  asked(network: string, by: string, request: KeepRequest): boolean {
    const { clusterGossip, state } = this.#parts;
    const { attachments, life, localName, membership } = state;
    if (life.hasLeft || isNameHeld(membership) || !isValidName('network', network)) return false;
    this.wake(network);
    if (attachments.held(network) === undefined) {
      if (sizeOf(state, network).entries > 0) return false;
      const isUnfit =
        attachments.own(network)?.hasRefusedWrites === true || isDraining(state, localName);
      if ((isUnfit && !request.isLast) || !this.#room.admits(request)) return false;
      const bytes = costOf(request);
      this.#beginDormant(network, 'asked', { kind: 'asked', by, isLast: request.isLast, bytes });
      if (!request.isLast) this.#room.count(network, bytes);
      // A joiner asks because it reaches no other keeper (`readiness/go-between.ts`).
      if (attachments.isMember(network, by) && !attachments.isReady(network, by))
        this.#surplus.stay(network, GO_BETWEEN_MS);
    } else if (attachments.keptNetworks.has(network)) {
      if (attachments.own(network)?.hasRefusedWrites === true) return false;
      this.#surplus.stay(network);
    }
    clusterGossip.tell([by], network);
    return true;
  }

  /** Makes this node the first holder of a network, for an operator who restores it. Its copy is not whole yet. */
  beginRestore(network: string): void {
    this.#beginDormant(network, 'asked', { kind: 'restore' });
  }

  isGoing(network: string): boolean {
    const own = this.#parts.state.attachments.held(network);
    return this.#surplus.isGoing(network) || (own?.hasRefusedWrites === true && isKeeper(own.copy));
  }

  hasRoomFor(network: string, bytes: number): boolean {
    const origin = keeperOrigin(this.#parts.state.attachments.copyOf(network));
    return origin?.kind !== 'asked' || this.#room.fits({ entries: 1, bytes });
  }

  refusedWrite(own: OwnAttachment): void {
    this.#freshness.lacksWrites(own);
    this.#agenda.soon(own.network);
  }

  recruitFor(network: string, need: Need): boolean {
    const { attachments, nodes } = this.#parts.state;
    // Each flush asks. If all members hold the network, as on one host, there is nobody to recruit.
    if (attachments.memberCount(network) >= nodes.activeCount) return false;
    const own = attachments.held(network);
    if (own === undefined || !this.#mayAct) return false;
    this.recruiter.review(own, need);
    return this.recruiter.isAsking(network);
  }

  warnOfOneCopy(network: string, holders: readonly string[]): void {
    const { attachments, membership, nodes, warn } = this.#parts.state;
    const shutOut = membership.readiness.shutOut();
    if (shutOut !== null) return warn.flushedShutOut(network, shutOut);
    const own = attachments.held(network);
    const hasOthers = holders.length + 1 < nodes.activeCount + nodes.failedCount;
    if (own !== undefined && hasOthers && this.#mayAct) this.recruiter.warnOfOneCopy(own, holders);
  }

  stoppedWithFile(member: string): void {
    for (const it of this.forgets.all()) it.keptBy(member, undefined);
    this.otherCopies.stoppedWithFile(member);
  }

  heardOfLeave(event: NetworkEvent): void {
    const { forgets, network } = event;
    this.forgets.heardOfLeave(event);
    this.otherCopies.heardOfLeave(event);
    const { attachments, life } = this.#parts.state;
    if (forgets !== true || attachments.memberCount(network) > 0) return;
    // No review runs during a stop, which may have begun since.
    if (this.#forgotBeside.has(network)) life.after(0, () => this.#finishWipe(network));
  }

  heardOfWipe(wipe: Wipe): void {
    const { attachments, replica } = this.#parts.state;
    const { network } = wipe;
    const isNews = replica.wipes.note(wipe);
    const own = attachments.held(network);
    if (replica.wipes.upTo(network) !== wipe.upTo) return;
    if (own !== undefined && !isKeeper(own.copy)) return this.#memberHeardOfWipe(own);
    // A copy without entries stays for a failed holder that may return later.
    if (replica.liveLasting(network) === 0 && replica.failureReports.hasEverHeld(network)) return;
    if (own === undefined) return void this.#dropIfWiped(network);
    // A member may have joined since, and asked for a keeper of its new entries.
    const origin = keeperOrigin(own.copy);
    const isAsked = origin?.kind === 'asked' && attachments.isHolder(network, origin.by);
    const isEmpty = sizeOf(this.#parts.state, network).entries === 0;
    if (!(isEmpty ? isNews && !isAsked : isWiped(this.#parts.state, network))) return;
    // The wiper may be a job that ends at once, so this node's leave carries the news on.
    noteWipe(this.#parts.state, own, wipe.upTo);
    this.#drop(own);
  }

  /** Call this when a stopping holder says that this node has its whole copy. */
  heardOfCompletion(network: string, isOld: boolean): void {
    const own = this.#parts.state.attachments.held(network);
    if (own !== undefined && isKeeper(own.copy)) this.#freshness.gotCopy(own, isOld);
    else if (own === undefined) this.#agenda.soon(network);
  }

  /** Call this when a network's holders have changed, or the state of one. @param node - null for this node */
  changed(network: string, node: string | null): void {
    const { attachments, life, localName, nodes } = this.#parts.state;
    const own = attachments.held(network);
    this.otherFiles.othersChanged();
    this.forgets.changed(network);
    if (own === undefined) {
      if (this.#spare.has(network)) this.#agenda.soon(network);
      return;
    }
    if (node === localName && !life.hasLeft) this.otherFiles.began(network);
    this.otherFiles.changed(network);
    if (node !== null) this.#emptyStarts.holderChanged(own, node);
    if (this.#parts.state.replica.wipes.upTo(network) !== undefined) this.#agenda.soon(network);
    // A flush or a join may be waiting for a keeper to become live.
    if (node !== null && attachments.isKeeper(network, node) && attachments.isReady(network, node))
      life.after(0, () => {
        this.#parts.confirmations.reconsider(network);
        this.#parts.rounds.keeperReady(network, node);
      });
    const isLoss = node !== null && node !== localName && !attachments.isHolder(network, node);
    if (isLoss && nodes.isFailed(node)) this.#freshness.holderFailed(own, node);
    if (!isKeeper(own.copy) && this.recruiter.isSettled(network)) return;
    if (isLoss) this.recruiter.lost(network, node);
    this.#agenda.soon(network);
  }

  /** Call this when a live lasting entry has been stored, before `Holdings` is told. */
  stored(network: string): void {
    const own = this.#parts.state.attachments.held(network);
    if (own !== undefined && isKeeper(own.copy)) this.#agenda.after(network, GROWTH_MS);
    if (own !== undefined) this.#emptyStarts.stored(own);
    if (own === undefined || own.holdsLasting === true) return;
    this.otherFiles.began(network);
    if (!this.recruiter.isSettled(network)) this.#agenda.soon(network);
  }

  /** Call this when another member is listed. */
  memberArrived(member: string): void {
    const { life, membership } = this.#parts.state;
    this.recruiter.ages.arrived(member);
    this.#parts.silences.arrived(member);
    this.#agenda.hurry(REJOIN_MS);
    if (this.#hasMetCluster !== 'no') return;
    this.#hasMetCluster = 'just now';
    const wakeAll = (): void => {
      this.#hasMetCluster = 'yes';
      for (const network of this.#dormant()) this.#agenda.soon(network);
    };
    if (this.#dormant().size === 0) this.#hasMetCluster = 'yes';
    else life.after(REJOIN_MS, () => membership.identity.afterNameCheck(wakeAll));
  }

  /** Call this when a stall of the event loop has ended. */
  stalled(stallMs: number): void {
    if (stallMs < STALL_MS) return;
    const { clock, life } = this.#parts.state;
    this.#shortStallAt = stallMs <= SHORT_STALL_MS ? clock.now() : -Infinity;
    life.after(0, () => this.#wasAway('stalled'));
  }

  /** Call this when this node learns that the others had counted it as failed. */
  countedAsFailed(): void {
    const isForStall = this.#parts.state.clock.now() - this.#shortStallAt < SHORT_STALL_MS;
    this.#wasAway(isForStall ? 'stalled' : 'failed');
  }

  /** Call this at each tick of the reaper. */
  tick(): void {
    const { attachments, nodes, replica } = this.#parts.state;
    replica.failureReports.strikeOutlasted();
    this.otherFiles.tick();
    for (const network of this.#room.excess()) this.#agenda.soon(network);
    // The members behind a partition fail one by one, and a network's holder may have been the first.
    if (attachments.keptNetworks.size > 0 && nodes.failedCount > 0)
      for (const name of otherSide(this.#parts.state).hosts.keys())
        for (const network of attachments.networksOf(name))
          if (attachments.copyOf(network).name === 'live') this.#agenda.soon(network);
    for (const keyspace of this.#changedKeyspaces()) {
      const own = isLasting(keyspace) ? attachments.held(networkOf(keyspace)) : undefined;
      if (own === undefined) continue;
      this.otherFiles.changed(own.network);
      if (
        isKeeper(own.copy) ||
        replica.wipes.upTo(own.network) !== undefined ||
        this.#emptyStarts.isOvertaken(own) ||
        !this.recruiter.isSettled(own.network)
      )
        this.#agenda.soon(own.network);
    }
    if (this.#hasMetCluster === 'yes')
      for (const network of this.#dormant()) this.#agenda.soon(network);
  }

  /** Hands over all that this node has, because it is stopping. @returns for each network, whether a running member has it */
  handOverAll(waiters: StopWaiters): Promise<boolean>[] {
    const parts = this.#parts;
    const forgotten = this.forgets.all().map((it) => finishForget(parts, it, waiters));
    return [
      ...lastingNetworks(parts.state).map((it) => handOverHeld(parts, this, it, waiters)),
      ...forgotten,
    ];
  }

  /** Warns of the copies that end with this node, if it closes without a leave. */
  close(): void {
    const { links, state } = this.#parts;
    const { attachments, life } = state;
    for (const it of this.forgets.all()) it.close();
    for (const network of life.hasLeft ? [] : attachments.keptNetworks) {
      if (this.otherCopies.isSaved(attachments.own(network) as OwnAttachment)) continue;
      const others = otherHolders(state, network).filter((it) => isCurrent(state, it));
      if (!others.some((it) => attachments.isReady(network, it) && links.isUsable(it)))
        reportLoss(state, network, others);
    }
  }

  get #mayAct(): boolean {
    const { life, membership } = this.#parts.state;
    return !life.hasLeft && !life.isClosed && !isNameHeld(membership);
  }

  #wasAway(how: 'stalled' | 'failed'): void {
    const { attachments } = this.#parts.state;
    for (const network of attachments.keptNetworks)
      this.#freshness.wasAway(attachments.own(network) as OwnAttachment, how);
  }

  #dormant(): Set<string> {
    const groups = [...this.#parts.state.store.hiddenGroups()];
    return new Set(
      groups
        .filter(({ keyspace }) => isLasting(keyspace))
        .map(({ keyspace }) => networkOf(keyspace)),
    );
  }

  #keepSpare(network: string): void {
    this.#spare.add(network);
    this.#agenda.soon(network);
  }

  #beginDormant(network: string, name: 'asked' | 'wake', origin: KeeperOrigin): void {
    const { attachments, replica } = this.#parts.state;
    const mark = replica.savedCopyOf(network);
    this.#begin(network, nextCopy(attachments.copyOf(network), { name, mark, origin }));
  }

  #begin(network: string, copy: CopyState): OwnAttachment {
    this.#spare.delete(network);
    const own = beginKeeping(this.#parts, network, copy);
    this.#agenda.soon(network);
    return own;
  }

  #drop(own: OwnAttachment): void {
    this.#room.dropped(own.network);
    dropCopy(this.#parts, own);
  }

  /** Drops the dormant entries that a wipe has ended. @returns whether it has */
  #dropIfWiped(network: string): boolean {
    const { state } = this.#parts;
    if (!isWiped(state, network)) return false;
    state.replica.forgetLasting(network);
    return true;
  }

  /** A joiner drops a copy from a tables file, but not one that is still arriving. */
  #memberHeardOfWipe(own: OwnAttachment): void {
    const { standings, state } = this.#parts;
    const { network } = own;
    if (wasReady(own.copy)) return this.#agenda.soon(network);
    if (!(markOf(own.copy) !== undefined || own.isSynced) || !isWiped(state, network)) return;
    state.replica.forgetLasting(network);
    Object.assign(own, this.#parts.holdings.atJoin(network));
    standings.of(network)?.beginAnew();
  }

  /** Entries from before a wipe live on at this member, so it was none. @returns whether that is news */
  #undoWipe(own: OwnAttachment): boolean {
    const { state } = this.#parts;
    const upTo = state.replica.wipes.upTo(own.network);
    if (upTo === undefined || !wasReady(own.copy)) return false;
    if (!hasEntryUpTo(state, own.network, upTo)) return false;
    // A member that has only come back since then was not cut off from the wipe. Its program has seen the entries, so it deletes them.
    if (
      memberOrigin(own.copy).isFromFileAlone === true &&
      dateOfTime(own.endedUpTo ?? 0) > dateOfTime(upTo)
    )
      state.slices.start(deleteUpTo(this.#parts, own, upTo));
    noteWipe(state, own, upTo, true);
    return true;
  }

  /** Deletes also reach a member that is cut off, which would undo a wipe. So the last member keeps them instead. */
  #keepsDeletes(own: OwnAttachment): boolean {
    const { state } = this.#parts;
    const { network } = own;
    if (state.replica.liveLasting(network) > 0 || sizeOf(state, network).entries === 0)
      return false;
    return isReady(own.copy) && stayingMembers(state, network).length === 0;
  }

  #forget(own: OwnAttachment): void {
    const { state } = this.#parts;
    const { failureReports } = state.replica;
    const { network } = own;
    const members = stayingMembers(state, network);
    const isAble = mayWipe(state, own);
    const wipes = isAble && members.length === 0;
    const isLeftOpen = !isAble && members.length === 0;
    const heirs = isLeftOpen
      ? otherHolders(state, network).filter((it) => isCurrent(state, it))
      : members;
    const isMissed = failureReports.hasEverHeld(network);
    if (isLeftOpen && (heirs.length > 0 || isMissed))
      state.warn.notWiped(
        network,
        isReady(own.copy) ? 'failed' : 'joining',
        failureReports.names(network),
      );
    own.forgets = sizeOf(state, network).entries > 0;
    // The entries still stay for the processes that share the file, and deletes for a failed holder.
    const isSpare =
      own.forgets &&
      (savesForOthers(state, network) || (isMissed && state.replica.liveLasting(network) === 0));
    if (own.forgets) this.forgets.begin(network, heirs, isSpare);
    own.isHandingOver = this.forgets.isAwaited(network);
    leave(this.#parts, own, isSpare, wipes && own.forgets);
    if (isSpare) this.#keepSpare(network);
    // An empty copy tells joiners not to wait for a silent keeper, and that one of the wipe, however late it returns.
    else if (wipes && own.forgets && isMissed)
      this.#begin(network, { name: 'live', since: state.clock.now(), origin: { kind: 'leave' } });
    if (!isAble || members.length === 0 || !own.forgets) return;
    this.#forgotBeside.set(network, members);
    state.life.after(
      TOGETHER_MS,
      () => this.#forgotBeside.get(network) === members && this.#forgotBeside.delete(network),
    );
  }

  /** Members that forget a network at the same moment each see the others stay. So they announce the wipe afterwards. */
  #finishWipe(network: string): void {
    const { state } = this.#parts;
    const { attachments } = state;
    const own = attachments.own(network);
    const leaves = this.#forgotBeside.get(network)?.map((it) => attachments.peer(it, network));
    if (own?.forgets !== true || leaves?.every((it) => it?.forgets === true) !== true) return;
    if (isNameHeld(state.membership)) return;
    this.#forgotBeside.delete(network);
    if (
      stayingMembers(state, network).length > 0 ||
      leaves.some((it) => (it?.wipedUpTo ?? 0) >= (it?.endedUpTo ?? 1))
    )
      return;
    noteWipe(state, own, Math.max(own.endedUpTo ?? 0, ...leaves.map((it) => it?.endedUpTo ?? 0)));
    announce(this.#parts, own);
  }

  /** Makes this node a keeper of dormant entries. */
  wake(network: string): void {
    const { state } = this.#parts;
    const { attachments, replica } = state;
    if (attachments.held(network) !== undefined || state.life.hasLeft) return;
    if (sizeOf(state, network).entries === 0) return void this.#spare.delete(network);
    if (replica.liveLasting(network) > 0 && this.#dropIfWiped(network)) return;
    this.#beginDormant(network, 'wake', { kind: this.#spare.has(network) ? 'spare' : 'file' });
  }

  #review(network: string): void {
    const { standings, state } = this.#parts;
    const { attachments } = state;
    if (!this.#mayAct) return this.#agenda.after(network, EMPTY_MS);
    const own = attachments.held(network);
    if (own === undefined) return this.wake(network);
    const isUndone = !isKeeper(own.copy) && this.#undoWipe(own);
    const start = this.#emptyStarts.review(own);
    if (start === 'doubt' && !isKeeper(own.copy)) standings.of(network)?.shareDoubt();
    else if (start === 'doubt') this.#freshness.wasAway(own, 'doubted');
    else if (start === 'news' || isUndone) announce(this.#parts, own);
    if (!isKeeper(own.copy)) return this.recruiter.review(own);
    if (this.#hasNothingToKeep(own)) return this.#drop(own);
    this.#freshness.review(own);
    const isSecond = otherHolders(state, network).some(
      (it) => isCurrent(state, it) && attachments.isReady(network, it),
    );
    const { copy } = own;
    const announced =
      copy.name === 'fetching' && copy.origin.kind === 'asked' ? copy.origin.bytes : 0;
    if (isSecond) this.#room.count(network, announced);
    else this.#room.release(network);
    this.#surplus.review(own, false);
    this.recruiter.review(own);
  }

  #afterReviews(): void {
    if (!this.#mayAct) return;
    this.#freshness.sendRequests();
    for (const network of this.#room.excess())
      this.#surplus.review(this.#parts.state.attachments.own(network) as OwnAttachment, true);
  }

  /**
   * Tombstones alone are kept for as long as a leave is remembered. Beyond that they stay while a failed holder is known,
   * and while they are recent and take no room that another copy may need.
   */
  #hasNothingToKeep(own: OwnAttachment): boolean {
    const { state } = this.#parts;
    const { attachments, clock, options, replica } = state;
    const { copy, network } = own;
    const emptied = this.#emptied.of(network);
    if (replica.liveLasting(network) > 0) {
      emptied.since = null;
      return isWiped(state, network);
    }
    const hasDeletes = sizeOf(state, network).entries > 0;
    const hasNews = hasDeletes || (own.wipedUpTo !== undefined && copy.name === 'live');
    const isAwaited = hasNews
      ? replica.failureReports.hasEverHeld(network)
      : copy.name === 'fetching' && attachments.holderCount(network) > 1;
    const leftMs =
      (emptied.since ??= clock.now()) +
      (hasDeletes || keeperOrigin(copy)?.kind === 'restore'
        ? attachmentRetentionMs(options)
        : EMPTY_MS) -
      clock.now();
    const hasRoom = 2 * attachments.keptNetworks.size <= options.limits.maxNetworksPerNode;
    if (
      leftMs <= 0 &&
      leftMs > -deletesKeptMs(options, replica.knowsOfFiles) &&
      hasRoom &&
      hasRecentDeletes(state, network)
    ) {
      this.#agenda.after(network, attachmentRetentionMs(options));
      return false;
    }
    if (isAwaited && hasNews) emptied.awaitedAt = clock.now();
    if (leftMs <= 0 && !isAwaited && clock.now() - emptied.awaitedAt >= RETURN_MS) return true;
    this.#agenda.after(network, leftMs > 0 ? leftMs : RECHECK_MS);
    return false;
  }
}

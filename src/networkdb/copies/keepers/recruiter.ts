import { announcesFile, encodeKeepRequest, profileOf, WRITES_KIND } from '../../../codec/index.ts';
import { formatAddress } from '../../../runtime/index.ts';
import type { PerNetwork } from '../../network-states.ts';
import { isDraining } from '../../ownership/candidates.ts';
import type { Uses } from '../../replica/context.ts';
import { isKeeper, isReady, isWhole } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { APART, apart, furthest } from '../../replica/peers/machines.ts';
import { isSuspectedHere } from '../../replica/peers/membership.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { LastResort } from '../hand-over/hand-over.ts';
import type { Need, Replication } from '../../replication/index.ts';
import { bystandersOf } from '../hand-over/bystanders.ts';
import { stuckMs } from '../../replication/index.ts';
import { liveSizeOf, sizeOf } from '../lasting.ts';
import type { Agenda } from './agenda.ts';
import { Ages } from './ages.ts';
import { costOf } from './room.ts';
import { hasRecentDeletes } from './wipes.ts';

/*
 * A holder asks another member to become a keeper, at once, if that one is further from it than all holders: on another
 * machine, or failing that at another address, or in another process. Holders that flushes pass over
 * (`flush/keeper-waits.ts`) count as none.
 *
 * It prefers the furthest member, then one that has not refused or failed lately, one with a tables file, one in another
 * zone, and then the next by name. A hash would spread the copies more evenly, but a stop would then dial much of the
 * cluster. Newcomers come last, because they may be jobs. But not after a stop, or a deploy would move all copies to the
 * members that it stops next.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'life'
  | 'localName'
  | 'membership'
  | 'networks'
  | 'nodes'
  | 'options'
  | 'replica'
  | 'store'
  | 'tableClock'
  | 'warn'
>;

type Parts = Pick<
  Replication,
  'confirmations' | 'keeperWaits' | 'links' | 'router' | 'silences'
> & {
  readonly state: Context;
};

/** At a stop, a member that has agreed gets this long to show up as a holder. */
const ANSWER_MS = 1_000;
/** If two holders have tables files, one that has stopped counts for this long, so that its restart moves nothing. */
const RESTART_MS = 30_000;
/** The most members that are asked within `ROUND_MS`, or at a stop unless most hang. When a whole cluster stops, everybody refuses. */
const MAX_ASKED = 6;
/** A member that has refused a network, or is stuck, is not asked again within this time. */
const ROUND_MS = 60_000;
/** The process that saves a shared file is asked this often, and so is a stand-in. */
const REMINDER_MS = 5_000;
/** How long a refusal or a failure makes a member a worse choice for all networks. */
const DOUBT_MS = 600_000;
/** A network counts as short of copies once it has been for this long. */
const SCARCE_MS = 60_000;

/** The search for one network's keeper. */
interface Search {
  /** When each member was last asked. */
  readonly askedAt: Map<string, number>;
  /** The same by address, for keepers that have failed since. The copy may be what kills them, and a restart has a new name. */
  readonly fatalAt: Map<string, number>;
  /** The member whose answer is due, or that has agreed and is no holder yet. */
  asking: { readonly member: string } | null;
  /** Whether a member has refused since the network last had enough copies, and whether that has been reported. */
  refusal: 'none' | 'heard' | 'reported';
  /** Whether the holder that went last has stopped, and was no job. */
  mayBeDeploy: boolean;
  /** How far away that holder's tables file is, and until when it counts. */
  saved: { readonly apart: number; readonly until: number } | null;
  /** Since when the network has had too few copies, although the cluster has a place for another. */
  scarceSince: number | null;
}

/** Finds keepers for the networks that this node holds. */
export class Recruiter {
  readonly ages: Ages;
  readonly #parts: Parts;
  readonly #agenda: Agenda;
  readonly #searches: PerNetwork<Search>;
  readonly #doubtedAt = new WeakMap<object, number>();

  constructor(parts: Parts, agenda: Agenda) {
    this.#parts = parts;
    this.#agenda = agenda;
    this.ages = new Ages(parts.state);
    this.#searches = parts.state.networks.untilLeave<Search>(() => ({
      askedAt: new Map(),
      asking: null,
      refusal: 'none',
      fatalAt: new Map(),
      mayBeDeploy: false,
      saved: null,
      scarceSince: null,
    }));
  }

  /** The networks that have too few copies, in name order. */
  scarce(): string[] {
    const before = this.#parts.state.clock.now() - SCARCE_MS;
    const searches = [...this.#searches.entries()];
    return searches
      .filter(([, it]) => (it.scarceSince ?? Infinity) <= before)
      .map(([network]) => network)
      .sort();
  }

  /** Whether a network needs no keeper, because its holders are on two hosts and none is being asked. */
  isSettled(network: string): boolean {
    const search = this.#searches.get(network);
    const isOpen = search !== undefined && (search.asking !== null || search.scarceSince !== null);
    return (
      !isOpen && this.#missingLockHolder(network) === undefined && this.#hasTwoMachines(network)
    );
  }

  isAsking(network: string): boolean {
    const asking = this.#searches.get(network)?.asking ?? null;
    return asking !== null && !this.#parts.state.attachments.isHolder(network, asking.member);
  }

  /** Call this when another holder has gone. One that runs, and has given up the only other copy, has refused it. */
  lost(network: string, holder: string): void {
    const { state } = this.#parts;
    const { attachments, clock, localName, nodes, replica } = state;
    const search = this.#searches.of(network);
    const attachment = attachments.peer(holder, network);
    if (nodes.isFailed(holder)) {
      this.#doubt(holder);
      search.fatalAt.set(this.#addressOf(holder), search.askedAt.get(holder) ?? -Infinity);
    }
    const hasGivenUp = nodes.isActive(holder) && attachment !== undefined;
    if (!hasGivenUp || this.#hasTwoMachines(network)) search.askedAt.delete(holder);
    if (search.asking?.member === holder) search.asking = null;
    search.mayBeDeploy = nodes.get(holder)?.state === 'left' && !this.ages.seemsJob(holder);
    // With a file of its own, a kill of this node loses nothing either.
    const isSaved = search.mayBeDeploy && replica.file === 'own' && attachment?.file === 'own';
    search.saved = isSaved
      ? { apart: apart(state, localName, holder), until: clock.now() + RESTART_MS }
      : null;
  }

  /** Asks a member if the network needs another copy. @param need - what a flush is waiting for */
  review(own: OwnAttachment, need?: Need): void {
    const { network } = own;
    const { clock, options, warn } = this.#parts.state;
    const now = clock.now();
    if (this.isAsking(network)) return;
    const known = this.#searches.get(network);
    if (known !== undefined) known.asking = null;
    if (need === undefined) this.#retainStandIns(network);
    const lockHolder = this.#missingLockHolder(network);
    const isWanted = this.#isWanted(own);
    const isShort =
      isWanted && options.copies > 1 && (need !== undefined || !this.#hasTwoMachines(network));
    if (!isShort && known !== undefined)
      Object.assign(known, { scarceSince: null, refusal: 'none' });
    if (!isShort && !(isWanted && lockHolder !== undefined)) return;
    const search = this.#searches.of(network);
    if (
      lockHolder !== undefined &&
      now - (search.askedAt.get(lockHolder) ?? -Infinity) >= REMINDER_MS &&
      !this.#parts.silences.isSilent(lockHolder)
    )
      return this.#recruit(network, search, lockHolder, true);
    const isCalm = lockHolder === undefined && this.#passedOver(network).length === 0;
    this.#agenda.after(network, isCalm ? ROUND_MS : REMINDER_MS);
    if (!isShort) return;
    const places = this.#places(network, need);
    if (need !== 'file')
      search.scarceSince = places.length === 0 ? null : (search.scarceSince ?? now);
    const due = need === undefined ? this.#withoutFlush(network, search, places) : places;
    const member = this.#nextOf(network, search, due);
    if (member !== undefined) return this.#recruit(network, search, member, false);
    const asked = due.filter((it) => search.askedAt.has(it));
    if (search.refusal !== 'heard' || need !== undefined || asked.length === 0) return;
    search.refusal = 'reported';
    warn.noRoomForCopy(network, costOf(liveSizeOf(this.#parts.state, network)), asked);
  }

  /** Call this when a flush has resolved on one host. It warns if the cluster has another that should have the writes. */
  warnOfOneCopy(own: OwnAttachment, holders: readonly string[]): void {
    const { attachments, localName, nodes, options, replica, warn } = this.#parts.state;
    const { network } = own;
    if (options.copies === 1 || !this.#isWanted(own)) return;
    // A member that has ended, or ran on this host, may only be restarting.
    const isMissed = ({ address, hasEnded, name }: FailedHolder): boolean =>
      attachments.peer(name, network)?.keeps !== undefined ||
      (!hasEnded && address.host !== nodes.get(localName)?.address.host);
    const failed = replica.failureReports.holders(network).filter(isMissed);
    const others = this.#helpful(network, [
      ...this.#passedOver(network),
      ...failed.map(({ name }) => name),
      ...this.#bystanders(network),
    ]);
    const wasAsked = (it: string): boolean =>
      attachments.isHolder(network, it) ||
      nodes.isFailed(it) ||
      this.#searches.get(network)?.askedAt.has(it) === true;
    if (others.length > 0)
      warn.flushedOneCopy(network, others.filter(wasAsked), holders.length + 1);
  }

  /** Begins the search of a node that is stopping, which asks even if it would otherwise ask nobody. */
  lastResort(network: string): LastResort {
    const { attachments, clock } = this.#parts.state;
    const asked = new Set<string>();
    const unanswered = new Set<string>();
    let awaited: { readonly member: string; readonly until: number } | null = null;
    const askNext: LastResort['askNext'] = (going, onAnswer) => {
      const isEnough = asked.size >= MAX_ASKED && 2 * unanswered.size <= asked.size;
      if (isEnough || !this.#isWorthCopies(network)) return;
      const others = this.#ranked(network, this.#bystanders(network));
      const member = [...going, ...others].find(
        (it) => !asked.has(it) && this.#parts.links.isUsable(it),
      );
      if (member === undefined) return;
      asked.add(member);
      unanswered.add(member);
      this.#ask(network, member, true, (hasAgreed) => {
        unanswered.delete(member);
        if (hasAgreed) awaited = { member, until: clock.now() + ANSWER_MS };
        else this.#doubt(member);
        onAnswer(hasAgreed ? member : null);
      });
    };
    return {
      askNext,
      get isAsking() {
        if (unanswered.size > 0) return true;
        return (
          awaited !== null &&
          clock.now() < awaited.until &&
          !attachments.isHolder(network, awaited.member)
        );
      },
    };
  }

  /** A keeper that stands in for one that is passed over would go, because it reaches that one. So it is asked to stay. */
  #retainStandIns(network: string): void {
    const { state } = this.#parts;
    const passedOver = this.#passedOver(network);
    if (passedOver.length === 0) return;
    this.#agenda.after(network, REMINDER_MS);
    for (const it of otherHolders(state, network))
      if (!passedOver.includes(it) && state.attachments.isKeeper(network, it))
        this.#ask(network, it, false, () => undefined);
  }

  #passedOver(network: string): string[] {
    const { keeperWaits, state } = this.#parts;
    return otherHolders(state, network).filter((it) => keeperWaits.isPassedOver(network, it));
  }

  #isWanted(own: OwnAttachment): boolean {
    const { state } = this.#parts;
    const { network } = own;
    const isAble = isKeeper(own.copy)
      ? isWhole(own.copy) && !isDraining(state, state.localName)
      : isReady(own.copy);
    return isAble && this.#isWorthCopies(network);
  }

  /** Tombstones alone are, while they are recent, or an absent holder may have what they delete. */
  #isWorthCopies(network: string): boolean {
    const { state } = this.#parts;
    return (
      state.replica.liveLasting(network) > 0 ||
      hasRecentDeletes(state, network) ||
      (sizeOf(state, network).entries > 0 && state.replica.failureReports.hasEverHeld(network))
    );
  }

  /** The members that could be asked. */
  #places(network: string, need?: Need): string[] {
    const bystanders = this.#bystanders(network);
    return need === 'file'
      ? bystanders.filter((it) => this.#hasFile(it))
      : this.#helpful(network, bystanders);
  }

  /** Those that may be asked although no flush waits: no file stands in for them, and none has just died as a keeper. */
  #withoutFlush(network: string, { fatalAt, saved }: Search, places: readonly string[]): string[] {
    const { state } = this.#parts;
    const now = state.clock.now();
    for (const [address, at] of fatalAt) if (at <= now - ROUND_MS) fatalAt.delete(address);
    const counts = saved !== null && now < saved.until;
    if (counts) this.#agenda.after(network, saved.until - now);
    return places.filter(
      (it) =>
        !fatalAt.has(this.#addressOf(it)) &&
        !(counts && apart(state, state.localName, it) <= saved.apart),
    );
  }

  /** Those on another machine, which a flush may need beside a holder that it skips, or further away than every copy. */
  #helpful(network: string, members: readonly string[]): string[] {
    const { state } = this.#parts;
    const heard = this.#copies(network).filter((it) => !isSuspectedHere(state.membership, it));
    const reach = Math.min(furthest(state, heard), APART.address);
    return members.filter((it) => apart(state, state.localName, it) > reach);
  }

  /** The process that saves this node's tables file, if it lacks the network. */
  #missingLockHolder(network: string): string | undefined {
    const { state } = this.#parts;
    const { lockHolder } = state.replica;
    if (lockHolder === null || state.attachments.isHolder(network, lockHolder)) return undefined;
    return state.nodes.isActive(lockHolder) && isCurrent(state, lockHolder)
      ? lockHolder
      : undefined;
  }

  #nextOf(
    network: string,
    { askedAt, mayBeDeploy }: Search,
    places: readonly string[],
  ): string | undefined {
    const { state } = this.#parts;
    const since = state.clock.now() - ROUND_MS;
    for (const member of askedAt.keys()) if (!state.nodes.isActive(member)) askedAt.delete(member);
    const isSpent = (it: string): boolean =>
      this.#parts.silences.isSilent(it) ? askedAt.has(it) : (askedAt.get(it) ?? -Infinity) > since;
    if (places.filter(isSpent).length >= MAX_ASKED) return undefined;
    const able = places.filter(
      (it) => !isDraining(state, it) && !isSpent(it) && !this.#parts.silences.isSilent(it),
    );
    const ranked = this.#ranked(network, able, mayBeDeploy ? undefined : this.ages.newcomers(able));
    return ranked.find((it) => !askedAt.has(it) || !this.#isDoubted(it)) ?? ranked[0];
  }

  #recruit(network: string, search: Search, member: string, isLast: boolean): void {
    const { confirmations, silences, state } = this.#parts;
    const askedAt = state.clock.now();
    const asking = { member };
    const isOpen = (): boolean =>
      search.asking === asking && this.#searches.get(network) === search;
    const giveUp = (): void => {
      this.#doubt(member);
      search.asking = null;
      this.#agenda.soon(network);
      confirmations.reconsider(network);
    };
    search.askedAt.set(member, askedAt);
    search.asking = asking;
    silences.watch(member, () => {
      if (!isOpen() || !this.isAsking(network)) return false;
      const isSilent = silences.isSilent(member);
      if (!isSilent && state.clock.now() - askedAt < stuckMs(state, member)) return true;
      // A silent member may be asked again as soon as it answers.
      if (isSilent) search.askedAt.set(member, askedAt - ROUND_MS);
      giveUp();
      return false;
    });
    this.#ask(network, member, isLast, (hasAgreed, isRefusal) => {
      if (!isOpen()) return;
      if (isRefusal && search.refusal === 'none') search.refusal = 'heard';
      if (hasAgreed) confirmations.reconsider(network);
      else giveUp();
    });
  }

  /** @param mayRepeat - whether to ask once more if the request is lost, as on the link to a member that has restarted */
  #ask(
    network: string,
    member: string,
    isLast: boolean,
    done: (hasAgreed: boolean, isRefusal: boolean) => void,
    mayRepeat = true,
  ): void {
    const { links, router, state } = this.#parts;
    const body = encodeKeepRequest({ isLast, ...liveSizeOf(state, network) });
    router.outboxes.of(network, member).ask('', WRITES_KIND.keep, body, (ack) => {
      const isStaying = ack?.isLeaving === false;
      if (ack !== null || !mayRepeat)
        return done(isStaying && ack.lacking.length === 0, isStaying && ack.lacking.length > 0);
      // The link is still in the middle of ending.
      state.life.after(0, () => {
        const isAble =
          state.nodes.isActive(member) &&
          links.isUsable(member) &&
          state.attachments.held(network) !== undefined;
        if (isAble) this.#ask(network, member, isLast, done, false);
        else done(false, false);
      });
    });
  }

  #bystanders(network: string): string[] {
    const { state } = this.#parts;
    return bystandersOf(state, network).filter((it) => !state.attachments.isHolder(network, it));
  }

  /** The best first. Holders on one host all count from the first of them, so that they ask the same member. */
  #ranked(network: string, members: readonly string[], newcomers?: ReadonlySet<string>): string[] {
    const { state } = this.#parts;
    const { attachments, localName, membership } = state;
    const [first = localName] = attachments.holders(network);
    const rankOf = (member: string): number =>
      [
        isDraining(state, member),
        apart(state, localName, member) < APART.machine,
        apart(state, localName, member) < APART.address,
        this.#isDoubted(member),
        !this.#hasFile(member),
        this.#zoneOf(member) === this.#zoneOf(localName),
        newcomers?.has(member) === true,
        member < first,
      ].reduce((rank, isWorse) => 2 * rank + Number(isWorse), 0);
    return members
      .filter((it) => !isSuspectedHere(membership, it))
      .map((member) => ({ member, rank: rankOf(member) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ member }) => member);
  }

  #isDoubted(member: string): boolean {
    const { clock, nodes } = this.#parts.state;
    const record = nodes.get(member);
    return clock.now() - ((record && this.#doubtedAt.get(record)) ?? -Infinity) < DOUBT_MS;
  }

  #doubt(member: string): void {
    const { clock, nodes } = this.#parts.state;
    const record = nodes.get(member);
    if (record !== undefined) this.#doubtedAt.set(record, clock.now());
  }

  /** The other holders that count. A member that runs Go holds no lasting entries. */
  #copies(network: string): string[] {
    const { keeperWaits, state } = this.#parts;
    return otherHolders(state, network).filter(
      (it) => isCurrent(state, it) && !keeperWaits.isPassedOver(network, it),
    );
  }

  #hasTwoMachines(network: string): boolean {
    const { keeperWaits, state } = this.#parts;
    return state.attachments
      .holders(network)
      .some(
        (it) =>
          apart(state, state.localName, it) === APART.machine &&
          isCurrent(state, it) &&
          !keeperWaits.isPassedOver(network, it),
      );
  }

  #addressOf(member: string): string {
    const record = this.#parts.state.nodes.get(member);
    return record === undefined ? '' : formatAddress(record.address);
  }

  #zoneOf(member: string): string | undefined {
    const metadata = this.#parts.state.nodes.get(member)?.metadata;
    return metadata && profileOf(metadata).tags['zone'];
  }

  #hasFile(member: string): boolean {
    const metadata = this.#parts.state.nodes.get(member)?.metadata;
    return metadata !== undefined && announcesFile(metadata);
  }
}

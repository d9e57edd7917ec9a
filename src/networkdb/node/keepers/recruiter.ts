import { encodeKeepRequest, WRITES_KIND } from '../../../codec/index.ts';
import type { PerNetwork } from '../../network-states.ts';
import { isDraining } from '../../ownership/candidates.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent, runsRelease3 } from '../../replica/peers/kinds.ts';
import { isSuspectedHere } from '../../replica/peers/membership.ts';
import type { LastResort, Replication } from '../../replication/index.ts';
import { bystandersOf } from '../../replication/index.ts';
import type { Agenda } from './agenda.ts';
import { Ages } from './ages.ts';
import { sizeOf } from './room.ts';
import { hasRecentDeletes } from './wipes.ts';

/*
 * A holder that is alone asks another member to become a keeper. Holders on one host count as one, if the cluster has
 * another host.
 *
 * It prefers a member on another host, then one that has not refused or failed lately, then one with a tables file, and
 * then the next by name. A hash would spread the copies more evenly, but a stop would then dial much of the cluster.
 * A network's first keeper is no newcomer, which may be a job. A later one may be, or a deploy would move all copies
 * to the members that it stops next.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'localName'
  | 'membership'
  | 'networks'
  | 'nodes'
  | 'options'
  | 'replica'
  | 'store'
  | 'tableClock'
>;

type Parts = Pick<Replication, 'confirmations' | 'frozen' | 'keeperWaits' | 'links' | 'router'> & {
  readonly state: Context;
};

/** A member gets this long to answer and to show up as a holder, before the next is asked. */
const ANSWER_MS = 1_000;
/** A holder that may return from a stop, or start with this node, gets this long for that. So a deploy copies nothing, unless a flush needs the copy. */
const DEPLOY_MS = 30_000;
/** There is one such wait within this time, or a job that comes and goes would keep a network at one copy. */
const DEPLOYS_APART_MS = 120_000;
/** The most members that are asked within `ROUND_MS`, or at a stop unless most hang. When a whole cluster stops, everybody refuses. */
const MAX_ASKED = 6;
/** A member is asked about a network at most once in this time. */
const ROUND_MS = 60_000;
/** The pause after a keeper that has gone within `ROUND_MS` doubles between these, because the copy may be what kills it. */
const MIN_PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 600_000;
/** The process that saves a shared file is asked this often, and so is a stand-in. */
const REMINDER_MS = 5_000;
/** How long a refusal or a failure makes a member a worse choice for all networks. */
const DOUBT_MS = 600_000;
/** A network counts as short of copies once it has been for longer than a deploy explains. */
const SCARCE_MS = 60_000;

/** The search for one network's keeper. */
interface Search {
  /** When each member was last asked. */
  readonly askedAt: Map<string, number>;
  /** The member whose answer is due, or that has agreed and is no holder yet. */
  asking: { readonly member: string; readonly until: number } | null;
  notBefore: number;
  /** When the last wait for a deploy began. */
  deployedAt: number;
  deployEndsAt: number;
  pauseMs: number;
  hasLostHolder: boolean;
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
      notBefore: -Infinity,
      deployedAt: -Infinity,
      deployEndsAt: -Infinity,
      pauseMs: 0,
      hasLostHolder: false,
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
    return !isOpen && this.#missingLockHolder(network) === undefined && this.#hasTwoHosts(network);
  }

  isAsking(network: string): boolean {
    const asking = this.#searches.get(network)?.asking ?? null;
    const { attachments, clock } = this.#parts.state;
    return (
      asking !== null && clock.now() < asking.until && !attachments.isHolder(network, asking.member)
    );
  }

  /** Asks nobody for as long as the other holders of a deploy may need to start. */
  awaitDeploy(network: string): void {
    const search = this.#searches.of(network);
    const now = this.#parts.state.clock.now();
    if (now - search.deployedAt < DEPLOYS_APART_MS) return;
    search.deployedAt = now;
    search.deployEndsAt = now + DEPLOY_MS;
  }

  /** Ends that wait. A write that is confirmed meanwhile would be on one host. */
  stopAwaitingDeploy(network: string): void {
    const search = this.#searches.get(network);
    if (search !== undefined) search.deployEndsAt = -Infinity;
  }

  /** Call this when another holder has gone. @param mayReturn - whether a restart would make it a holder again */
  lost(network: string, holder: string, mayReturn: boolean): void {
    const { clock, nodes } = this.#parts.state;
    const search = this.#searches.of(network);
    search.hasLostHolder = true;
    if (mayReturn && nodes.get(holder)?.state === 'left') return this.awaitDeploy(network);
    if (!nodes.isFailed(holder)) return;
    this.#doubt(holder);
    const isEarly = clock.now() - (search.askedAt.get(holder) ?? -Infinity) < ROUND_MS;
    search.pauseMs = isEarly
      ? Math.min(Math.max(MIN_PAUSE_MS, 2 * search.pauseMs), MAX_PAUSE_MS)
      : 0;
    search.notBefore = Math.max(search.notBefore, clock.now() + search.pauseMs);
  }

  /** Asks a member if the network needs another copy, and that is due. */
  review(own: OwnAttachment): void {
    const { network } = own;
    const { attachments, clock, localName } = this.#parts.state;
    const now = clock.now();
    if (this.isAsking(network)) return this.#agenda.after(network, ANSWER_MS);
    const known = this.#searches.get(network);
    if (known !== undefined && known.asking !== null) {
      if (!attachments.isHolder(network, known.asking.member)) this.#doubt(known.asking.member);
      known.asking = null;
    }
    this.#retainStandIns(network);
    const lockHolder = this.#missingLockHolder(network);
    const isWanted = this.#isWorthCopies(own) && !this.#parts.frozen.hasOldHolder(network);
    const isShort = isWanted && this.#parts.state.options.copies > 1 && !this.#hasTwoHosts(network);
    if (!isShort && known !== undefined) known.scarceSince = null;
    if (!isShort && !(isWanted && lockHolder !== undefined)) return;
    const search = this.#searches.of(network);
    if (
      lockHolder !== undefined &&
      now - (search.askedAt.get(lockHolder) ?? -Infinity) >= REMINDER_MS
    )
      return this.#recruit(network, search, lockHolder, true);
    this.#agenda.after(network, lockHolder === undefined ? ROUND_MS : REMINDER_MS);
    if (!isShort) return;
    const isAlone = this.#holders(network).length === 1;
    const places = this.#bystanders(network).filter(
      (it) => isAlone || this.#hostOf(it) !== this.#hostOf(localName),
    );
    search.scarceSince = places.length === 0 ? null : (search.scarceSince ?? now);
    const dueAt = Math.max(search.notBefore, search.deployEndsAt);
    if (now < dueAt) return this.#agenda.after(network, dueAt - now);
    const member = this.#nextOf(own, search, places);
    if (member !== undefined) return this.#recruit(network, search, member, false);
  }

  /** Begins the search of a node that is stopping, which asks even if it would otherwise ask nobody. */
  lastResort(network: string): LastResort {
    const { attachments, clock, replica } = this.#parts.state;
    const asked = new Set<string>();
    const unanswered = new Set<string>();
    let awaited: { readonly member: string; readonly until: number } | null = null;
    const askNext: LastResort['askNext'] = (going, onAnswer) => {
      const isWorthIt =
        replica.liveLasting(network) > 0 ||
        replica.failureReports.hasEverHeld(network) ||
        hasRecentDeletes(this.#parts.state, network);
      const isEnough = asked.size >= MAX_ASKED && 2 * unanswered.size <= asked.size;
      if (!isWorthIt || isEnough || this.#parts.frozen.hasOldMember(network)) return;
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

  /** A keeper that stands in for one that is behind would go, because it reaches that one. So it is asked to stay. */
  #retainStandIns(network: string): void {
    const { keeperWaits, state } = this.#parts;
    const behind = keeperWaits.behind(network);
    if (behind.size === 0) return;
    this.#agenda.after(network, REMINDER_MS);
    for (const it of state.attachments.holders(network))
      if (it !== state.localName && !behind.has(it) && state.attachments.isKeeper(network, it))
        this.#ask(network, it, false, () => undefined);
  }

  /** Tombstones alone matter only while a failed holder may have what they delete. */
  #isWorthCopies(own: OwnAttachment): boolean {
    const { state } = this.#parts;
    const isWhole = own.keeps === undefined ? own.readyAt !== null : own.keeps !== 'fetching';
    if (!isWhole || (own.keeps !== undefined && isDraining(state, state.localName))) return false;
    if (state.replica.liveLasting(own.network) > 0) return true;
    return (
      state.replica.failureReports.holders(own.network).length > 0 &&
      sizeOf(state, own.network).entries > 0
    );
  }

  /** The process that saves this node's tables file, if it lacks the network. */
  #missingLockHolder(network: string): string | undefined {
    const { state } = this.#parts;
    const { lockHolder } = state.replica;
    if (lockHolder === null || state.attachments.isHolder(network, lockHolder)) return undefined;
    return state.nodes.isActive(lockHolder) && runsRelease3(state, lockHolder)
      ? lockHolder
      : undefined;
  }

  #nextOf(
    { network, origin }: OwnAttachment,
    { askedAt, hasLostHolder }: Search,
    places: readonly string[],
  ): string | undefined {
    const { state } = this.#parts;
    const since = state.clock.now() - ROUND_MS;
    for (const member of askedAt.keys()) if (!state.nodes.isActive(member)) askedAt.delete(member);
    if ([...askedAt.values()].filter((at) => at > since).length >= MAX_ASKED) return undefined;
    const able = places.filter(
      (it) => !isDraining(state, it) && (askedAt.get(it) ?? -Infinity) <= since,
    );
    const isFirst = !hasLostHolder && (origin === undefined || origin.kind === 'leave');
    const ranked = this.#ranked(network, able, isFirst ? this.ages.newcomers(able) : undefined);
    return ranked.find((it) => !askedAt.has(it) || !this.#isDoubted(it)) ?? ranked[0];
  }

  #recruit(network: string, search: Search, member: string, isLast: boolean): void {
    const now = this.#parts.state.clock.now();
    const asking = { member, until: now + ANSWER_MS };
    search.askedAt.set(member, now);
    search.asking = asking;
    this.#agenda.after(network, ANSWER_MS);
    this.#ask(network, member, isLast, (hasAgreed) => {
      if (search.asking !== asking || this.#searches.get(network) !== search) return;
      if (!hasAgreed) {
        this.#doubt(member);
        search.asking = null;
        this.#agenda.soon(network);
      }
      this.#parts.confirmations.reconsider(network);
    });
  }

  #ask(network: string, member: string, isLast: boolean, done: (hasAgreed: boolean) => void): void {
    const { router, state } = this.#parts;
    const body = encodeKeepRequest({ isLast, ...sizeOf(state, network) });
    router.outboxes
      .of(network, member)
      .ask('', WRITES_KIND.keep, body, (ack) => done(ack?.lacking.length === 0 && !ack.isLeaving));
  }

  #bystanders(network: string): string[] {
    const { state } = this.#parts;
    return bystandersOf(state, network).filter(
      (it) => runsRelease3(state, it) && !state.attachments.isHolder(network, it),
    );
  }

  /** The best first. Holders on one host all count from the first of them, so that they ask the same member. */
  #ranked(network: string, members: readonly string[], newcomers?: ReadonlySet<string>): string[] {
    const { state } = this.#parts;
    const { attachments, localName, membership } = state;
    const [first = localName] = attachments.holders(network);
    const rankOf = (member: string): number =>
      [
        isDraining(state, member),
        this.#hostOf(member) === this.#hostOf(localName),
        this.#isDoubted(member),
        !attachments.savesFile(member),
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

  /** A member that runs Go holds no lasting entries. */
  #holders(network: string): string[] {
    const { state } = this.#parts;
    return state.attachments
      .holders(network)
      .filter((it) => it === state.localName || isCurrent(state, it));
  }

  #hasTwoHosts(network: string): boolean {
    const { state } = this.#parts;
    const host = this.#hostOf(state.localName);
    const behind = this.#parts.keeperWaits.behind(network);
    return state.attachments
      .holders(network)
      .some((it) => this.#hostOf(it) !== host && isCurrent(state, it) && !behind.has(it));
  }

  #hostOf(member: string): string | undefined {
    return this.#parts.state.nodes.get(member)?.address.host;
  }
}

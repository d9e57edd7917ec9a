import type { Address, TickerOptions, Timer } from '../../runtime/index.ts';
import { sample, Ticker } from '../../runtime/index.ts';
import type {
  MemberRecord,
  OwnAddress,
  PingContext,
  PushPull,
  PushPullCallback,
  Uses,
} from '../../memberlist/index.ts';
import { isMember, withoutMembers } from '../../memberlist/index.ts';
import type { AbsentMembers } from './absent-members.ts';
import { JoinRetry } from './join-retry.ts';
import type { JoinTarget } from './join-targets.ts';
import { checkJoinTargets } from './join-targets.ts';
import type { JoinContext } from './join.ts';
import { Joiner } from './join.ts';
import { LostMembers } from './lost-members.ts';
import type { LocalProcesses } from './local-processes.ts';
import type { PeersFile } from './peers-file.ts';
import { keepPeersFile } from './peers-file.ts';
import { emptyLocalPorts, localPortsToDial } from './same-host.ts';
import { UnlistedSeeds } from './unlisted-seeds.ts';

type Context = Uses<'delegates' | 'events' | 'warn'> &
  JoinContext &
  PingContext & {
    readonly absent: AbsentMembers;
    readonly localProcesses: LocalProcesses;
    readonly ownAddress: OwnAddress;
    readonly pushPull: PushPull;
  };

/**
 * Reconnects to lost members. It needs no configuration.
 *
 * There are three sources of targets, each with its own schedule:
 * - Failed members (`lost-members.ts`). Their addresses may have been reused, even by another cluster
 *   with the same key, so the name is verified before the exchange.
 * - The last `join`'s targets that are not members, so that partitions that each contain a seed merge
 *   (`unlisted-seeds.ts`).
 *   They are contacted more often at first if they may only have been late (`join-retry.ts`).
 * - The peers file from the previous run, while the node is alone.
 *
 * One exchange heals a partition. Each side learns the other's live members and their incarnations,
 * and suspects the members that the other side considers dead. Those members then refute.
 *
 * @remarks memberlist has none of this. If a partition outlasts suspicion and gossip to the dead, the
 * two sides forget each other (Serf adds its own reconnect).
 */
export class Rejoin {
  readonly lost: LostMembers;
  readonly unlisted: UnlistedSeeds;
  readonly joinRetry: JoinRetry;
  readonly #context: Context;
  readonly #tickers: Ticker[] = [];
  #file: PeersFile | null = null;
  /** The timeout and the waiting callbacks of the first attempt to reach the saved peers. Null afterwards. */
  #firstSearch: { readonly timer: Timer; readonly waiting: (() => void)[] } | null = null;
  #saved: readonly Address[] = [];
  #search: Joiner | null = null;
  /**
   * The running rounds of `askAgain()`. They overlap, because the contact with a silent address takes longer than the
   * pause between two rounds.
   */
  readonly #retries = new Set<Joiner>();
  /** The pending ping to a lost member. */
  #ping: { readonly startedAt: number; readonly cancel: () => void } | null = null;
  #first: Timer | null = null;

  constructor(context: Context) {
    this.#context = context;
    const { reconnectIntervalMs } = context.config.rejoin;
    this.lost = new LostMembers(context.ports.random, reconnectIntervalMs || 0);
    this.unlisted = new UnlistedSeeds(context, (to) => this.#exchange(to));
    this.joinRetry = new JoinRetry(context, (to, done) => this.#attempt(to, done));
  }

  /**
   * Returns targets for rejoining after a leave: a few random members, to avoid waiting on dead nodes.
   * If no members remain, returns known dead nodes and the seeds.
   */
  lastKnown(): readonly JoinTarget[] {
    const { ports, table } = this.#context;
    const others = table.all().filter(({ isLocal }) => !isLocal);
    const pick = (wanted: (record: MemberRecord) => boolean): JoinTarget[] =>
      sample(ports.random, others.filter(wanted), MAX_LAST_KNOWN).map(({ name, address }) => {
        return { name, ...address };
      });
    const members = pick(isMember);
    if (members.length > 0) return members;
    return [...pick(({ state }) => state === 'dead'), ...this.#context.seeds.targets];
  }

  start(): void {
    const { listeners } = this.#context.events;
    const { reconnectIntervalMs, bootstrapIntervalMs, peersFile } = this.#context.config.rejoin;
    const reconnect = this.#startTicker(reconnectIntervalMs, {
      onTick: () => this.#pingLost(),
      isIdle: () => this.lost.size === 0,
    });
    this.#startTicker(bootstrapIntervalMs, { onTick: () => this.#findMissing() });
    // When a member fails, the layer above may decide at once whether it is ready. So the seeds' earlier answers are
    // marked as outdated before it hears of the failure.
    this.#context.events.beforeFail = () => this.#context.seeds.memberFailed();
    listeners.on('fail', ({ name, host, port }) => {
      this.lost.add({ name, address: { host, port } }, this.#context.ports.clock.now());
      reconnect?.wake();
    });
    listeners.on('join', ({ name, isLocal }) => {
      this.lost.delete(name);
      if (!isLocal) this.#context.rejections.metMember();
    });
    listeners.on('leave', ({ name }) => this.lost.delete(name));
    if (peersFile === null) return;
    const timer = this.#context.ports.clock.schedule(FIRST_SEARCH_MS, () => this.endFirstSearch());
    this.#firstSearch = { timer, waiting: [] };
    this.#file = keepPeersFile(this.#context, peersFile, (peers) => {
      this.#saved = peers;
      if (peers.length === 0) this.endFirstSearch();
      this.#findMissingSoon();
    });
  }

  stop(): void {
    for (const ticker of this.#tickers) ticker.stop();
    this.joinRetry.end();
    this.#first?.cancel();
    for (const search of [this.#search, ...this.#retries]) search?.abandon();
    this.#firstSearch?.timer.cancel();
    void this.#file?.close();
  }

  /** Writes the peers file now, if it is out of date. Never rejects. */
  async savePeers(): Promise<void> {
    return this.#file?.flush();
  }

  /**
   * Calls back once a member has answered, or the first attempt to reach the saved peers has failed or timed out.
   * Without a peers file, it calls back at once.
   */
  afterFirstSearch(done: () => void): void {
    if (this.#firstSearch === null) done();
    else this.#firstSearch.waiting.push(done);
  }

  /** Ends the wait for the saved peers. The search itself goes on. */
  endFirstSearch(): void {
    const search = this.#firstSearch;
    this.#firstSearch = null;
    search?.timer.cancel();
    for (const done of search?.waiting ?? []) done();
  }

  /** See `ReadinessEvidence.askSeedsAgain`. */
  askAgain(): void {
    const { localProcesses, seeds } = this.#context;
    seeds.useSpareTargets();
    seeds.pingClosedPorts();
    if (this.#retries.size >= MAX_RETRIES_AT_ONCE) return;
    const searched = this.#searchTargets(emptyLocalPorts(this.#context));
    const retry: Joiner = new Joiner(this.#context, [...searched, ...localProcesses.awaited], {
      isWanted: (to) => seeds.isWorthAsking(to),
      exchange: (to, done) => this.#attempt(to, done),
      done: () => this.#retries.delete(retry),
    });
    this.#retries.add(retry);
    retry.run();
  }

  /**
   * Replaces the seeds and immediately contacts those that are not members.
   *
   * @throws StateError with `ERR_ARGUMENT_INVALID`
   */
  setTargets(targets: readonly JoinTarget[]): void {
    checkJoinTargets(targets, 'seeds must be an array');
    this.joinRetry.end();
    this.#context.seeds.setTargets(targets);
    if (this.#context.config.rejoin.bootstrapIntervalMs !== false) this.#findMissingSoon();
  }

  #findMissingSoon(): void {
    this.#first?.cancel();
    this.#first = this.#context.ports.clock.schedule(0, () => this.#findMissing());
  }

  #startTicker(intervalMs: number | false, o: Omit<TickerOptions, 'intervalMs'>): Ticker | null {
    if (intervalMs === false) return null;
    const ticker = new Ticker(this.#context.ports, { intervalMs: () => intervalMs, ...o });
    this.#tickers.push(ticker);
    ticker.start();
    return ticker;
  }

  /**
   * Pings the failed member that is due, and exchanges member lists if it answers. An unanswered dial stays open until
   * the next attempt, so TCP's own retransmissions keep trying during the pause between attempts.
   */
  #pingLost(): void {
    const { config, counters, ownAddress, pinger, ports, table } = this.#context;
    const now = ports.clock.now();
    if (this.#ping !== null && now < this.#ping.startedAt + 2 * config.probe.timeoutMs) return;
    const lost = this.lost.next(table.memberCount(), now);
    if (lost === null) return;
    ownAddress.review();
    const address = ownAddress.currentAddress(lost.address);
    // Skip the address if another member now uses it.
    if (withoutMembers(table, [address]).length === 0) return;
    counters.add('rejoin.attempts');
    this.#ping?.cancel();
    const peer = { name: lost.name, address };
    const cancel = pinger.streamPing(peer, config.limits.streamTimeoutMs, (outcome, error) => {
      this.#ping = null;
      this.lost.noteAttempt(peer.name, outcome === 'refused');
      // Another process has the address. If that is a seed, we would ask it anyway, and it may be waiting for us.
      const isNewSeed =
        error?.fields['isEmpty'] === true &&
        this.#context.seeds.hosts().some(({ host }) => host === address.host);
      if (outcome === 'answered' || isNewSeed) this.#exchange(address);
    });
    this.#ping = { startedAt: now, cancel };
  }

  /** Returns the seeds and some ports of this host. While this node is alone, it adds the saved peers. */
  #searchTargets(localPorts: readonly Address[]): JoinTarget[] {
    return [...this.savedPeers(), ...this.#context.seeds.targets, ...localPorts];
  }

  /** The addresses from the peers file, while this node is alone. */
  savedPeers(): readonly Address[] {
    return this.#context.table.memberCount() <= 1 ? this.#saved : [];
  }

  /** Contacts the targets of the search that are not members. */
  #findMissing(): void {
    const { table } = this.#context;
    const isAlone = this.#saved.length > 0 && table.memberCount() <= 1;
    this.#search?.abandon();
    this.#search = new Joiner(this.#context, this.#searchTargets(localPortsToDial(this.#context)), {
      ...this.unlisted.forSearch(),
      exchange: (to, done) => this.#attempt(to, done),
      done: () => {
        if (isAlone) this.endFirstSearch();
      },
    });
    this.#search.run();
  }

  #attempt(to: Address, done: PushPullCallback): () => void {
    this.#context.counters.add('rejoin.attempts');
    return this.#exchange(to, done);
  }

  #exchange(to: Address, done?: PushPullCallback): () => void {
    return this.#context.pushPull.exchange(to, true, (error) => {
      if (error === null) this.#context.counters.add('rejoin.contacts');
      if (error === null && this.#context.table.memberCount() > 1) this.endFirstSearch();
      done?.(error);
    });
  }
}

/** Saved peers that are silent hold up the first sync of a network for this long. */
const FIRST_SEARCH_MS = 3_000;

/**
 * The most rounds of `askAgain()` that run at once. At one round a second, the dials of the oldest round time out
 * before this limit is reached.
 */
const MAX_RETRIES_AT_ONCE = 32;

/** Maximum members to contact when rejoining. One answer is enough. */
const MAX_LAST_KNOWN = 8;

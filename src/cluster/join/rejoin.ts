import type { Address, Timer } from '../../runtime/index.ts';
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
import type { JoinTarget } from './join-targets.ts';
import { LostMembers } from './lost-members.ts';
import type { PeersFile } from './peers-file.ts';
import { keepPeersFile } from './peers-file.ts';
import type { SeedSurvey } from './seed-survey.ts';
import type { WarnContext } from '../warnings.ts';

type Context = Uses<
  'config' | 'counters' | 'delegates' | 'events' | 'local' | 'ports' | 'rejections' | 'table'
> &
  WarnContext &
  PingContext & {
    readonly ownAddress: OwnAddress;
    readonly pushPull: PushPull;
    readonly seedLoop: { searchSoon(): void };
    readonly seeds: SeedSurvey;
  };

/**
 * Reconnects to lost members. It needs no configuration.
 *
 * It pings failed members (`lost-members.ts`). Their addresses may have been reused, even by another cluster with the
 * same key, so the name is verified before the exchange. It also keeps the peers file. While the node is alone,
 * `seed-loop.ts` asks the peers of the previous run along with the seeds.
 *
 * One exchange heals a partition. Each side learns the other's live members and their incarnations,
 * and suspects the members that the other side considers dead. Those members then refute.
 *
 * @remarks memberlist has none of this. If a partition outlasts suspicion and gossip to the dead, the
 * two sides forget each other (Serf adds its own reconnect).
 */
export class Rejoin {
  readonly lost: LostMembers;
  readonly #context: Context;
  #ticker: Ticker | null = null;
  /** Set while the ticker sleeps, because other members have their turns. */
  #rest: { readonly since: number; readonly timer: Timer } | null = null;
  #file: PeersFile | null = null;
  /** The timeout and the waiting callbacks of the first attempt to reach the saved peers. Null afterwards. */
  #firstSearch: { readonly timer: Timer; readonly waiting: (() => void)[] } | null = null;
  #saved: readonly Address[] = [];
  /** The pending ping to a lost member. */
  #ping: { readonly startedAt: number; readonly cancel: () => void } | null = null;

  constructor(context: Context) {
    this.#context = context;
    const { reconnectIntervalMs } = context.config.rejoin;
    this.lost = new LostMembers(context.ports.random, reconnectIntervalMs || 0);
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
    const { reconnectIntervalMs, peersFile } = this.#context.config.rejoin;
    if (reconnectIntervalMs !== false)
      this.#ticker = new Ticker(this.#context.ports, {
        intervalMs: () => reconnectIntervalMs,
        onTick: () => this.#pingLost(),
        isIdle: () => this.lost.size === 0,
      });
    this.#ticker?.start();
    // When a member fails, the layer above may decide at once whether it is ready. So the seeds' earlier answers are
    // marked as outdated before it hears of the failure.
    this.#context.events.beforeFail = () => this.#context.seeds.memberFailed();
    listeners.on('fail', ({ name, host, port }) => {
      this.#endRest();
      this.lost.add({ name, address: { host, port } }, this.#context.ports.clock.now());
      this.#ticker?.wake();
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
      this.#context.seedLoop.searchSoon();
    });
  }

  stop(): void {
    this.#endRest();
    this.#ticker?.stop();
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

  /**
   * Pings the failed member that is due, and exchanges member lists if it answers. An unanswered dial stays open until
   * the next attempt, so TCP's own retransmissions keep trying during the pause between attempts.
   */
  #pingLost(): void {
    const { config, counters, ownAddress, pinger, ports, table } = this.#context;
    const now = ports.clock.now();
    if (this.#ping !== null && now < this.#ping.startedAt + 2 * config.probe.timeoutMs) return;
    const lost = this.lost.next(table.memberCount(), now);
    if (lost === null) return this.#restUntilTurn();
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
      if (outcome === 'answered' || isNewSeed) this.exchange(address);
    });
    this.#ping = { startedAt: now, cancel };
  }

  /** Call this for each packet. One from a lost member may end a partition. */
  heardFrom(from: Address): void {
    if (this.lost.heardFrom(from)) this.#endRest();
  }

  /** Without a rest, one failure would wake each member in every interval, for a day. */
  #restUntilTurn(): void {
    const { config, ports } = this.#context;
    const ticks = this.lost.spareTicks;
    if (ticks < MIN_REST_TICKS) return;
    this.#ticker?.sleep();
    const restMs = (ticks + 0.5) * (config.rejoin.reconnectIntervalMs || 0);
    const timer = ports.clock.schedule(restMs, () => this.#endRest());
    this.#rest = { since: ports.clock.now(), timer };
  }

  #endRest(): void {
    if (this.#rest === null) return;
    const { config, ports } = this.#context;
    const { since, timer } = this.#rest;
    this.#rest = null;
    timer.cancel();
    const tickMs = config.rejoin.reconnectIntervalMs || 1;
    this.lost.skip(Math.floor((ports.clock.now() - since) / tickMs));
    this.#ticker?.wake();
  }

  /** The addresses from the peers file, while this node is alone. */
  savedPeers(): readonly Address[] {
    return this.#context.table.memberCount() <= 1 ? this.#saved : [];
  }

  /** Like `exchange`, and counts the attempt. */
  attempt(to: Address, done: PushPullCallback): () => void {
    this.#context.counters.add('rejoin.attempts');
    return this.exchange(to, done);
  }

  /** Exchanges member lists with an address. @returns a function that cancels that */
  exchange(to: Address, done?: PushPullCallback): () => void {
    return this.#context.pushPull.exchange(to, true, (error) => {
      if (error === null) this.#context.counters.add('rejoin.contacts');
      if (error === null && this.#context.table.memberCount() > 1) this.endFirstSearch();
      done?.(error);
    });
  }
}

/** Saved peers that are silent hold up the first sync of a network for this long. */
const FIRST_SEARCH_MS = 3_000;

/** Maximum members to contact when rejoining. One answer is enough. */
const MAX_LAST_KNOWN = 8;

/** A shorter rest would save no timer. */
const MIN_REST_TICKS = 3;

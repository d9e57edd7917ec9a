import type { Address, GossipError, Timer } from '../../runtime/index.ts';
import type { TickerOptions } from '../../runtime/index.ts';
import { sample, StateError, Ticker } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { withoutMembers } from '../members/endpoint-index.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import { Joiner } from './join.ts';
import type { JoinTarget } from './join-targets.ts';
import { parseJoinTarget } from './join-targets.ts';
import type { LostMember } from './lost-members.ts';
import { LostMembers } from './lost-members.ts';
import { PeersFile } from './peers-file.ts';

/** Callbacks from {@link Rejoin} to other components. */
export interface RejoinHooks {
  /** Maps a member's last known endpoint to its current one. */
  readonly currentAddress: (endpoint: Address) => Address;
  /** Runs a joining push/pull with one endpoint. @returns a function that cancels it */
  readonly exchange: (to: Address, done: (error: GossipError | null) => void) => () => void;
  /** Checks over a stream that the named member is at its endpoint. */
  readonly ping: (member: LostMember, done: (isReachable: boolean) => void) => void;
}

/**
 * Reconnects to lost members. It needs no configuration.
 *
 * There are three sources of targets, each with its own schedule:
 * - Failed members (`lost-members.ts`). Their addresses may have been reused, even by another cluster
 *   with the same key, so the name is verified before the exchange.
 * - The last `join`'s targets that are not members, so that partitions that each contain a seed merge.
 * - The peers file from the previous run, while the node is alone.
 *
 * One exchange heals a partition. Each side learns the other's live members and their incarnations,
 * and suspects the members that the other side considers dead. Those members then refute.
 *
 * @remarks memberlist has none of this. If a partition outlasts suspicion and gossip to the dead, the
 * two sides forget each other (Serf adds its own reconnect).
 */
export class Rejoin {
  readonly #context: MemberContext;
  readonly #hooks: RejoinHooks;
  readonly #lost: LostMembers;
  readonly #tickers: Ticker[] = [];
  readonly #reconnect: Ticker | null;
  readonly #peersFile: PeersFile | null;
  #targets: readonly JoinTarget[] = [];
  #saved: readonly Address[] = [];
  #search: Joiner | null = null;
  #isPinging = false;
  #isOpen = false;
  #first: Timer | null = null;

  constructor(context: MemberContext, hooks: RejoinHooks) {
    this.#context = context;
    this.#hooks = hooks;
    const { reconnectIntervalMs, bootstrapIntervalMs, peersFile } = context.config.rejoin;
    this.#peersFile = peersFile === null ? null : new PeersFile(context, peersFile);
    this.#lost = new LostMembers(context.ports.random, reconnectIntervalMs || 0);
    this.#reconnect = this.#addTicker(reconnectIntervalMs, {
      onTick: () => {
        this.#pingLost();
      },
      isIdle: () => this.#lost.size === 0,
    });
    this.#addTicker(bootstrapIntervalMs, {
      onTick: () => {
        this.#findMissing();
      },
    });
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
    return [...pick(({ state }) => state === 'dead'), ...this.#targets];
  }

  start(): void {
    this.#isOpen = true;
    const { listeners } = this.#context.events;
    listeners.on('fail', ({ name, host, port }) => {
      this.#lost.add({ name, endpoint: { host, port } }, this.#context.ports.clock.now());
      this.#reconnect?.wake();
    });
    listeners.on('join', ({ name }) => this.#lost.delete(name));
    listeners.on('leave', ({ name }) => this.#lost.delete(name));
    for (const ticker of this.#tickers) ticker.start();
    this.#peersFile?.start((peers) => {
      this.#saved = peers;
      this.#first = this.#context.ports.clock.schedule(0, () => {
        this.#findMissing();
      });
    });
  }

  stop(): void {
    this.#isOpen = false;
    for (const ticker of this.#tickers) ticker.stop();
    this.#first?.cancel();
    this.#search?.abandon();
    this.#peersFile?.stop();
    this.#lost.clear();
    this.#targets = [];
    this.#saved = [];
  }

  /** Replaces the seeds. */
  remember(targets: readonly JoinTarget[]): void {
    this.#targets = [...targets];
  }

  /**
   * Replaces the seeds and immediately contacts those that are not members.
   *
   * @throws StateError with `ERR_ARGUMENT_INVALID`
   */
  setTargets(targets: readonly JoinTarget[]): void {
    const given: unknown = targets;
    if (!Array.isArray(given)) {
      throw new StateError('ERR_ARGUMENT_INVALID', 'seeds must be an array', { targets });
    }
    const { config, local, ports } = this.#context;
    for (const target of targets) parseJoinTarget(target, local.address.port);
    this.remember(targets);
    if (config.rejoin.bootstrapIntervalMs === false) return;
    this.#first?.cancel();
    this.#first = ports.clock.schedule(0, () => {
      this.#findMissing();
    });
  }

  #addTicker(intervalMs: number | false, o: Omit<TickerOptions, 'intervalMs'>): Ticker | null {
    if (intervalMs === false) return null;
    const ticker = new Ticker(this.#context.ports, { intervalMs: () => intervalMs, ...o });
    this.#tickers.push(ticker);
    return ticker;
  }

  #pingLost(): void {
    const { counters, ports, table } = this.#context;
    if (this.#isPinging) return;
    const lost = this.#lost.next(table.memberCount(), ports.clock.now());
    if (lost === null) return;
    const endpoint = this.#hooks.currentAddress(lost.endpoint);
    // Skip the address if another member now uses it.
    if (withoutMembers(table, [endpoint]).length === 0) return;
    counters.add('rejoin.attempts');
    this.#isPinging = true;
    this.#hooks.ping({ name: lost.name, endpoint }, (isReachable) => {
      this.#isPinging = false;
      if (isReachable && this.#isOpen) this.#hooks.exchange(endpoint, this.#countContact);
    });
  }

  /** Contacts seeds that are not members and, if this node is alone, the saved peers. */
  #findMissing(): void {
    if (!this.#isOpen) return;
    const { counters, table } = this.#context;
    const isAlone = this.#saved.length > 0 && table.memberCount() <= 1;
    this.#search?.abandon();
    const targets = isAlone ? [...this.#saved, ...this.#targets] : this.#targets;
    this.#search = new Joiner(this.#context, targets, {
      choose: (endpoints) => withoutMembers(table, endpoints),
      exchange: (to, done) => {
        counters.add('rejoin.attempts');
        return this.#hooks.exchange(to, (error) => {
          this.#countContact(error);
          done(error);
        });
      },
      done: () => {
        this.#search = null;
      },
    });
    this.#search.run();
  }

  readonly #countContact = (error: GossipError | null): void => {
    if (error === null) this.#context.counters.add('rejoin.contacts');
  };
}

/** Maximum members to contact when rejoining. One answer is enough. */
const MAX_LAST_KNOWN = 8;

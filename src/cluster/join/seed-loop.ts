import type { PingContext, Uses } from '../../memberlist/index.ts';
import { commonPort, withoutMembers } from '../../memberlist/index.ts';
import type { Timer } from '../../runtime/index.ts';
import { formatAddress, randomFraction } from '../../runtime/index.ts';
import type { AbsentMembers } from './absent-members.ts';
import type { JoinTarget } from './join-targets.ts';
import { checkJoinTargets, parseJoinTarget } from './join-targets.ts';
import type { JoinContext, JoinerHooks } from './join.ts';
import { Joiner } from './join.ts';
import type { LocalProcesses } from './local-processes.ts';
import { isOwnAddress } from './own-host.ts';
import type { Rejoin } from './rejoin.ts';
import { emptyLocalPorts, localPortsToDial } from './same-host.ts';
import type { Urgency } from './seed-pauses.ts';
import { seedPauseMs } from './seed-pauses.ts';
import { UnlistedSeeds } from './unlisted-seeds.ts';

/*
 * Asks the seeds again, for as long as the node runs. One timer serves two kinds of round:
 *
 * - The search comes every `rejoin.bootstrapIntervalMs`. It contacts the seeds, saved peers and local ports at which no
 *   member is listed, so that partitions that each contain a seed merge. Members share that work (`unlisted-seeds.ts`).
 * - A retry comes sooner, while the node has a reason to hurry. `seed-pauses.ts` has the reasons and their pauses.
 *
 * Callers only state facts. The loop derives the most urgent reason from them whenever it wakes, so no caller has to
 * switch another's retries off. A `join` counts as a retry, so a program's own loop of joins does not multiply them.
 */

type Context = Uses<'delegates' | 'events'> &
  JoinContext &
  PingContext & {
    readonly absent: AbsentMembers;
    readonly localProcesses: LocalProcesses;
    readonly rejoin: Pick<Rejoin, 'attempt' | 'endFirstSearch' | 'exchange' | 'savedPeers'>;
  };

/** What has become of the latest `join`. */
type JoinState =
  | { readonly name: 'settled' }
  | { readonly name: 'running'; readonly joiner: Joiner }
  | { readonly name: 'unanswered' };

/** At one retry a second, the dials of the oldest time out before so many run at once. */
const MAX_RETRIES_AT_ONCE = 32;

export class SeedLoop {
  readonly unlisted: UnlistedSeeds;
  readonly #context: Context;
  #timer: Timer | null = null;
  #isRunning = false;
  /** When the next periodic search is due, and when one out of turn is. */
  #searchAt = Infinity;
  #extraSearchAt = Infinity;
  #search: Joiner | null = null;
  /** The running retries. They overlap, so that a silent seed does not delay the next contact with the others. */
  readonly #retries = new Map<Joiner, Urgency['reason']>();
  #join: JoinState = { name: 'settled' };
  #followsSource = false;
  /** The seeds of the latest join. The backoff starts again when they change. */
  #seedsKey = '';
  #tries = 0;
  /** When the latest retry began or the latest join ended, and the lot of the pause after it, once that is drawn. */
  #latest: { readonly at: number; lot?: number } = { at: -Infinity };

  constructor(context: Context) {
    this.#context = context;
    this.unlisted = new UnlistedSeeds(context, (to) => context.rejoin.exchange(to));
  }

  start(): void {
    const { config, events, ports, table } = this.#context;
    const { bootstrapIntervalMs } = config.rejoin;
    for (const event of ['leave', 'fail'] as const)
      events.listeners.on(event, () => {
        if (this.#followsSource && table.memberCount() <= 1) this.#restartBackoff(this.#join);
      });
    this.#isRunning = true;
    if (bootstrapIntervalMs !== false)
      this.#searchAt = ports.clock.now() + randomFraction(ports.random) * bootstrapIntervalMs;
    this.reschedule();
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
    for (const round of [this.#search, ...this.#retries.keys()]) round?.abandon();
  }

  /**
   * Replaces the seeds, and contacts those that are not members.
   *
   * @throws StateError with `ERR_ARGUMENT_INVALID`
   */
  setTargets(targets: readonly JoinTarget[]): void {
    checkJoinTargets(targets, 'seeds must be an array');
    this.settleJoin();
    this.#context.seeds.setTargets(targets);
    if (this.#context.config.rejoin.bootstrapIntervalMs !== false) this.searchSoon();
  }

  searchSoon(): void {
    this.#extraSearchAt = this.#context.ports.clock.now();
    this.reschedule();
  }

  /** Says whether the seeds come from a source, whose first member may appear at any time. */
  followSource(isFollowed: boolean): void {
    this.#followsSource = isFollowed;
    if (isFollowed) this.settleJoin();
  }

  /** Call once the join's targets are the seeds. */
  joinStarted(joiner: Joiner): void {
    const key = seedsKey(this.#context.seeds.targets, commonPort(this.#context));
    if (key !== this.#seedsKey) this.#tries = 0;
    this.#seedsKey = key;
    this.#enter({ name: 'running', joiner });
  }

  /** @param hasFailed - false if the join has succeeded, or its caller has aborted it */
  joinEnded(joiner: Joiner, hasFailed: boolean): void {
    if (this.#join.name !== 'running' || this.#join.joiner !== joiner) return;
    this.#latest = { at: this.#context.ports.clock.now() };
    if (hasFailed) this.#enter({ name: 'unanswered' });
    else this.settleJoin();
  }

  /** Ends the retries of a failed join. A join that is still running will start none. */
  settleJoin(): void {
    this.#tries = 0;
    this.#enter({ name: 'settled' });
  }

  /** Starts the retries anew if a seed without a member has closed ports. They may hide members that a rollout will stop. */
  doubtClosedPorts(): void {
    const { seeds, table } = this.#context;
    if (withoutMembers(table, seeds.closedSeeds()).length > 0)
      this.#restartBackoff({ name: 'unanswered' });
  }

  /** Sets the timer for the next round. Call it when a wait for the seeds has begun, or its end has come closer. */
  reschedule(): void {
    this.#timer?.cancel();
    if (!this.#isRunning) return;
    const { clock } = this.#context.ports;
    const at = Math.min(this.#searchAt, this.#extraSearchAt, this.#retryAt(this.#urgency()));
    if (at < Infinity)
      this.#timer = clock.schedule(Math.max(0, at - clock.now()), () => this.#wake(at));
  }

  #restartBackoff(join: JoinState): void {
    this.#tries = 0;
    this.#latest = { at: this.#context.ports.clock.now() };
    this.#enter(join);
  }

  #enter(join: JoinState): void {
    this.#join = join;
    for (const [round, reason] of this.#retries)
      if (reason !== 'waiting' && this.#retries.delete(round)) round.abandon();
    this.reschedule();
  }

  #urgency(): Urgency | null {
    const { config, delegates, seeds, table } = this.#context;
    const wait = delegates.readiness?.seedWait() ?? null;
    if (wait !== null) return { reason: 'waiting', ...wait };
    if (this.#join.name === 'running' || seeds.targets.length === 0) return null;
    if (this.#followsSource && table.memberCount() <= 1)
      return { reason: 'alone', tries: this.#tries };
    if (this.#join.name === 'settled') return null;
    const urgency = { reason: 'unanswered', tries: this.#tries } as const;
    return seedPauseMs(urgency, 0) < (config.rejoin.bootstrapIntervalMs || 0) ? urgency : null;
  }

  #retryAt(urgency: Urgency | null): number {
    if (urgency === null) return Infinity;
    this.#latest.lot ??= randomFraction(this.#context.ports.random);
    return this.#latest.at + seedPauseMs(urgency, this.#latest.lot);
  }

  /** @param dueAt - the time for which the timer was set. A real one may fire a moment early */
  #wake(dueAt: number): void {
    const { config, ports } = this.#context;
    const now = Math.max(dueAt, ports.clock.now());
    const isSearchDue = Math.min(this.#searchAt, this.#extraSearchAt) <= now;
    const urgency = this.#urgency();
    const isRetryDue = urgency !== null && this.#retryAt(urgency) <= now;
    const intervalMs = config.rejoin.bootstrapIntervalMs || Infinity;
    if (this.#searchAt <= now) this.#searchAt += intervalMs;
    // The searches that a stall has missed collapse into one.
    if (this.#searchAt <= now) this.#searchAt = now + intervalMs;
    this.#extraSearchAt = Infinity;
    if (isRetryDue) this.#countRetry(urgency.reason, now);
    this.reschedule();
    if (isSearchDue) this.#runSearch();
    if (isRetryDue) this.#runRetry(urgency.reason);
  }

  #countRetry(reason: Urgency['reason'], at: number): void {
    this.#latest = { at };
    if (reason === 'waiting') return;
    this.#tries += 1;
    if (this.#urgency() !== null) return;
    // The periodic search takes over, and the next failed join begins a backoff of its own.
    this.#join = { name: 'settled' };
    this.#tries = 0;
  }

  #runSearch(): void {
    const { rejoin, seeds } = this.#context;
    const saved = rejoin.savedPeers();
    this.#search?.abandon();
    this.#search = this.#round([...saved, ...seeds.targets, ...localPortsToDial(this.#context)], {
      ...this.unlisted.forSearch(),
      done: () => {
        if (saved.length > 0) rejoin.endFirstSearch();
      },
    });
    this.#search.run();
  }

  #runRetry(reason: Urgency['reason']): void {
    const { targets, ...rule } = reason === 'waiting' ? this.#awaited() : this.#unmet(reason);
    if (this.#retries.size >= MAX_RETRIES_AT_ONCE) return;
    const round: Joiner = this.#round(targets, {
      ...rule,
      done: (contacted) => {
        this.#retries.delete(round);
        if (reason !== 'waiting' && contacted > 0) this.settleJoin();
      },
    });
    this.#retries.set(round, reason);
    round.run();
  }

  /** All from which a wait needs an answer. */
  #awaited(): Round {
    const { localProcesses, rejoin, seeds } = this.#context;
    seeds.useSpareTargets();
    seeds.pingClosedPorts();
    const local = [...emptyLocalPorts(this.#context), ...localProcesses.awaited];
    const targets = [...rejoin.savedPeers(), ...seeds.targets, ...local];
    return { targets, isWanted: (to) => seeds.isWorthAsking(to) };
  }

  /** The seeds at which no member is listed. After a failed join, those that have turned this node away were not late. */
  #unmet(reason: Urgency['reason']): Round {
    const { seeds, table } = this.#context;
    const targets = seeds.targets.filter((it) => reason === 'alone' || !seeds.hasTurnedUsAway(it));
    return {
      targets,
      isPartial: targets.length < seeds.targets.length,
      choose: (endpoints) => withoutMembers(table, endpoints),
      isWanted: (to) => !seeds.isContacting(to) && !isOwnAddress(this.#context, to),
    };
  }

  #round(targets: readonly JoinTarget[], hooks: Omit<JoinerHooks, 'exchange'>): Joiner {
    const { rejoin } = this.#context;
    return new Joiner(this.#context, targets, {
      ...hooks,
      exchange: (to, done) => rejoin.attempt(to, done),
    });
  }
}

/** Whom a retry contacts. */
interface Round extends Pick<JoinerHooks, 'choose' | 'isPartial' | 'isWanted'> {
  readonly targets: readonly JoinTarget[];
}

/** A text that is equal for two lists of the same valid seeds. */
export function seedsKey(targets: readonly JoinTarget[], defaultPort: number): string {
  const addresses = targets.map((target) => formatAddress(parseJoinTarget(target, defaultPort)));
  return addresses.sort().join();
}

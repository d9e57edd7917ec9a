import type { Timer } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { probeIntervalMs, suspicionMinMs } from '../members/formulas.ts';
import type { MemberRecord } from '../members/member.ts';
import { isLivePeer, isMember } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/*
 * Finds out quickly how many members this node can reach. Ordinary probes are too slow for that: a node that is cut off
 * declares the others failed one by one, ever more slowly.
 *
 * When a probe is overdue, the node pings all members for one and a half probe intervals. That is a roll call.
 * A member that answers none of the pings, and sends nothing on an open stream, is
 * called silent until it answers or is declared failed. A healthy cluster sends nothing for this.
 *
 * While some member answers, the silence of the others is not this node's fault. The silent members then do not count
 * against this node's health. Those that stay silent for the shortest suspicion timeout are called missing: each is
 * probed out of turn, and no suspicion waits for their confirmations. A node that hears nobody is probably cut off, and
 * concludes none of this.
 */

type Context = Uses<'config' | 'counters' | 'delegates' | 'listening' | 'ports' | 'table'> &
  PingContext & {
    readonly claims: { reviewSuspicions(): void };
    readonly longLived: { heardAt(member: string): number };
    readonly prober: { excuseHelpers(): void; probeNow(name: string): boolean };
  };

/** Pings per member in one roll call. At 10 % packet loss, one member in 20,000 misses them all. */
const TRIES = 6;
const TRIES_PER_INTERVAL = 4;
/** How many silent members are pinged again in each probe interval. They take turns. */
const RECHECKS = 4;
/** In a larger cluster, roll calls begin only once `silentMembers()` has been called. */
const MAX_MEMBERS_UNASKED = 200;
/** For this many probe intervals after a member answered only by stream, roll calls use streams too. */
const STREAM_INTERVALS = 600;

interface Round {
  readonly unanswered: Set<MemberRecord>;
  readonly cancels: (() => void)[];
  readonly startedAt: number;
  /** Whether another round must follow, because a member that had answered in this one may have gone silent since. */
  mustRepeat: boolean;
}

/** The roll calls of one node. */
export class RollCall {
  /** The members that have stayed silent for the shortest suspicion timeout, and have been probed out of turn. */
  readonly missing: Set<string> = new Set();
  readonly #context: Context;
  readonly #silent = new Set<string>();
  /** For the silent members that are not missing yet, the time on the `ListeningClock` at which they became silent. */
  readonly #silentSince = new Map<string, number>();
  #round: Round | null = null;
  #timer: Timer | null = null;
  #isAskedFor = false;
  #usesStreamsUntil = -Infinity;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Returns the names of the silent members. From the first call on, every suspicion starts a roll call. */
  silentMembers(): ReadonlySet<string> {
    if (this.#isAskedFor) return this.#silent;
    this.#isAskedFor = true;
    for (const record of this.#context.table.all()) {
      if (record.state === 'suspect') this.suspected(record);
    }
    return this.#silent;
  }

  /** Whether a member is silent while another one answers. */
  isUnreachable({ name }: MemberRecord): boolean {
    return this.#silent.has(name) && this.#hearsSomebody();
  }

  /**
   * Called when one of this node's probes has had no answer, by packet or stream, for most of an interval. It is called
   * again in each interval that the probe lasts.
   */
  overdue(record: MemberRecord): void {
    const { config, delegates, pinger, table } = this.#context;
    const isWanted = this.#isAskedFor || table.memberCount() <= MAX_MEMBERS_UNASKED;
    if (delegates.readiness === undefined || !isWanted) return;
    if (isMember(record) && !this.#silent.has(record.name)) return this.#recountFor(record);
    // The target is already known to be silent, and its probe may last for seconds. Ping another member meanwhile.
    const [other] = table.pick(1, (each) => isLivePeer(each) && !this.#silent.has(each.name));
    if (other === undefined) return;
    pinger.check(other, { timeoutMs: config.probe.timeoutMs }, (hasAnswered) => {
      if (!hasAnswered) this.#recountFor(other);
    });
  }

  /**
   * Called when any member suspects another. That starts a roll call too, because our own probes may take long to
   * reach the other side of a partition.
   */
  suspected(record: MemberRecord): void {
    if (this.#isAskedFor) this.#recountFor(record);
  }

  answeredByStream(): void {
    const { config, ports } = this.#context;
    this.#usesStreamsUntil = ports.clock.now() + STREAM_INTERVALS * probeIntervalMs(config);
  }

  /**
   * Forgets a member that has failed or left. It is no longer silent or missing, and a running round stops waiting for
   * it.
   */
  gone(record: MemberRecord): void {
    this.#endSilence(record.name);
    this.#round?.unanswered.delete(record);
  }

  stop(): void {
    this.#timer?.cancel();
    for (const cancel of this.#round?.cancels ?? []) cancel();
    this.#round = null;
  }

  #hearsSomebody(): boolean {
    return this.#silent.size < this.#context.table.memberCount() - 1;
  }

  /** @returns whether the member was silent */
  #endSilence(name: string): boolean {
    this.missing.delete(name);
    this.#silentSince.delete(name);
    return this.#silent.delete(name);
  }

  #recountFor(record: MemberRecord): void {
    if (!isMember(record) || this.#silent.has(record.name)) return;
    if (this.#round === null) this.#begin();
    else this.#round.mustRepeat ||= !this.#round.unanswered.has(record);
  }

  #begin(): void {
    const { counters, ports, table } = this.#context;
    this.stop();
    counters.add('rollCalls');
    const unanswered = new Set(table.all().filter((each) => isMember(each) && !each.isLocal));
    this.#round = {
      unanswered,
      cancels: [],
      startedAt: ports.clock.now(),
      mustRepeat: false,
    };
    this.#try(this.#round, TRIES);
  }

  #try(round: Round, triesLeft: number): void {
    const { config, listening } = this.#context;
    if (triesLeft === 0 || round.unanswered.size === 0) return this.#end(round);
    const stepMs = probeIntervalMs(config) / TRIES_PER_INTERVAL;
    for (const record of round.unanswered) {
      const answered = (): void => {
        round.unanswered.delete(record);
        if (this.#endSilence(record.name))
          this.#context.delegates.readiness?.onSilence(record.name);
      };
      round.cancels.push(...this.#ping(record, triesLeft * stepMs, triesLeft === TRIES, answered));
    }
    this.#timer = listening.schedule(stepMs, () => this.#try(round, triesLeft - 1));
  }

  #end(round: Round): void {
    const { delegates, listening, longLived, prober } = this.#context;
    this.stop();
    const { size } = this.#silent;
    for (const { name } of round.unanswered) {
      if (this.#silent.has(name) || longLived.heardAt(name) > round.startedAt) continue;
      this.#silent.add(name);
      this.#silentSince.set(name, listening.now());
    }
    if (this.#silent.size > size) delegates.readiness?.onSilence();
    prober.excuseHelpers();
    this.#findMissing();
    if (round.mustRepeat) this.#begin();
    else this.#recheck();
  }

  #findMissing(): void {
    const { claims, config, listening, prober, table } = this.#context;
    if (!this.#hearsSomebody()) return;
    const limitMs = suspicionMinMs({
      mult: config.suspicion.mult,
      memberCount: table.memberCount(),
      probeIntervalMs: probeIntervalMs(config),
    });
    for (const [name, since] of this.#silentSince) {
      if (Math.ceil(listening.now() - since) < limitMs || !prober.probeNow(name)) break;
      this.#silentSince.delete(name);
      this.missing.add(name);
    }
    claims.reviewSuspicions();
  }

  /**
   * Pings a few silent members again. An answer may mean that a partition has healed, so it starts a new roll call.
   */
  #recheck(): void {
    const { config, delegates, ports, table } = this.#context;
    if (this.#silent.size === 0) return;
    const intervalMs = probeIntervalMs(config);
    for (const name of [...this.#silent].slice(0, RECHECKS)) {
      const record = table.get(name);
      this.#silent.delete(name);
      if (record === undefined) continue;
      this.#silent.add(name);
      this.#ping(record, intervalMs, true, () => {
        if (!this.#endSilence(name)) return;
        delegates.readiness?.onSilence(name);
        if (this.#silent.size > 0 && this.#round === null) this.#begin();
      });
    }
    this.#timer = ports.clock.schedule(intervalMs, () => {
      this.#findMissing();
      this.#recheck();
    });
  }

  /** @returns the functions that cancel the pings */
  #ping(
    to: MemberRecord,
    timeoutMs: number,
    mayDial: boolean,
    answered: () => void,
  ): (() => void)[] {
    const { pinger, ports } = this.#context;
    const byPacket = pinger.check(to, { timeoutMs }, (hasAnswered) => {
      if (hasAnswered) answered();
    });
    if (!mayDial || ports.clock.now() >= this.#usesStreamsUntil) return [byPacket];
    const byStream = pinger.streamPing(to, timeoutMs, (outcome) => {
      if (outcome === 'answered') answered();
    });
    return [byPacket, byStream];
  }
}

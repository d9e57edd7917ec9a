import type { Timer } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { probeIntervalMs } from '../members/formulas.ts';
import type { MemberRecord } from '../members/member.ts';
import { isLivePeer, isMember } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/*
 * Finds out quickly how many members this node can reach. Probes cannot: a node that is cut off declares the others
 * failed one by one, ever more slowly.
 *
 * At the first sign of trouble, the node pings all members for one and a half probe intervals. Those that never
 * answer, and send nothing on an open stream, are silent until they answer or are declared failed.
 * That has no effect on membership, and without
 * trouble nothing is sent.
 */

type Context = Uses<'config' | 'counters' | 'delegates' | 'loopHealth' | 'ports' | 'table'> &
  PingContext & { readonly longLived: { heardAt(member: string): number } };

/** At 10 % packet loss, one member in 20,000 misses them all. */
const TRIES = 6;
const TRIES_PER_INTERVAL = 4;
/** Silent members that are pinged again in each probe interval, in turn. */
const RECHECKS = 4;
/** In a larger cluster, roll calls begin only once somebody has asked for their result. */
const MAX_MEMBERS_UNASKED = 200;
/** For this many probe intervals after a member answered only by stream, roll calls use streams too. */
const STREAM_INTERVALS = 600;

interface Call {
  readonly unanswered: Set<MemberRecord>;
  readonly cancels: (() => void)[];
  readonly startedAt: number;
  readonly lostAtStart: number;
  /** Whether there is doubt about a member that has answered already. */
  mustRepeat: boolean;
}

/** The roll calls of one node. */
export class RollCall {
  readonly #context: Context;
  readonly #silent = new Set<string>();
  #call: Call | null = null;
  #timer: Timer | null = null;
  #isAskedFor = false;
  #usesStreamsUntil = -Infinity;

  constructor(context: Context) {
    this.#context = context;
  }

  /** See `Bearings.silentMembers`. */
  silentMembers(): ReadonlySet<string> {
    if (this.#isAskedFor) return this.#silent;
    this.#isAskedFor = true;
    for (const record of this.#context.table.all()) {
      if (record.state === 'suspect') this.suspected(record);
    }
    return this.#silent;
  }

  /** A probe of this node has had no answer, by any way, for most of an interval. Repeated while it lasts. */
  overdue(record: MemberRecord): void {
    const { config, delegates, pinger, table } = this.#context;
    const isWanted = this.#isAskedFor || table.memberCount() <= MAX_MEMBERS_UNASKED;
    if (delegates.bearings === undefined || !isWanted) return;
    if (isMember(record) && !this.#silent.has(record.name)) return this.#doubt(record);
    // The probe shows nothing new, and may last for seconds. Another member is asked in its place.
    const [other] = table.pick(1, (each) => isLivePeer(each) && !this.#silent.has(each.name));
    if (other === undefined) return;
    pinger.ping(other, config.probe.timeoutMs, (roundTripMs) => {
      if (roundTripMs === null) this.#doubt(other);
    });
  }

  /** Any member suspects another. Our own probes may take long to reach the other side of a partition. */
  suspected(record: MemberRecord): void {
    if (this.#isAskedFor) this.#doubt(record);
  }

  answeredByStream(): void {
    const { config, ports } = this.#context;
    this.#usesStreamsUntil = ports.clock.now() + STREAM_INTERVALS * probeIntervalMs(config);
  }

  /** A member has failed or left, so it no longer counts in any way. */
  gone(record: MemberRecord): void {
    this.#silent.delete(record.name);
    this.#call?.unanswered.delete(record);
  }

  stop(): void {
    this.#timer?.cancel();
    for (const cancel of this.#call?.cancels ?? []) cancel();
    this.#call = null;
  }

  #doubt(record: MemberRecord): void {
    if (!isMember(record) || this.#silent.has(record.name)) return;
    if (this.#call === null) this.#begin();
    else this.#call.mustRepeat ||= !this.#call.unanswered.has(record);
  }

  #begin(): void {
    const { counters, loopHealth, ports, table } = this.#context;
    this.stop();
    counters.add('rollCalls');
    const unanswered = new Set(table.all().filter((each) => isMember(each) && !each.isLocal));
    this.#call = {
      unanswered,
      cancels: [],
      startedAt: ports.clock.now(),
      lostAtStart: loopHealth.lostMs,
      mustRepeat: false,
    };
    this.#try(this.#call, TRIES);
  }

  #try(call: Call, triesLeft: number): void {
    const { config, ports } = this.#context;
    if (triesLeft === 0 || call.unanswered.size === 0) return this.#end(call);
    const stepMs = probeIntervalMs(config) / TRIES_PER_INTERVAL;
    for (const record of call.unanswered) {
      const answered = (): void => {
        call.unanswered.delete(record);
        if (this.#silent.delete(record.name)) this.#context.delegates.bearings?.onSilence();
      };
      call.cancels.push(...this.#ping(record, triesLeft * stepMs, triesLeft === TRIES, answered));
    }
    this.#timer = ports.clock.schedule(stepMs, () => this.#try(call, triesLeft - 1));
  }

  #end(call: Call): void {
    const { config, delegates, longLived, loopHealth } = this.#context;
    this.stop();
    // While the event loop stalled, the answers may have waited unread.
    const isVoid = loopHealth.lostMs - call.lostAtStart > probeIntervalMs(config);
    const { size } = this.#silent;
    for (const { name } of isVoid ? [] : call.unanswered) {
      if (longLived.heardAt(name) <= call.startedAt) this.#silent.add(name);
    }
    if (this.#silent.size > size) delegates.bearings?.onSilence();
    if (isVoid || call.mustRepeat) this.#begin();
    else this.#recheck();
  }

  /** One answer may mean that a partition has healed, so all are called again. */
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
        if (!this.#silent.delete(name)) return;
        delegates.bearings?.onSilence();
        if (this.#silent.size > 0 && this.#call === null) this.#begin();
      });
    }
    this.#timer = ports.clock.schedule(intervalMs, () => this.#recheck());
  }

  /** @returns the functions that cancel the pings */
  #ping(
    to: MemberRecord,
    timeoutMs: number,
    mayDial: boolean,
    answered: () => void,
  ): (() => void)[] {
    const { pinger, ports } = this.#context;
    const byPacket = pinger.ping(to, timeoutMs, (roundTripMs) => {
      if (roundTripMs !== null) answered();
    });
    if (!mayDial || ports.clock.now() >= this.#usesStreamsUntil) return [byPacket];
    const byStream = pinger.streamPing(to, timeoutMs, (outcome) => {
      if (outcome === 'answered') answered();
    });
    return [byPacket, byStream];
  }
}

import { equalBytes } from '../../codec/index.ts';
import type { Timer } from '../../runtime/index.ts';
import { sameAddress, Ticker } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { callHook } from '../member-context.ts';
import { isMember, isLivePeer, suspectClaim, toMember } from '../members/member.ts';
import type { MemberFacts, MemberRecord } from '../members/member.ts';
import type { ClaimHandler } from '../claims/claims.ts';
import type { StreamGossip } from '../push-pull/stream-gossip.ts';
import type { OwnAddress } from '../own-address.ts';
import { SAFE_PACKET_BYTES } from '../packets/packet-sender.ts';
import type { PathSize } from './path-size.ts';
import type { PingContext, StreamOutcome } from '../packets/pinger.ts';
import { STREAM_PING_SHARE } from '../packets/pinger.ts';
import type { RollCall } from './roll-call.ts';
import { checkUdpBlocked } from './udp-blocked.ts';
import { sendsNacks } from '../older/index.ts';

type Context = Uses<
  | 'awareness'
  | 'config'
  | 'counters'
  | 'delegates'
  | 'local'
  | 'loopHealth'
  | 'ports'
  | 'table'
  | 'throttle'
  | 'warn'
> &
  PingContext & {
    readonly claims: ClaimHandler;
    readonly longLived: { heardAt(member: string): number };
    readonly ownAddress: OwnAddress;
    readonly pathSize: PathSize;
    readonly rollCall: RollCall;
    readonly streamGossip: StreamGossip;
  };

/** A probe in progress. */
interface Probe {
  readonly record: MemberRecord;
  /** The target's incarnation at the start, used in the accusation if the probe fails. */
  readonly incarnation: number;
  /** The probe is void if the start id or the address among these changes. */
  readonly facts: MemberFacts;
  readonly seq: number;
  readonly startedAt: number;
  readonly endsAt: number;
  /** Total stall time at the start. The probe is void if the total grows. */
  readonly lostAtStart: number;
  /** The change to the health score on success. */
  successDelta: number;
  expectedNacks: number;
  nacks: number;
  stream: 'untried' | 'unwanted' | 'pending' | StreamOutcome;
  sentBytes: number;
  hasExpired: boolean;
  isIndirect: boolean;
}

/**
 * Detects failures by probing one member per interval.
 *
 * ```
 *   us          X        helpers
 *   ping ──────▶│                       at 0
 *      ◀── ack ─┤                       done
 *   stream ────▶│                       at a quarter of timeoutMs: a ping over a stream
 *   ping-req ───┼──────────▶│           at timeoutMs, to a few; at once if the stream is refused
 *      ◀── ack ─┼─ or nack ─┤
 *   suspect X                           at the end of the stretched interval
 * ```
 *
 * A host refuses connections to a dead process's port, but not to a slow, paused or unreachable member.
 * A helper that is also refused accuses X at once, and two such accusers leave X little time to refute
 * (`suspicion.ts`).
 *
 * @remarks SWIM section 4.1 and 4.3; Lifeguard section IV-A: the interval is stretched by local health,
 * and missing nacks count against this node. A ping to a suspect includes the suspicion, so that it
 * refutes at once (the Buddy System, Lifeguard section IV-C). Each of these can be turned off:
 * `awareness.maxMult`, `probe.nacks`, `suspicion.buddySystem`. A probe is void if our event loop
 * stalled during it, or if another process took over the name. It accuses nobody whose records have
 * arrived on an open stream meanwhile.
 */
export class Prober {
  /** A moving average of the direct answers' round trips, in which the latest one counts half. */
  roundTripMs = 0;
  readonly #context: Context;
  readonly #ticker: Ticker;
  #current: Probe | null = null;
  #hasMissedTick = false;
  /** The member to probe next, out of turn. */
  #next: MemberRecord | undefined;
  #reaping: Timer | null = null;
  #isCheckingUdp = false;

  constructor(context: Context) {
    this.#context = context;
    const { intervalMs } = context.config.probe;
    this.#ticker = new Ticker(context.ports, {
      intervalMs: () => (intervalMs === false ? context.config.gossip.toTheDeadMs : intervalMs),
      onTick: () => (intervalMs === false ? this.#reap() : this.#tick()),
    });
  }

  start(): void {
    this.#ticker.start();
  }

  stop(): void {
    this.#ticker.stop();
    this.#reaping?.cancel();
    this.#current = null;
  }

  /** Whether the member refused our connection during the current probe. */
  isRefusing(record: MemberRecord): boolean {
    return this.#current?.record === record && this.#current.stream === 'refused';
  }

  /** Probes a member out of turn, on a hint that it is gone. While a probe is running, the last call wins. */
  probeSoon(name: string): void {
    this.#next = this.#context.table.get(name);
    if (this.#next !== undefined) this.#tick();
  }

  #tick(): void {
    const { awareness, config, table } = this.#context;
    this.#hasMissedTick = this.#current !== null;
    if (this.#hasMissedTick || config.probe.intervalMs === false) return;
    const next = this.#next;
    this.#next = undefined;
    const isInTurn = next === undefined || !isMember(next);
    const record = isInTurn ? table.nextProbeTarget(() => this.#reap()) : next;
    if (record !== null) this.#begin(record, config.probe.intervalMs);
    // Only answers lower the score, so a node that is alone would keep it for ever.
    else awareness.apply(-1);
  }

  /** Removes expired records, one batch per turn of the event loop. */
  #reap(): void {
    const { config, ports, table } = this.#context;
    this.#reaping?.cancel();
    const reaped = table.reap(ports.clock.now() - config.gossip.toTheDeadMs);
    for (const node of reaped) ports.logger.debug({ node }, 'removed an expired member record');
    this.#reaping = reaped.length > 0 ? ports.clock.afterPendingInput(() => this.#reap()) : null;
  }

  #begin(record: MemberRecord, intervalMs: number): void {
    const { awareness, config, counters, local, loopHealth, pinger, ports, sender } = this.#context;
    const startedAt = ports.clock.now();
    const lengthMs = awareness.scale(intervalMs);
    if (lengthMs > intervalMs) counters.add('probes.stretched');
    counters.add('probes.started');
    const seq = pinger.acks.register(lengthMs, {
      onAck: (payload) => this.#succeed(probe, ports.clock.now() - startedAt, payload),
      onNack: () => {
        probe.nacks += 1;
      },
      onExpire: () => {
        probe.hasExpired = true;
        // A pending stream ping concludes the probe when it ends.
        if (probe.stream !== 'pending') this.#conclude(probe);
      },
      late: [
        { afterMs: STREAM_PING_SHARE * config.probe.timeoutMs, run: () => this.#tryStream(probe) },
        { afterMs: config.probe.timeoutMs, run: () => this.#askHelpers(probe) },
        ...Array.from({ length: Math.round(lengthMs / intervalMs) }, (_, at) => ({
          afterMs: at * intervalMs + (config.probe.timeoutMs + intervalMs) / 2,
          run: () => this.#overdue(probe),
        })),
      ],
    });
    const probe: Probe = {
      record,
      incarnation: record.incarnation,
      facts: record.facts,
      seq,
      startedAt,
      endsAt: startedAt + lengthMs,
      lostAtStart: loopHealth.lostMs,
      successDelta: -1,
      expectedNacks: 0,
      nacks: 0,
      stream: 'untried',
      sentBytes: 0,
      hasExpired: false,
      isIndirect: false,
    };
    this.#current = probe;
    const ping = pinger.message(seq, record.name);
    const onSent = (error: unknown): void => {
      if (error === null) return;
      probe.successDelta = 0;
      this.#askHelpers(probe);
    };
    if (record.state === 'suspect' && config.suspicion.buddySystem) {
      sender.sendTogether(record.address, [ping, suspectClaim(record, local)], onSent);
    } else {
      probe.sentBytes = sender.sendWithGossip(record.address, ping, onSent);
    }
  }

  #askHelpers(probe: Probe): void {
    if (this.#current !== probe || probe.isIndirect) return;
    probe.isIndirect = true;
    const { config, counters, ownAddress, pinger, ports, sender, table } = this.#context;
    const { record } = probe;
    counters.add('probes.indirect');
    if (probe.sentBytes > SAFE_PACKET_BYTES) sender.doubtfulPaths.add(record.address);
    ownAddress.review();
    ports.logger.debug({ node: record.name }, 'no direct answer to a probe');
    const isHelper = (each: MemberRecord): boolean => isLivePeer(each) && each !== record;
    const helpers = table.pick(config.probe.indirectChecks, isHelper);
    for (const helper of helpers) {
      const wantsNack = config.probe.nacks && sendsNacks(helper);
      if (wantsNack) probe.expectedNacks += 1;
      sender.sendWithGossip(helper.address, {
        ...pinger.message(probe.seq, record.name),
        type: 'indirectPing',
        target: record.addressBytes,
        port: record.address.port,
        wantsNack,
      });
    }
    this.#tryStream(probe);
    if (probe.stream === 'refused' && helpers.length === 0) this.#accuse(probe);
  }

  #isHeard({ record, startedAt }: Probe): boolean {
    return this.#context.longLived.heardAt(record.name) > startedAt;
  }

  #overdue(probe: Probe): void {
    const { record, stream, lostAtStart } = probe;
    const { loopHealth, rollCall } = this.#context;
    if (stream === 'answered' || this.#isHeard(probe)) return;
    if (loopHealth.lostMs - lostAtStart < this.#context.config.probe.timeoutMs)
      rollCall.overdue(record);
  }

  #accuse({ record, incarnation }: Probe): void {
    const { claims, local } = this.#context;
    if (isMember(record)) claims.suspect(suspectClaim({ name: record.name, incarnation }, local));
  }

  #tryStream(probe: Probe): void {
    if (probe.stream !== 'untried') return;
    const { config, counters, pinger, ports } = this.#context;
    probe.stream = pinger.wantsStreamPing(probe.record) ? 'pending' : 'unwanted';
    if (probe.stream === 'unwanted') return;
    const { intervalMs, timeoutMs: directMs } = config.probe;
    const leftMs = Math.max(1, probe.endsAt - ports.clock.now());
    const isShort = intervalMs !== false && directMs > MAX_TIMEOUT_SHARE * intervalMs;
    pinger.streamPing(probe.record, isShort ? Math.max(leftMs, directMs) : leftMs, (outcome) => {
      probe.stream = outcome;
      if (outcome === 'refused') counters.add('probes.refused');
      if (probe.hasExpired) this.#conclude(probe);
      else if (outcome === 'refused') this.#askHelpers(probe);
    });
  }

  #succeed(probe: Probe, roundTripMs: number, payload: Uint8Array): void {
    if (this.#current !== probe) return;
    const { awareness, claims, delegates, pathSize } = this.#context;
    const { record, isIndirect } = probe;
    const { ping } = delegates;
    if (!isIndirect && ping?.onPingComplete !== undefined) {
      const report = (): void => ping.onPingComplete?.(toMember(record), roundTripMs, payload);
      callHook(this.#context, 'onPingComplete', report, undefined);
    }
    awareness.apply(probe.successDelta);
    claims.answered(record);
    if (!isIndirect) {
      this.roundTripMs = (this.roundTripMs + roundTripMs) / 2;
      pathSize.answered(record);
    }
    this.#end();
  }

  #conclude(probe: Probe): void {
    if (this.#current !== probe) return;
    const { awareness, counters, loopHealth } = this.#context;
    const { record, facts } = probe;
    const isSameProcess =
      equalBytes(record.startId, facts.startId) && sameAddress(record.address, facts.address);
    if (loopHealth.lostMs > probe.lostAtStart || !isSameProcess) {
      counters.add('probes.void');
    } else if (probe.stream === 'answered') {
      awareness.apply(probe.successDelta);
      counters.add('probes.answeredByStream');
      this.#context.rollCall.answeredByStream();
      this.#context.streamGossip.answeredByStream(record);
      this.#checkUdp(record);
    } else if (this.#isHeard(probe)) {
      counters.add('probes.answeredByLink');
    } else {
      const missingNacks = Math.max(0, probe.expectedNacks - probe.nacks);
      awareness.apply(probe.expectedNacks > 0 ? missingNacks : 1);
      counters.add('probes.failed');
      this.#accuse(probe);
    }
    this.#end();
  }

  #checkUdp(record: MemberRecord): void {
    if (this.#isCheckingUdp || !this.#context.throttle.isDue('blocked', record.name)) return;
    this.#isCheckingUdp = true;
    checkUdpBlocked(this.#context, record, () => (this.#isCheckingUdp = false));
  }

  #end(): void {
    this.#current = null;
    if (this.#hasMissedTick) this.#tick();
  }
}

/** Direct timeouts above this share of the interval leave a stream too little time, so it gets more. */
const MAX_TIMEOUT_SHARE = 0.8;

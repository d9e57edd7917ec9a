import { equalBytes } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import { sameAddress, Ticker } from '../../runtime/index.ts';
import { callHook } from '../member-context.ts';
import { isGone, suspectClaim, toMember } from '../members/member.ts';
import type { MemberRecord } from '../members/member.ts';
import type { ClaimHandler } from '../claims/claims.ts';
import type { OwnAddress } from '../config/own-address.ts';
import { SAFE_PACKET_BYTES } from '../gossip/packet-sender.ts';
import type { PathSize } from './path-size.ts';
import { scheduleDeadline } from './acks.ts';
import type { PingContext, StreamOutcome } from './pinger.ts';
import { STREAM_PING_SHARE } from './pinger.ts';
import { UdpBlocked } from './udp-blocked.ts';

type Context = PingContext & {
  readonly claims: ClaimHandler;
  readonly ownAddress: OwnAddress;
  readonly pathSize: PathSize;
};

/** A probe in progress. */
interface Probe {
  readonly record: MemberRecord;
  /** The target's incarnation at the start, used in the accusation if the probe fails. */
  readonly incarnation: number;
  /** The process and address being probed. The probe is void if either changes. */
  readonly startId: Uint8Array;
  readonly address: Address;
  readonly seq: number;
  readonly startedAt: number;
  readonly endsAt: number;
  /** Total stall time at the start. The probe is void if the total grows. */
  readonly lostAtStart: number;
  /** The change to the health score on success. */
  successDelta: number;
  expectedNacks: number;
  nacks: number;
  /** The state of the stream ping. */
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
 * stalled during it, or if another process took over the name.
 */
export class Prober {
  readonly #context: Context;
  readonly #udpBlocked: UdpBlocked;
  readonly #ticker: Ticker;
  #current: Probe | null = null;
  #hasMissedTick = false;
  /** The member to probe next, out of turn. */
  #next: MemberRecord | undefined;
  #reaping: Timer | null = null;
  /** Fires when it is time for indirect probes. */
  #indirectTimer: Timer | null = null;

  constructor(context: Context) {
    this.#context = context;
    this.#udpBlocked = new UdpBlocked(context);
    const { intervalMs } = context.config.probe;
    this.#ticker = new Ticker(context.ports, {
      intervalMs: () => (intervalMs === false ? context.config.gossip.toTheDeadMs : intervalMs),
      onTick: () => {
        if (intervalMs === false) this.#reap();
        else this.#tick();
      },
    });
  }

  start(): void {
    this.#ticker.start();
  }

  stop(): void {
    this.#ticker.stop();
    this.#reaping?.cancel();
    this.#indirectTimer?.cancel();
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
    const { config, table } = this.#context;
    this.#hasMissedTick = this.#current !== null;
    if (this.#hasMissedTick || config.probe.intervalMs === false) return;
    const next = this.#next;
    this.#next = undefined;
    const isInTurn = next === undefined || isGone(next);
    const record = isInTurn ? table.nextProbeTarget(() => this.#reap()) : next;
    if (record !== null) this.#begin(record, config.probe.intervalMs);
  }

  /** Removes expired records, one batch per turn of the event loop. */
  #reap(): void {
    const { config, ports, table } = this.#context;
    this.#reaping?.cancel();
    const hasMore = table.reap(ports.clock.now() - config.gossip.toTheDeadMs, ({ name }) => {
      ports.logger.debug({ node: name }, 'removed an expired member record');
    });
    this.#reaping = hasMore ? ports.clock.afterPendingInput(() => this.#reap()) : null;
  }

  #begin(record: MemberRecord, intervalMs: number): void {
    const { awareness, config, counters, loopHealth, pinger, ports } = this.#context;
    const lengthMs = awareness.scale(intervalMs);
    if (lengthMs > intervalMs) counters.add('probes.stretched');
    counters.add('probes.started');
    const seq = pinger.acks.register(lengthMs, {
      onAck: (payload) => this.#succeed(probe, payload),
      onNack: () => {
        probe.nacks += 1;
      },
      onExpire: () => {
        probe.hasExpired = true;
        // A pending stream ping concludes the probe when it ends.
        if (probe.stream !== 'pending') this.#conclude(probe);
      },
      late: {
        afterMs: STREAM_PING_SHARE * config.probe.timeoutMs,
        run: () => this.#onAckOverdue(probe),
      },
    });
    const probe: Probe = {
      record,
      incarnation: record.incarnation,
      startId: record.startId,
      address: record.address,
      seq,
      startedAt: ports.clock.now(),
      endsAt: ports.clock.now() + lengthMs,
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
    this.#sendDirect(probe);
  }

  #sendDirect(probe: Probe): void {
    const { record } = probe;
    const { config, local, pinger, sender } = this.#context;
    const ping = pinger.message(probe.seq, record.name);
    const onSent = (error: unknown): void => {
      if (error === null || this.#current !== probe) return;
      probe.successDelta = 0;
      this.#askHelpers(probe);
    };
    if (record.state === 'suspect' && config.suspicion.buddySystem) {
      sender.sendTogether(record.address, [ping, suspectClaim(record, local)], onSent);
    } else {
      probe.sentBytes = sender.sendWithGossip(record.address, ping, onSent);
    }
  }

  /** Handles a late ack: tries a stream ping now and schedules the indirect probes. */
  #onAckOverdue(probe: Probe): void {
    if (this.#current !== probe || probe.isIndirect) return;
    const { config, ports } = this.#context;
    const leftMs = (1 - STREAM_PING_SHARE) * config.probe.timeoutMs;
    this.#indirectTimer = scheduleDeadline(ports.clock, leftMs, () => this.#askHelpers(probe));
    this.#tryStream(probe);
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
    const helpers = table.pick(config.probe.indirectChecks, (candidate) => {
      return candidate.state === 'alive' && !candidate.isLocal && candidate !== record;
    });
    for (const helper of helpers) {
      const wantsNack = config.probe.nacks && (helper.versions[1] ?? 0) >= NACK_VERSION;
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

  #accuse({ record, incarnation }: Probe): void {
    const { claims, local } = this.#context;
    if (!isGone(record)) claims.suspect(suspectClaim({ name: record.name, incarnation }, local));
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

  #succeed(probe: Probe, payload: Uint8Array): void {
    if (this.#current !== probe) return;
    const { awareness, claims, delegates, pathSize, ports } = this.#context;
    const { record, isIndirect } = probe;
    const { ping } = delegates;
    if (!isIndirect && ping?.onPingComplete !== undefined) {
      const roundTripMs = ports.clock.now() - probe.startedAt;
      const report = (): void => ping.onPingComplete?.(toMember(record), roundTripMs, payload);
      callHook(this.#context, 'onPingComplete', report, undefined);
    }
    awareness.apply(probe.successDelta);
    claims.answered(record);
    if (!isIndirect) pathSize.answered(record);
    this.#end();
  }

  #conclude(probe: Probe): void {
    if (this.#current !== probe) return;
    const { awareness, counters, loopHealth } = this.#context;
    const { record } = probe;
    const isSameProcess =
      equalBytes(record.startId, probe.startId) && sameAddress(record.address, probe.address);
    if (loopHealth.lostMs > probe.lostAtStart || !isSameProcess) {
      counters.add('probes.void');
      return this.#end();
    }
    if (probe.stream === 'answered') {
      awareness.apply(probe.successDelta);
      counters.add('probes.answeredByStream');
      this.#udpBlocked.suspected(record);
      return this.#end();
    }
    const missingNacks = Math.max(0, probe.expectedNacks - probe.nacks);
    awareness.apply(probe.expectedNacks > 0 ? missingNacks : 1);
    counters.add('probes.failed');
    this.#accuse(probe);
    this.#end();
  }

  #end(): void {
    this.#current = null;
    this.#indirectTimer?.cancel();
    if (this.#hasMissedTick) this.#tick();
  }
}

/** The first protocol version that supports nacks. */
const NACK_VERSION = 4;
/** Direct timeouts above this share of the interval leave a stream too little time, so it gets more. */
const MAX_TIMEOUT_SHARE = 0.8;

import type { PingMessage, SuspectMessage } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import { sameAddress, Ticker } from '../../runtime/index.ts';
import type { AckTable } from './acks.ts';
import type { MemberContext } from '../member-context.ts';
import { callHook, pingSource } from '../member-context.ts';
import { isGone, sameBytes, toMember } from '../members/member.ts';
import type { MemberRecord } from '../members/member.ts';
import type { PacketSender } from '../gossip/packet-sender.ts';
import type { StreamOutcome, StreamPing } from './stream-ping.ts';
import { wantsStreamPing } from './stream-ping.ts';

/** Callbacks from the prober to other components. */
export interface ProberHooks {
  /** Suspects a member whose probe failed. */
  readonly suspect: (record: MemberRecord, incarnation: number) => void;
  readonly streamPing: StreamPing;
  /** A member answered a direct or indirect probe. */
  readonly answered: (record: MemberRecord, isDirect: boolean) => void;
  /** A member answered only over a stream. */
  readonly answeredByStream: (record: MemberRecord) => void;
  /** A member did not answer the direct ping in time. */
  readonly unanswered: (record: MemberRecord) => void;
  /** A dead or left node was removed from the table. */
  readonly reaped: (record: MemberRecord) => void;
}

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
  readonly #context: MemberContext;
  readonly #sender: PacketSender;
  readonly #acks: AckTable;
  readonly #hooks: ProberHooks;
  readonly #ticker: Ticker;
  #current: Probe | null = null;
  #hasMissedTick = false;
  /** The member to probe next, out of turn. */
  #next: MemberRecord | null = null;
  #reaping: Timer | null = null;
  /** Fires when it is time for indirect probes. */
  #indirectTimer: Timer | null = null;
  /** Sequence numbers of pending pings to suspects. */
  readonly #questions = new Set<number>();

  constructor(context: MemberContext, sender: PacketSender, acks: AckTable, hooks: ProberHooks) {
    this.#context = context;
    this.#sender = sender;
    this.#acks = acks;
    this.#hooks = hooks;
    const { intervalMs } = context.config.probe;
    this.#ticker = new Ticker(context.ports, {
      intervalMs: () => (intervalMs === false ? context.config.gossip.toTheDeadMs : intervalMs),
      onTick: () => {
        if (intervalMs === false) this.#reap();
        else this.#tick(intervalMs);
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
    this.#questions.clear();
  }

  /** Whether the member refused our connection during the current probe. */
  isRefusing(record: MemberRecord): boolean {
    return this.#current?.record === record && this.#current.stream === 'refused';
  }

  /** Probes a member out of turn, on a hint that it is gone. While a probe is running, the last call wins. */
  probeSoon(name: string): void {
    const { config, table } = this.#context;
    const { intervalMs } = config.probe;
    this.#next = table.get(name) ?? null;
    if (intervalMs !== false && this.#next !== null) this.#tick(intervalMs);
  }

  /** Returns the target of the probe with this sequence number. */
  targetOf(seq: number): MemberRecord | undefined {
    return this.#current?.seq === seq ? this.#current.record : undefined;
  }

  /**
   * Sends one direct ping, outside the probe order and with no effect on membership.
   *
   * @param done - called with the round-trip time in milliseconds, or null on timeout
   * @param packetBytes - pads the packet to this size; null for no padding
   * @returns a function that cancels the ping without calling `done`
   */
  ping(
    node: { readonly name: string; readonly endpoint: Address },
    timeoutMs: number,
    done: (roundTripMs: number | null) => void,
    packetBytes: number | null = null,
  ): () => void {
    const sentAt = this.#context.ports.clock.now();
    const seq = this.#acks.register(timeoutMs, {
      onAck: () => {
        done(this.#context.ports.clock.now() - sentAt);
      },
      onExpire: () => {
        done(null);
      },
    });
    const ping = this.#pingMessage(seq, node.name);
    if (packetBytes === null) this.#sender.sendTogether(node.endpoint, [ping]);
    else this.#sender.sendPadded(node.endpoint, ping, packetBytes);
    return () => {
      this.#acks.forget(seq);
    };
  }

  /**
   * Pings a suspect, and retries once after the probe timeout. The suspicion precedes the ping in the
   * packet, so that the ack carries the refutation. Does nothing if too many such pings are pending.
   *
   * @param answered - called if an answer comes within two timeouts
   * @returns a function that cancels the ping without calling `answered`
   */
  pingSuspect(record: MemberRecord, answered: () => void): () => void {
    const { config, counters } = this.#context;
    if (this.#questions.size >= MAX_FINAL_PROBES) {
      counters.add('suspicions.askLimit');
      return () => undefined;
    }
    counters.add('suspicions.asked');
    const { timeoutMs } = config.probe;
    const ask = (): void => {
      const ping = this.#pingMessage(seq, record.name);
      this.#sender.sendTogether(record.address, [this.#suspectClaim(record), ping]);
    };
    const seq = this.#acks.register(2 * timeoutMs, {
      onAck: () => {
        this.#questions.delete(seq);
        counters.add('suspicions.answered');
        answered();
      },
      onExpire: () => {
        this.#questions.delete(seq);
      },
      late: { afterMs: timeoutMs, run: ask },
    });
    this.#questions.add(seq);
    ask();
    return () => {
      if (this.#questions.delete(seq)) this.#acks.forget(seq);
    };
  }

  #tick(intervalMs: number): void {
    if (this.#current !== null) {
      this.#hasMissedTick = true;
      return;
    }
    const record =
      this.#takeNext() ??
      this.#context.table.nextProbeTarget(() => {
        this.#reap();
      });
    if (record !== null) this.#begin(record, intervalMs);
  }

  #takeNext(): MemberRecord | null {
    const record = this.#next;
    this.#next = null;
    return record === null || isGone(record) ? null : record;
  }

  /** Removes expired records, one batch per turn of the event loop. */
  #reap(): void {
    const { config, ports, table } = this.#context;
    const before = ports.clock.now() - config.gossip.toTheDeadMs;
    this.#reaping?.cancel();
    this.#reaping = !table.reap(before, this.#hooks.reaped)
      ? null
      : ports.clock.afterPendingInput(() => {
          this.#reap();
        });
  }

  #begin(record: MemberRecord, intervalMs: number): void {
    const { awareness, config, counters, loopHealth, ports } = this.#context;
    const lengthMs = awareness.scale(intervalMs);
    if (lengthMs > intervalMs) counters.add('probes.stretched');
    counters.add('probes.started');
    const seq = this.#acks.register(lengthMs, {
      onAck: (payload) => {
        if (!probe.isIndirect) this.#reportRoundTrip(probe, payload);
        this.#succeed(probe);
      },
      onNack: () => {
        probe.nacks += 1;
      },
      onExpire: () => {
        this.#expire(probe);
      },
      late: {
        afterMs: STREAM_PING_SHARE * config.probe.timeoutMs,
        run: () => {
          this.#onAckOverdue(probe);
        },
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
      hasExpired: false,
      isIndirect: false,
    };
    this.#current = probe;
    this.#sendDirect(probe);
  }

  #sendDirect(probe: Probe): void {
    const { record } = probe;
    const ping = this.#pingMessage(probe.seq, record.name);
    const onSent = (error: unknown): void => {
      if (error === null || this.#current !== probe) return;
      probe.successDelta = 0;
      this.#askHelpers(probe);
    };
    if (record.state === 'suspect' && this.#context.config.suspicion.buddySystem) {
      this.#sender.sendTogether(record.address, [ping, this.#suspectClaim(record)], onSent);
    } else {
      this.#sender.sendWithGossip(record.address, ping, onSent);
    }
  }

  /** Handles a late ack: tries a stream ping now and schedules the indirect probes. */
  #onAckOverdue(probe: Probe): void {
    if (this.#current !== probe || probe.isIndirect) return;
    const { config, ports } = this.#context;
    this.#indirectTimer = ports.clock.schedule(
      (1 - STREAM_PING_SHARE) * config.probe.timeoutMs,
      () => {
        this.#indirectTimer = ports.clock.afterPendingInput(() => {
          this.#askHelpers(probe);
        });
      },
    );
    this.#tryStream(probe);
  }

  #askHelpers(probe: Probe): void {
    if (this.#current !== probe || probe.isIndirect) return;
    probe.isIndirect = true;
    const { table, config, counters, ports } = this.#context;
    const { record } = probe;
    counters.add('probes.indirect');
    this.#hooks.unanswered(record);
    ports.logger.debug({ node: record.name }, 'no direct answer to a probe');
    const helpers = table.pick(config.probe.indirectChecks, (candidate) => {
      return candidate.state === 'alive' && !candidate.isLocal && candidate !== record;
    });
    for (const helper of helpers) {
      const wantsNack = config.probe.nacks && (helper.versions[1] ?? 0) >= NACK_VERSION;
      if (wantsNack) probe.expectedNacks += 1;
      this.#sender.sendWithGossip(helper.address, {
        ...pingSource(this.#context.local),
        type: 'indirectPing',
        seq: probe.seq,
        node: record.name,
        target: record.addressBytes,
        port: record.address.port,
        wantsNack,
      });
    }
    this.#tryStream(probe);
    if (probe.stream === 'refused' && helpers.length === 0) this.#accuse(probe);
  }

  #accuse({ record, incarnation }: Probe): void {
    if (!isGone(record)) this.#hooks.suspect(record, incarnation);
  }

  #tryStream(probe: Probe): void {
    if (probe.stream !== 'untried') return;
    probe.stream = wantsStreamPing(this.#context, probe.record) ? 'pending' : 'unwanted';
    if (probe.stream === 'unwanted') return;
    const { config, counters, ports } = this.#context;
    const { intervalMs, timeoutMs: directMs } = config.probe;
    const leftMs = Math.max(1, probe.endsAt - ports.clock.now());
    const isShort = intervalMs !== false && directMs > MAX_TIMEOUT_SHARE * intervalMs;
    const { name, address: endpoint } = probe.record;
    this.#hooks.streamPing(
      { name, endpoint },
      isShort ? Math.max(leftMs, directMs) : leftMs,
      (outcome) => {
        probe.stream = outcome;
        if (outcome === 'refused') counters.add('probes.refused');
        if (probe.hasExpired) this.#conclude(probe);
        else if (outcome === 'refused') this.#askHelpers(probe);
      },
    );
  }

  #reportRoundTrip(probe: Probe, payload: Uint8Array): void {
    const { ping } = this.#context.delegates;
    if (ping?.onPingComplete === undefined || this.#current !== probe) return;
    const roundTripMs = this.#context.ports.clock.now() - probe.startedAt;
    const member = toMember(probe.record);
    callHook(
      this.#context,
      'onPingComplete',
      () => ping.onPingComplete?.(member, roundTripMs, payload),
      undefined,
    );
  }

  #succeed(probe: Probe): void {
    if (this.#current !== probe) return;
    this.#context.awareness.apply(probe.successDelta);
    this.#hooks.answered(probe.record, !probe.isIndirect);
    this.#end();
  }

  /** Handles the ack timeout. If a stream ping is pending, its result concludes the probe. */
  #expire(probe: Probe): void {
    probe.hasExpired = true;
    if (probe.stream !== 'pending') this.#conclude(probe);
  }

  #conclude(probe: Probe): void {
    if (this.#current !== probe) return;
    const { awareness, counters, loopHealth } = this.#context;
    const { record } = probe;
    const isSameProcess =
      sameBytes(record.startId, probe.startId) && sameAddress(record.address, probe.address);
    if (loopHealth.lostMs > probe.lostAtStart || !isSameProcess) {
      counters.add('probes.void');
      return this.#end();
    }
    if (probe.stream === 'answered') {
      awareness.apply(probe.successDelta);
      counters.add('probes.answeredByStream');
      this.#hooks.answeredByStream(record);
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
    if (!this.#hasMissedTick) return;
    this.#hasMissedTick = false;
    const { intervalMs } = this.#context.config.probe;
    if (intervalMs !== false) this.#tick(intervalMs);
  }

  #suspectClaim({ incarnation, name: node }: MemberRecord): SuspectMessage {
    return { type: 'suspect', incarnation, node, from: this.#context.local.name };
  }

  #pingMessage(seq: number, node: string): PingMessage {
    return { type: 'ping', seq, node, ...pingSource(this.#context.local) };
  }
}

/** Fraction of the probe timeout to wait before trying a stream. */
export const STREAM_PING_SHARE = 0.25;
/** The first protocol version that supports nacks. */
const NACK_VERSION = 4;
/** Direct timeouts above this share of the interval leave a stream too little time, so it gets more. */
const MAX_TIMEOUT_SHARE = 0.8;
/** Maximum concurrent pings to suspects. If half of a large cluster fails, the suspicions expire together. */
const MAX_FINAL_PROBES = 32;

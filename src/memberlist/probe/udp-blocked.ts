import type { MemberContext } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';

/** Pings a member and tells `done` whether it answered in time. */
export type TimedPing = (
  record: MemberRecord,
  timeoutMs: number,
  done: (answered: boolean) => void,
) => void;

/**
 * Distinguishes a blocked UDP port from a busy machine.
 *
 * If a member answers only the stream probe, it may just be slow or have lost a packet. So it gets ten more
 * pings, each with four times the usual timeout. If all fail and a final stream ping succeeds, UDP is blocked.
 */
export class UdpBlocked {
  readonly #context: MemberContext;
  readonly #ping: TimedPing;
  readonly #streamPing: TimedPing;
  #isChecking = false;

  constructor(
    context: MemberContext,
    o: { readonly ping: TimedPing; readonly streamPing: TimedPing },
  ) {
    this.#context = context;
    this.#ping = o.ping;
    this.#streamPing = o.streamPing;
  }

  /** Starts a check after a member answered a probe over a stream but not over UDP. */
  suspected(record: MemberRecord): void {
    if (this.#isChecking || !this.#context.throttle.isDue('blocked', record.name)) return;
    this.#isChecking = true;
    this.#ask(record, PINGS);
  }

  #ask(record: MemberRecord, left: number): void {
    const { config, loopHealth } = this.#context;
    const { lostMs } = loopHealth;
    const timeoutMs = TIMEOUT_MULTIPLIER * config.probe.timeoutMs;
    this.#ping(record, timeoutMs, (answered) => {
      if (answered || loopHealth.lostMs > lostMs || !isMember(record)) {
        this.#isChecking = false;
      } else if (left > 1) {
        this.#ask(record, left - 1);
      } else {
        this.#streamPing(record, timeoutMs, (isThere) => {
          this.#isChecking = false;
          if (isThere) this.#context.warn.udpBlocked(record, this.#context.local.address);
        });
      }
    });
  }
}

const PINGS = 10;
const TIMEOUT_MULTIPLIER = 4;

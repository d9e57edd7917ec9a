import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import type { PingContext } from './pinger.ts';

/**
 * Distinguishes a blocked UDP port from a busy machine.
 *
 * If a member answers only the stream probe, it may just be slow or have lost a packet. So it gets ten more
 * pings, each with four times the usual timeout. If all fail and a final stream ping succeeds, UDP is blocked.
 */
export class UdpBlocked {
  readonly #context: PingContext;
  #isChecking = false;

  constructor(context: PingContext) {
    this.#context = context;
  }

  /** Starts a check after a member answered a probe over a stream but not over UDP. */
  suspected(record: MemberRecord): void {
    if (this.#isChecking || !this.#context.throttle.isDue('blocked', record.name)) return;
    this.#isChecking = true;
    this.#ask(record, PINGS);
  }

  #ask(record: MemberRecord, left: number): void {
    const { config, loopHealth, pinger } = this.#context;
    const { lostMs } = loopHealth;
    const timeoutMs = TIMEOUT_MULTIPLIER * config.probe.timeoutMs;
    pinger.ping(record, timeoutMs, (roundTripMs) => {
      if (roundTripMs !== null || loopHealth.lostMs > lostMs || !isMember(record)) {
        this.#isChecking = false;
      } else if (left > 1) {
        this.#ask(record, left - 1);
      } else {
        pinger.streamPing(record, timeoutMs, (outcome) => {
          this.#isChecking = false;
          if (outcome === 'answered')
            this.#context.warn.udpBlocked(record, this.#context.local.address);
        });
      }
    });
  }
}

const PINGS = 10;
const TIMEOUT_MULTIPLIER = 4;

import type { Clock, Timer } from '../../runtime/index.ts';
import { suspicionTotalMs } from '../members/formulas.ts';

/** The parameters of a suspicion. */
export interface SuspicionInit {
  /** First accuser; does not count as a confirmation. */
  readonly from: string;
  /** Number of confirmations at which the timeout reaches its minimum. */
  readonly expected: number;
  readonly minMs: number;
  readonly maxMs: number;
  /** Called on timeout to declare the member dead. */
  readonly onExpire: (confirmations: number) => void;
  /** Total milliseconds this process has lost to stalls. A stall during the suspicion extends it. */
  readonly lostMs?: () => number;
  /** Runs every `minMs` until the suspicion is confirmed. */
  readonly reminder?: (() => void) | undefined;
  readonly finalProbe?: FinalProbe | undefined;
  readonly refusal: Refusal;
}

/** The shorter timeout for a suspect that refuses our connections. */
interface Refusal {
  /** Milliseconds left to refute. The suspect may be alive behind a firewall that rejects connections. */
  readonly leftMs: number;
  /** Whether a second accuser is required. False if there is no third member. */
  readonly needsWitness: boolean;
}

/** A direct ping to the suspect, sent `aheadMs` before the suspicion can expire. */
interface FinalProbe {
  readonly aheadMs: number;
  /** Sends the ping and calls `answered` on an ack. The returned function cancels the wait. */
  readonly ask: (answered: () => void) => () => void;
}

/**
 * The suspicion of one member: a timer that independent accusers shorten.
 *
 * ```
 *   max ┤━━━┓ first accuser
 *       │   ┗━━━━┓ one confirmation
 *   min ┤        ┗━━━━━━━ expected confirmations
 * ```
 *
 * @remarks Lifeguard section IV-B. Each accuser counts once; confirmations beyond the expected number
 * are not relayed. Expiry waits for pending input, so that a refutation that arrived while the loop
 * was blocked is read first. Time lost in a stall does not count against the suspect. A suspect that
 * answers a final probe gets another minimum timeout to repeat its refutation. There are at most two
 * final probes: one before the minimum timeout and, if confirmations are missing, one before the actual expiry.
 */
export class Suspicion {
  readonly #clock: Clock;
  readonly #init: SuspicionInit;
  readonly #startedAt: number;
  readonly #lostAtStart: number;
  readonly #accusers: Set<string>;
  #timer: Timer;
  #reminder: Timer | null = null;
  #finalProbeTimer: Timer | null = null;
  #finalProbes = 0;
  #probedAt = -Infinity;
  #cancelPing: (() => void) | null = null;
  /** The earliest expiry, regardless of confirmations. */
  #notBefore = -Infinity;
  #isRefused = false;
  /** The early expiry for a confirmed suspect that refuses our connections. */
  #refusalEndsAt = Infinity;

  constructor(clock: Clock, init: SuspicionInit) {
    this.#clock = clock;
    this.#init = init;
    this.#startedAt = clock.now();
    this.#lostAtStart = this.#lostMs();
    this.#accusers = new Set([init.from]);
    this.#timer = this.#arm();
    this.#remind();
    this.#scheduleFinalProbe();
  }

  /** The first accuser, followed by those whose confirmations were counted. */
  get accusers(): readonly string[] {
    return [...this.#accusers];
  }

  /** Accusers beyond the first, at most the expected number. */
  get confirmations(): number {
    return Math.min(this.#accusers.size - 1, this.#init.expected);
  }

  /**
   * Records another accuser.
   *
   * @returns whether the confirmation counted and should be relayed
   */
  confirm(from: string): boolean {
    const { expected } = this.#init;
    const isNews = this.confirmations < expected;
    if (this.#accusers.has(from) || this.#accusers.size > Math.max(1, expected)) return false;
    this.#accusers.add(from);
    this.#checkRefusal();
    this.#rearm();
    return isNews;
  }

  /** Records that the suspect refused our connection. The caller must be one of the accusers. */
  refused(): void {
    if (this.#isRefused) return;
    this.#isRefused = true;
    this.#checkRefusal();
    this.#rearm();
  }

  /** Records that the suspect answered a probe, which cancels the effect of a refused connection. */
  answered(): void {
    this.#isRefused = false;
    if (this.#refusalEndsAt === Infinity) return;
    this.#refusalEndsAt = Infinity;
    this.#rearm();
  }

  #checkRefusal(): void {
    const { leftMs, needsWitness } = this.#init.refusal;
    const isBelieved = this.#isRefused && (this.#accusers.size > 1 || !needsWitness);
    if (!isBelieved || this.#refusalEndsAt < Infinity) return;
    this.#refusalEndsAt = this.#clock.now() + leftMs;
  }

  /** Ends the suspicion without declaring the member dead. */
  cancel(): void {
    this.#timer.cancel();
    this.#reminder?.cancel();
    this.#cancelFinalProbe();
  }

  #remind(): void {
    const { reminder, minMs } = this.#init;
    if (reminder === undefined) return;
    this.#reminder = this.#clock.schedule(minMs, () => {
      if (this.confirmations > 0) return;
      reminder();
      this.#remind();
    });
  }

  #scheduleFinalProbe(): void {
    const { finalProbe, minMs } = this.#init;
    if (finalProbe === undefined || this.#finalProbes === MAX_FINAL_PROBES) return;
    this.#finalProbeTimer?.cancel();
    const now = this.#clock.now();
    const lostAtSchedule = this.#lostMs();
    const end = this.#finalProbes === 0 ? this.#after(minMs) : this.#endsAt();
    const dueAt = end - finalProbe.aheadMs;
    // Skip the second probe if the first was just sent or there is no time left for an ack.
    if (this.#finalProbes > 0 && (dueAt < this.#probedAt + finalProbe.aheadMs || end <= now))
      return;
    this.#finalProbeTimer = this.#clock.schedule(Math.max(0, dueAt - now), () => {
      if (this.#lostMs() === lostAtSchedule) this.#sendFinalProbe(finalProbe);
      this.#scheduleFinalProbe();
    });
  }

  #sendFinalProbe(finalProbe: FinalProbe): void {
    this.#finalProbes += 1;
    this.#probedAt = this.#clock.now();
    this.#cancelPing?.();
    this.#cancelPing = finalProbe.ask(() => {
      this.answered();
      this.#notBefore = this.#clock.now() + this.#init.minMs;
      this.#rearm();
    });
  }

  #cancelFinalProbe(): void {
    this.#finalProbeTimer?.cancel();
    this.#cancelPing?.();
    this.#finalProbes = MAX_FINAL_PROBES;
  }

  /** Reschedules the timers after the expiry has changed. */
  #rearm(): void {
    this.#timer.cancel();
    this.#timer = this.#arm();
    if (this.#finalProbes > 0) this.#scheduleFinalProbe();
  }

  #arm(): Timer {
    const lostAtArm = this.#lostMs();
    return this.#clock.schedule(Math.max(0, this.#endsAt() - this.#clock.now()), () => {
      if (this.#lostMs() > lostAtArm) {
        this.#timer = this.#arm();
        return;
      }
      this.#timer = this.#clock.afterPendingInput(() => {
        this.#cancelFinalProbe();
        this.#init.onExpire(this.confirmations);
      });
    });
  }

  #endsAt(): number {
    const { minMs, maxMs, expected } = this.#init;
    const { confirmations } = this;
    const totalMs = suspicionTotalMs({ confirmations, expected, minMs, maxMs });
    return Math.max(Math.min(this.#after(totalMs), this.#refusalEndsAt), this.#notBefore);
  }

  /** Returns the time `durationMs` after the start, not counting stalls. */
  #after(durationMs: number): number {
    return this.#startedAt + durationMs + this.#lostMs() - this.#lostAtStart;
  }

  #lostMs(): number {
    return this.#init.lostMs?.() ?? 0;
  }
}

/** A suspect that acks but never refutes is declared dead after three minimum timeouts. */
const MAX_FINAL_PROBES = 2;

import type { Clock, Timer } from '../../runtime/index.ts';
import { suspicionTotalMs } from '../members/formulas.ts';

export interface SuspicionInit {
  /** First accuser; does not count as a confirmation. */
  readonly from: string;
  /** Number of confirmations at which the timeout reaches its minimum, until `expectAtMost` lowers it. */
  readonly expected: number;
  readonly minMs: number;
  readonly maxMs: number;
  /** Called on timeout to declare the member dead. */
  readonly onExpire: (confirmations: number) => void;
  /** Milliseconds since the suspect last sent data on a stream that is still open. Infinity if it has sent none. */
  readonly silentMs: () => number;
  /** Runs every `minMs` until the suspicion is confirmed. */
  readonly reminder?: (() => void) | undefined;
  /** A direct ping to the suspect, sent `aheadMs` before the suspicion can expire. */
  readonly finalProbe?: {
    readonly aheadMs: number;
    /** Sends the ping and calls `answered` on an ack. The returned function cancels the wait. */
    readonly ask: (answered: () => void) => () => void;
  } | null;
  /** The shorter timeout for a suspect that refuses our connections. */
  readonly closedPort: {
    /** Milliseconds left to refute. The suspect may be alive behind a firewall that rejects connections. */
    readonly leftMs: number;
    /** Whether a second accuser is required. False if there is no third member. */
    readonly needsWitness: boolean;
  };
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
 * @remarks Lifeguard section IV-B. Each accuser counts once; confirmations beyond the expected number are not relayed.
 * Expiry waits for pending input, so that a refutation that arrived while the loop was blocked is read first. All times
 * are on a clock that leaves out this node's stalls (`ListeningClock`). A suspect that answers a final probe gets
 * another minimum timeout to repeat its refutation. There are at most two final probes: one before the minimum timeout
 * and, if confirmations are missing, one before the actual expiry. Data from the suspect on an open stream also gives
 * it another minimum timeout.
 */
export class Suspicion {
  /** The first accuser, followed by those whose confirmations were counted. */
  readonly accusers: string[];
  readonly #clock: Clock;
  readonly #init: SuspicionInit;
  readonly #startedAt: number;
  readonly #probedAt: number[] = [];
  #expected: number;
  #remindAt: number;
  #timer: Timer | null = null;
  #cancelPing: (() => void) | undefined;
  /** The earliest expiry, regardless of confirmations. */
  #notBefore = -Infinity;
  #isPortClosed = false;
  /** The early expiry for a confirmed suspect that refuses our connections. */
  #closedPortEndsAt = Infinity;
  /** When the suspicion times out, given its confirmations so far. */
  #timeoutAt: number;
  /**
   * Set while a peer's claim that the suspect is dead is held back, to give the suspect time to refute. Calling it
   * applies the claim.
   */
  #applyDeadClaim: (() => void) | null = null;

  constructor(clock: Clock, init: SuspicionInit) {
    this.accusers = [init.from];
    this.#clock = clock;
    this.#init = init;
    this.#expected = init.expected;
    this.#startedAt = this.#clock.now();
    this.#timeoutAt = this.#startedAt + this.#totalMs();
    this.#remindAt = init.reminder ? this.#startedAt + init.minMs : Infinity;
    this.#schedule();
  }

  /** Accusers beyond the first, at most the expected number. */
  get confirmations(): number {
    return Math.min(this.accusers.length - 1, this.#expected);
  }

  /** Whether the suspicion has all the confirmations that it expects. */
  get isConfirmed(): boolean {
    return this.confirmations === this.#expected;
  }

  /**
   * Records another accuser.
   *
   * @returns whether the confirmation counted and should be relayed
   */
  confirm(from: string): boolean {
    const { expected } = this.#init;
    const isNew = this.accusers.length <= expected;
    if (this.accusers.includes(from) || this.accusers.length > Math.max(1, expected)) return false;
    this.accusers.push(from);
    this.#remindAt = Infinity;
    this.#shorten();
    return isNew;
  }

  /** Stops waiting for the confirmations of members that have gone since the suspicion began. */
  expectAtMost(confirmations: number): void {
    if (confirmations >= this.#expected) return;
    this.#expected = confirmations;
    this.#shorten();
  }

  #shorten(): void {
    const { finalProbe, minMs } = this.#init;
    // A late confirmation may be the echo of our own accusation after a partition. Leave time for a final probe.
    const now = this.#clock.now();
    const earliestAt =
      finalProbe && now > this.#startedAt + minMs ? now + finalProbe.aheadMs : -Infinity;
    const confirmedAt = Math.max(this.#startedAt + this.#totalMs(), earliestAt);
    this.#timeoutAt = Math.min(this.#timeoutAt, confirmedAt);
    this.#schedule();
  }

  /** Records that the suspect refused our connection. The caller must be one of the accusers. */
  portClosed(): void {
    if (this.#isPortClosed) return;
    this.#isPortClosed = true;
    this.#schedule();
  }

  /**
   * Handles a peer's claim that the suspect is dead. The claim is applied once the suspicion is `closedPort.leftMs` old.
   * Until then the suspect is pinged, and an answer voids the claim.
   *
   * @param apply - declares the suspect dead; may be called at once
   */
  condemn(apply: () => void): void {
    const now = this.#clock.now();
    if (now < this.#notBefore || this.#applyDeadClaim !== null || this.#sparesSender()) return;
    if (now >= this.#startedAt + this.#init.closedPort.leftMs) return apply();
    this.#applyDeadClaim = apply;
    this.#ask();
    this.#schedule();
  }

  /**
   * Records that the suspect answered a probe, which cancels the effect of a refused connection or of a peer's dead
   * claim.
   */
  answered(): void {
    this.#applyDeadClaim = null;
    this.#isPortClosed = false;
    this.#closedPortEndsAt = Infinity;
    this.#schedule();
  }

  /** Ends the suspicion without declaring the member dead. */
  cancel(): void {
    this.#timer?.cancel();
    this.#cancelPing?.();
  }

  #totalMs(): number {
    const { maxMs, minMs } = this.#init;
    return suspicionTotalMs({
      confirmations: this.confirmations,
      expected: this.#expected,
      minMs,
      maxMs,
    });
  }

  /** Sets the timer for the expiry, a final probe or a reminder, whichever is next. */
  #schedule(): void {
    const { minMs, closedPort, reminder } = this.#init;
    if (this.#isPortClosed && (this.accusers.length > 1 || !closedPort.needsWitness))
      this.#closedPortEndsAt = Math.min(
        this.#closedPortEndsAt,
        this.#clock.now() + closedPort.leftMs,
      );
    const deadClaimAt =
      this.#applyDeadClaim === null ? Infinity : this.#startedAt + closedPort.leftMs;
    const timeoutAt = Math.min(this.#timeoutAt, this.#closedPortEndsAt, deadClaimAt);
    const endsAt = Math.max(timeoutAt, this.#notBefore);
    const dueAt = Math.min(endsAt, this.#remindAt, this.#nextProbeAt(endsAt));
    this.#timer?.cancel();
    this.#timer = this.#clock.schedule(Math.max(0, dueAt - this.#clock.now()), () => {
      if (dueAt === endsAt) return this.#expire();
      if (dueAt === this.#remindAt) {
        this.#remindAt += minMs;
        reminder?.();
      } else this.#probe();
      this.#schedule();
    });
  }

  #nextProbeAt(endsAt: number): number {
    const { finalProbe, minMs } = this.#init;
    if (!finalProbe || this.#probedAt.length === MAX_FINAL_PROBES) return Infinity;
    const [firstAt] = this.#probedAt;
    if (firstAt === undefined) return this.#startedAt + minMs - finalProbe.aheadMs;
    const dueAt = endsAt - finalProbe.aheadMs;
    // Skip the second probe if the first was just sent or there is no time left for an ack.
    return dueAt < firstAt + finalProbe.aheadMs || endsAt <= this.#clock.now() ? Infinity : dueAt;
  }

  #probe(): void {
    this.#probedAt.push(this.#clock.now());
    this.#ask();
  }

  #ask(): void {
    this.#cancelPing?.();
    this.#cancelPing = this.#init.finalProbe?.ask(() => {
      this.#notBefore = this.#clock.now() + this.#init.minMs;
      this.answered();
    });
  }

  /**
   * Extends the suspicion if the suspect's bytes keep arriving. Its refutation may be queued behind them on the same
   * path.
   */
  #sparesSender(): boolean {
    const leftMs = this.#init.minMs - this.#init.silentMs();
    if (leftMs < 1) return false;
    this.#notBefore = this.#clock.now() + leftMs;
    this.answered();
    return true;
  }

  #expire(): void {
    this.#timer = this.#clock.afterPendingInput(() => {
      if (this.#sparesSender()) return;
      this.cancel();
      if (this.#applyDeadClaim === null) this.#init.onExpire(this.confirmations);
      else this.#applyDeadClaim();
    });
  }
}

/**
 * Limits how often an ack can extend a suspicion. A suspect that acks but never refutes is declared dead after three
 * minimum timeouts.
 */
const MAX_FINAL_PROBES = 2;

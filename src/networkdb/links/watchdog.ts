import type { Clock, Timer } from '../../runtime/index.ts';

/*
 * Watches for progress while a link waits for the other end:
 *
 *   progress ── 2.5 s without ──▶ dial a second connection ── the timeout without ──▶ give up
 *
 * A firewall may forget an idle connection, so when a link uses one again, it dials a second connection after only one
 * second without progress. On a slow uplink, a link's bytes may still wait behind those of other links, so the link
 * then gives up after a minute at the earliest.
 *
 * Each check adds its planned interval to the silence, not the time that really passed. So a stall of this process is
 * not blamed on the member.
 */

/** What the watchdog asks and tells its link. */
export interface WatchdogEvents {
  isWaiting(): boolean;
  isUplinkSlow(): boolean;
  stallTimeoutMs(): number;
  /** The link has made no progress since the last check. @param isLastChance - whether the next check may give up */
  silent(isLastChance: boolean): void;
  giveUp(): void;
}

/** Measures how long a link has waited without progress. */
export class Watchdog {
  readonly #clock: Clock;
  readonly #events: WatchdogEvents;
  #timer: Timer | null = null;
  #silentMs = 0;
  #hasProgress = false;
  #progressAt: number;

  constructor(clock: Clock, events: WatchdogEvents) {
    this.#clock = clock;
    this.#events = events;
    this.#progressAt = clock.now();
  }

  /** Whether the link has waited for longer than it would on a healthy path. */
  get isLongSilent(): boolean {
    return this.#silentMs >= CHECK_MS;
  }

  /** Starts the checks, unless they are running. @returns whether the other end must be asked to answer at once */
  begin(isConnected: boolean): boolean {
    if (this.#timer !== null) return false;
    const wasQuiet = isConnected && this.#clock.now() - this.#progressAt >= QUIET_MS;
    this.#hasProgress = false;
    this.#checkAfter(wasQuiet ? CHECK_AFTER_QUIET_MS : CHECK_MS);
    return wasQuiet;
  }

  progress(): void {
    this.#hasProgress = true;
    this.#silentMs = 0;
    this.#progressAt = this.#clock.now();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #checkAfter(delayMs: number): void {
    this.#timer = this.#clock.schedule(delayMs, () => {
      this.#timer = this.#clock.afterPendingInput(() => this.#check(delayMs));
    });
  }

  #check(elapsedMs: number): void {
    const events = this.#events;
    const isWaiting = events.isWaiting();
    this.#silentMs = this.#hasProgress || !isWaiting ? 0 : this.#silentMs + elapsedMs;
    this.#hasProgress = false;
    this.#timer = null;
    if (!isWaiting) return;
    const limitMs = Math.max(events.stallTimeoutMs(), events.isUplinkSlow() ? SLOW_UPLINK_MS : 0);
    if (this.#silentMs >= limitMs) return events.giveUp();
    this.#checkAfter(CHECK_MS);
    if (this.#silentMs > 0) events.silent(this.#silentMs + CHECK_MS >= limitMs);
  }
}

const CHECK_MS = 2_500;
const QUIET_MS = 10_000;
const CHECK_AFTER_QUIET_MS = 1_000;
const SLOW_UPLINK_MS = 60_000;

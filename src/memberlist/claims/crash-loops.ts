import type { Uses } from '../member-context.ts';
import { probeIntervalMs } from '../members/formulas.ts';
import type { MemberRecord } from '../members/member.ts';

type Context = Uses<'config' | 'local' | 'ports'>;

/** A process is young for this many probe intervals. In a small cluster it needs that long to probe each member. */
const YOUNG_INTERVALS = 5;
/** After a young process has died, we expect other young ones to die for this many probe intervals. */
const LOOP_INTERVALS = 30;

/**
 * Detects crash loops, so that no suspicion waits for a confirmation from a process that is about to die. After a young
 * process has died, every recent arrival counts as short-lived until it answers a probe when it is no longer young. In
 * a deploy or a first start no young process dies, so no timeout changes.
 */
export class CrashLoops {
  readonly #context: Context;
  /** The arrival time of each process that has not yet answered a probe after its youth. */
  readonly #arrivals = new Map<MemberRecord, number>();
  #loopsUntil = -Infinity;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Records that a new process has announced itself. A node that has just started skips this, because all its peers
   * look new to it.
   */
  arrived(record: MemberRecord): void {
    const { local, ports } = this.#context;
    const now = ports.clock.now();
    if (now - local.stateChangedAt >= this.#ms(YOUNG_INTERVALS)) this.#arrivals.set(record, now);
  }

  /** Records that a member has answered a probe. If it is no longer young, that shows that it is in no crash loop. */
  answered(record: MemberRecord): void {
    if (!this.#isYoung(record)) this.#arrivals.delete(record);
  }

  /**
   * Records that a process has ended. If it died young, a crash loop is assumed. Call this before the record changes.
   */
  ended(record: MemberRecord, hasLeft: boolean): void {
    if (!hasLeft && this.#isYoung(record))
      this.#loopsUntil = this.#context.ports.clock.now() + this.#ms(LOOP_INTERVALS);
    this.#arrivals.delete(record);
  }

  /** Whether a member has probably died already, or soon will. */
  isShortLived(record: MemberRecord): boolean {
    const now = this.#context.ports.clock.now();
    const arrivedAt = this.#arrivals.get(record) ?? -Infinity;
    return now < this.#loopsUntil && now - arrivedAt < this.#ms(LOOP_INTERVALS);
  }

  /** How many members no suspicion should wait for. */
  shortLivedCount(): number {
    if (this.#context.ports.clock.now() >= this.#loopsUntil) return 0;
    for (const record of this.#arrivals.keys())
      if (!this.isShortLived(record)) this.#arrivals.delete(record);
    return this.#arrivals.size;
  }

  /**
   * Whether a process arrived only recently. A suspect has probably died, so its age is counted only up to the start of
   * the suspicion.
   */
  #isYoung(record: MemberRecord): boolean {
    const livedUntil =
      record.state === 'suspect' ? record.stateChangedAt : this.#context.ports.clock.now();
    return livedUntil - (this.#arrivals.get(record) ?? -Infinity) < this.#ms(YOUNG_INTERVALS);
  }

  #ms(intervals: number): number {
    return intervals * probeIntervalMs(this.#context.config);
  }
}

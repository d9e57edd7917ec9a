import type { Uses } from '../member-context.ts';
import { probeIntervalMs } from '../members/formulas.ts';
import type { MemberRecord } from '../members/member.ts';

type Context = Uses<'config' | 'local' | 'ports'>;

/** A process is young for this many probe intervals. In a small cluster it needs that long to probe each member. */
const YOUNG_INTERVALS = 5;
/** For this many probe intervals after a young process has died, others are expected to. */
const LOOP_INTERVALS = 30;

/**
 * Knows the processes that will probably die before they can confirm a suspicion. While young processes are dying, those
 * are the recent arrivals that have not been seen to outlive their youth. So a deploy or a first start changes no timeout.
 */
export class CrashLoops {
  readonly #context: Context;
  /** When each of those arrived. */
  readonly #arrivals = new Map<MemberRecord, number>();
  #loopsUntil = -Infinity;

  constructor(context: Context) {
    this.#context = context;
  }

  /** A new process has announced itself. To a node that is young itself, every process is new. */
  arrived(record: MemberRecord): void {
    const { local, ports } = this.#context;
    const now = ports.clock.now();
    if (now - local.stateChangedAt >= this.#ms(YOUNG_INTERVALS)) this.#arrivals.set(record, now);
  }

  /** A member has answered a probe. */
  answered(record: MemberRecord): void {
    if (!this.#isYoung(record)) this.#arrivals.delete(record);
  }

  /** A process has ended. Call it before its record changes. */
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

  /** A suspect has probably died, so it gets no older. */
  #isYoung(record: MemberRecord): boolean {
    const livedUntil =
      record.state === 'suspect' ? record.stateChangedAt : this.#context.ports.clock.now();
    return livedUntil - (this.#arrivals.get(record) ?? -Infinity) < this.#ms(YOUNG_INTERVALS);
  }

  #ms(intervals: number): number {
    return intervals * probeIntervalMs(this.#context.config);
  }
}

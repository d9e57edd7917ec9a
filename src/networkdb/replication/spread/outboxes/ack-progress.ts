import { ForwardedWrites } from './forwarded-writes.ts';
import { MAX_KEPT_WRITES } from '../write-numbers.ts';

/*
 * Tracks which local writes one member is known to hold, as a Raft leader tracks the progress of a follower. Each local
 * write has a number (`spread/write-numbers.ts`), and only three things show that the member holds it:
 *
 *   - A reconciliation (`flush/reconcile.ts`) covers all writes up to the number that was the latest when it began.
 *   - A write that was queued on the member's own link is covered once the member answers a barrier (a request for
 *     an acknowledgement) that was queued behind it, or behind a later write to its key.
 *   - A large write that another member was to forward is covered once the member confirms its key and version
 *     (`forwarded-writes.ts`).
 *
 * A member holds the writes up to a number if a reconciliation covers the older ones, and the other two rules all the
 * rest. A write that went any other way leaves a gap in the numbers, and a gap leads to a reconciliation. So new ways
 * to send a write need not know about flushes: they can make a flush slower, but not wrong.
 */

/** How a confirmation ended: the member holds the writes, is leaving, or may lack some and can be asked again. */
export type Outcome = 'holds' | 'leaving' | 'unknown';

/** A reconciliation that is running, or has found that the member holds the writes. */
export interface ReconciliationRecord {
  /** The number of the latest local write when it began. */
  readonly upTo: number;
  /** The callbacks that wait for its outcome, or null once it has found that the member holds the writes. */
  waiting: ((outcome: Outcome) => void)[] | null;
}

/** Consecutive numbers, from `first` to `last`. */
interface Run {
  first: number;
  last: number;
}

/**
 * The most runs that are remembered. A flush can fill at most `MAX_KEPT_WRITES` gaps by sending those writes again.
 * With more gaps it needs a reconciliation anyway, so the oldest runs can be dropped.
 */
const MAX_RUNS = MAX_KEPT_WRITES + 1;

/**
 * Which local writes one member has acknowledged on one network. The outbox replaces it when the member may have lost
 * writes.
 */
export class AckProgress {
  /** The latest reconciliation of each table. The empty name stands for all tables. */
  readonly reconciliations: Map<string, ReconciliationRecord> = new Map();
  /**
   * The router keeps only a limited number of keys of the writes that bypassed this link. Until the local writes pass
   * this number, it queues those writes on the link before it forgets their keys. That leaves no gap, so the next
   * `afterWrites` needs no reconciliation (`flush/write-gates.ts`).
   */
  keptCompleteUpTo = 0;
  readonly forwarded: ForwardedWrites = new ForwardedWrites();
  /** The numbers of the writes that were queued on the link or added to `forwarded`, in rising order. */
  readonly #runs: Run[] = [];

  /** Records that the write with this number is queued on the member's link, or listed in `forwarded`. */
  queued(number: number): void {
    const runs = this.#runs;
    let at = runs.length;
    while (at > 0 && (runs[at - 1] as Run).first > number) at -= 1;
    let run = runs[at - 1];
    if (run !== undefined && number <= run.last + 1) run.last = Math.max(run.last, number);
    else runs.splice(at++, 0, (run = { first: number, last: number }));
    const next = runs[at];
    if (next?.first === run.last + 1) {
      run.last = next.last;
      runs.splice(at, 1);
    }
    if (runs.length > MAX_RUNS) runs.shift();
  }

  /** Whether a write was neither passed to `queued`, nor made before the latest reconciliation of all tables. */
  isGap(number: number): boolean {
    return number > (this.reconciliations.get('')?.upTo ?? 0) && this.lastGap(number) === number;
  }

  /**
   * Whether the member holds the writes up to a number once it has applied what is queued on its link.
   *
   * @param tables - undefined for all
   */
  coversAll(upTo: number, tables: readonly string[] | undefined): boolean {
    return this.covers(this.lastGap(upTo), tables);
  }

  /** Like `coversAll`, for a result of `lastGap()` from the time when a barrier was queued. */
  covers(lastGap: number, tables: readonly string[] | undefined): boolean {
    if (!this.forwarded.isEmpty) return false;
    if (this.#isReconciled('', lastGap)) return true;
    return tables?.every((name) => this.#isReconciled(name, lastGap)) === true;
  }

  #isReconciled(name: string, upTo: number): boolean {
    const record = this.reconciliations.get(name);
    return record?.waiting === null && record.upTo >= upTo;
  }

  /** Returns the highest number up to `upTo` that was not passed to `queued`, or 0 if all were. */
  lastGap(upTo: number): number {
    let at = this.#runs.length - 1;
    while (at >= 0 && (this.#runs[at] as Run).first > upTo) at -= 1;
    const run = at < 0 ? undefined : this.#runs[at];
    return run === undefined || run.last < upTo ? upTo : run.first - 1;
  }
}

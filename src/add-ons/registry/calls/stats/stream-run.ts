import { COUNTS_MS } from './in-flight.ts';
import type { Moment } from './service-record.ts';
import { RUN } from './significance.ts';

/**
 * The answers in a row that one instance has left open, in a service whose answers mostly end at once. They may be idle
 * streams, or the instance may be slow after its headers. Only a further call can tell. So they count as load, but the
 * instance gets a trial each time that the run has doubled in age, and one prompt answer ends the run.
 */
export class StreamRun {
  #length = 0;
  #endedAt = -Infinity;
  /** How many calls the service had begun at the run's first stream. */
  #firstCall = 0;
  /** Its next trial is due at either of these. */
  readonly #trial = { calls: 0, ms: -Infinity };

  /** How many of the instance's open streams count as load. */
  load({ calls, ms }: Moment): number {
    const isDue = calls > this.#trial.calls || ms >= this.#trial.ms;
    return this.#length < RUN || isDue ? 0 : this.#length;
  }

  /** @param since - when the stream began */
  add(since: number, now: Moment): void {
    if (since <= this.#endedAt) return;
    if (this.#length === 0) this.#firstCall = now.calls;
    // Routed streams keep coming during a pause, and must not put the trial off.
    if (this.load(now) === 0) {
      this.#trial.calls = 2 * now.calls - this.#firstCall;
      this.#trial.ms = now.ms + COUNTS_MS;
    }
    this.#length += 1;
  }

  end(nowMs: number): void {
    this.#length = 0;
    this.#endedAt = nowMs;
  }
}

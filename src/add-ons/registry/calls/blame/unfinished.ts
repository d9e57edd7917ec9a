import type { OpenTry } from '../stats/in-flight.ts';
import { WEIGHT } from '../stats/means.ts';
import { isUnlikelyRun, RUN } from '../stats/significance.ts';

/*
 * An upload that stalls, or an event stream that times out, is usually caused by the client. It still counts once an
 * instance has left more of them unfinished in a row than the service's finished ones explain. Each kind is judged
 * alone, because the instance's other routes may work.
 *
 * Any earlier event stream shows that the service's streams do end, so a hang of all instances is noticed too. But a client
 * can stall uploads at will, so those are compared only with uploads that other instances finish meanwhile.
 */

type Kind = 'upload' | 'eventStream';

/** What one instance has left unfinished. */
export type UnfinishedCalls = Readonly<Record<Kind, Unfinished>>;

export function unfinishedCalls(): UnfinishedCalls {
  return { upload: new Unfinished('upload'), eventStream: new Unfinished('eventStream') };
}

/** The calls of one kind that an instance has not finished. */
export class Unfinished {
  readonly #kind: Kind;
  /** Its recent calls, up to the last one that it finished. */
  readonly #past = { calls: 0, unfinished: 0, endedAt: -Infinity };
  /** The calls since then. Those that overlap or share a key may be one client's, and count once in `length`. */
  readonly #run = { calls: 0, length: 0, startedAt: 0, grewAt: -Infinity };
  #lastKey: string | undefined = undefined;

  constructor(kind: Kind) {
    this.#kind = kind;
  }

  /** Notes such a call. @returns whether it is one too many */
  add(
    { key, startedAt }: Pick<OpenTry, 'key' | 'startedAt'>,
    nowMs: number,
    all: Iterable<{ readonly unfinished: UnfinishedCalls }>,
  ): boolean {
    const run = this.#run;
    if ((run.calls += 1) === 1) run.startedAt = nowMs;
    const isLater = startedAt >= Math.max(run.grewAt, this.#past.endedAt);
    if (isLater && (key === undefined || key !== this.#lastKey)) {
      run.length += 1;
      run.grewAt = nowMs;
      this.#lastKey = key;
    }
    if (run.length < RUN) return false;
    // Starting at 1 makes the share 1 until an instance has finished a call.
    let [calls, unfinished] = [1, 1];
    for (const record of all) {
      const past = record.unfinished[this.#kind].#past;
      if (this.#kind === 'upload' && past.endedAt <= run.startedAt) continue;
      calls += past.calls;
      unfinished += past.unfinished;
    }
    return isUnlikelyRun(unfinished / calls, run.length);
  }

  /** Notes a call whose answer has come whole. */
  finish(nowMs: number): void {
    const [past, run] = [this.#past, this.#run];
    // The bound lets a long outage be forgotten as soon as a short one.
    const unfinished = Math.min(run.calls, 1 / WEIGHT.slow);
    past.calls = past.calls * (1 - WEIGHT.slow) + unfinished + 1;
    past.unfinished = past.unfinished * (1 - WEIGHT.slow) + unfinished;
    past.endedAt = nowMs;
    run.calls = 0;
    run.length = 0;
  }
}

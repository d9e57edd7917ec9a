import type { OpenTry } from './in-flight.ts';
import { WEIGHT } from './means.ts';
import { CHANCE } from './routed-breaker.ts';
import { RUN } from './silence.ts';

/** The calls that a client can leave unfinished: an upload may stall, and an event stream may time out. */
export type LongCall = 'upload' | 'eventStream';

/** What one instance has left unfinished. Each kind is judged alone, because its other routes may work. */
export type UnfinishedCalls = Readonly<Record<LongCall, Unfinished>>;

export function unfinishedCalls(): UnfinishedCalls {
  return { upload: new Unfinished('upload'), eventStream: new Unfinished('eventStream') };
}

/**
 * The calls of one kind that an instance has not finished, which is usually the client's doing. That is no excuse for an
 * instance that finishes none of them while the others do.
 */
export class Unfinished {
  readonly #kind: LongCall;
  /** These two count its recent calls. */
  #calls = 0;
  #unfinished = 0;
  #inARow = 0;
  /** When it last finished a call, or the run grew. */
  #changedAt = -Infinity;
  #lastKey: string | undefined = undefined;

  constructor(kind: LongCall) {
    this.#kind = kind;
  }

  /** Notes such a call. Calls that overlap or share a key may be one client's, and count once. @returns whether it is one too many */
  add(
    { key, startedAt }: Pick<OpenTry, 'key' | 'startedAt'>,
    nowMs: number,
    all: Iterable<{ readonly unfinished: UnfinishedCalls }>,
  ): boolean {
    this.#note(1);
    if (startedAt >= this.#changedAt && (key === undefined || key !== this.#lastKey)) {
      this.#inARow += 1;
      this.#changedAt = nowMs;
      this.#lastKey = key;
    }
    if (this.#inARow < RUN) return false;
    // Starting at 1 makes the share 1 until another instance has finished a call.
    let [calls, unfinished] = [1, 1];
    for (const record of all) {
      const other = record.unfinished[this.#kind];
      if (other === this) continue;
      calls += other.#calls;
      unfinished += other.#unfinished;
    }
    return (unfinished / calls) ** this.#inARow < CHANCE;
  }

  /** Notes an answer that has come whole. */
  finish(nowMs: number): void {
    this.#note(0);
    this.#inARow = 0;
    this.#changedAt = nowMs;
  }

  #note(value: number): void {
    this.#calls = this.#calls * (1 - WEIGHT.slow) + 1;
    this.#unfinished = this.#unfinished * (1 - WEIGHT.slow) + value;
  }
}

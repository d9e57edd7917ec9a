import type { Clock, Random, Timer } from '../../runtime/index.ts';

/** Callbacks for a ping that is waiting for its ack. */
export interface AckWaiter {
  /** The ack arrived. The wait ends. */
  onAck(payload: Uint8Array): void;
  /** An indirect prober got no answer. The wait continues. */
  onNack?(): void;
  /** The timeout expired. The wait ends. */
  onExpire?(): void;
  /** Runs if no ack has arrived after `afterMs`. The wait continues. */
  readonly late?: { readonly afterMs: number; readonly run: () => void };
}

interface Pending {
  readonly waiter: AckWaiter;
  timer: Timer;
}

/** The sequence number reserved for acks that pad packets. */
export const PADDING_SEQ = 0;

/** Schedules a timeout that runs only after pending input, because the awaited answer may be among it. */
export function scheduleDeadline(clock: Clock, delayMs: number, run: () => void): Timer {
  let timer = clock.schedule(delayMs, () => {
    timer = clock.afterPendingInput(run);
  });
  return { cancel: () => timer.cancel() };
}

/**
 * Pings that are waiting for an ack, by sequence number.
 *
 * Every entry has a deadline, so none can leak. Sequence numbers start at a random value, to make blind
 * forgery harder.
 */
export class AckTable {
  readonly #clock: Clock;
  readonly #pending = new Map<number, Pending>();
  readonly #maxSeq: number;
  #lastSeq: number;

  /** @param maxSeq - the last sequence number before they wrap */
  constructor(ports: { readonly clock: Clock; readonly random: Random }, maxSeq = 0xffff_ffff) {
    this.#maxSeq = maxSeq;
    this.#clock = ports.clock;
    this.#lastSeq = ports.random.uint32() % maxSeq;
  }

  /** The number of pending pings. */
  get size(): number {
    return this.#pending.size;
  }

  /**
   * Allocates a sequence number and waits for its ack.
   *
   * @param timeoutMs - milliseconds until `onExpire` is called
   * @returns the sequence number for the ping, uint32
   */
  register(timeoutMs: number, waiter: AckWaiter): number {
    let seq = this.#lastSeq;
    do seq = seq < this.#maxSeq ? seq + 1 : 0;
    while (seq === PADDING_SEQ || this.#pending.has(seq));
    this.#lastSeq = seq;
    const { late } = waiter;
    const isLateFirst = late !== undefined && late.afterMs < timeoutMs;
    const clock = this.#clock;
    const expireIn = (delayMs: number): Timer =>
      scheduleDeadline(clock, delayMs, () => {
        this.#pending.delete(seq);
        waiter.onExpire?.();
      });
    const dueAt = clock.now() + timeoutMs;
    // Both deadlines share one timer, since every probe needs it and it is nearly always cancelled.
    const timer = isLateFirst
      ? clock.schedule(late.afterMs, () => {
          pending.timer = expireIn(dueAt - clock.now());
          clock.afterPendingInput(() => {
            if (this.#pending.get(seq) === pending) late.run();
          });
        })
      : expireIn(timeoutMs);
    const pending: Pending = { waiter, timer };
    this.#pending.set(seq, pending);
    return seq;
  }

  /** Handles an ack. @returns whether the sequence number was pending */
  ack(seq: number, payload: Uint8Array): boolean {
    const pending = this.#pending.get(seq);
    if (pending === undefined) return false;
    this.forget(seq);
    pending.waiter.onAck(payload);
    return true;
  }

  /** Handles a nack. @returns whether the sequence number was pending */
  nack(seq: number): boolean {
    const pending = this.#pending.get(seq);
    pending?.waiter.onNack?.();
    return pending !== undefined;
  }

  /** Cancels the wait for one sequence number. */
  forget(seq: number): void {
    this.#pending.get(seq)?.timer.cancel();
    this.#pending.delete(seq);
  }

  /** Cancels all waits without calling their callbacks. */
  clear(): void {
    for (const pending of this.#pending.values()) pending.timer.cancel();
    this.#pending.clear();
  }
}

import type { Clock } from '../../runtime/index.ts';

/**
 * Decides when links write. After a quiet moment that is a microtask, so that a single item is not delayed.
 * Items that follow at once wait for the end of the turn. A burst waits a few more turns to fill its records,
 * because a write to each member costs more than a hundred small messages. On a busy host, where turns
 * are long, it waits for none.
 */
export class FlushTimer {
  readonly #clock: Clock;
  readonly #flush: () => void;
  #isScheduled = false;
  #queuedBytes = 0;
  #wroteAt = -Infinity;
  #wasBurst = false;

  constructor(clock: Clock, flush: () => void) {
    this.#clock = clock;
    this.#flush = flush;
  }

  /** @param burstBytes - size of a message that gains from waiting for others */
  request(burstBytes = 0): void {
    this.#queuedBytes += burstBytes;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const wasQuiet = !this.#wasBurst && this.#clock.now() - this.#wroteAt >= QUIET_MS;
    if (!wasQuiet) return this.#awaitTurn(1);
    // Whichever comes first: a virtual clock can be advanced without letting promises settle.
    let isDone = false;
    const runOnce = (): void => {
      if (isDone) return;
      isDone = true;
      timer.cancel();
      this.#run();
    };
    const timer = this.#clock.afterPendingInput(runOnce);
    void Promise.resolve().then(runOnce);
  }

  /** A call or a reply has arrived. Somebody waits for what follows from it, so that is a quiet moment too. */
  expectAnswer(): void {
    this.#wroteAt = -Infinity;
  }

  #awaitTurn(turn: number): void {
    const [before, since] = [this.#queuedBytes, this.#clock.now()];
    this.#clock.afterPendingInput(() => {
      const bytes = this.#queuedBytes;
      const isGrowing = bytes > before && bytes >= BURST_BYTES && bytes < FULL_BYTES;
      const isQuick = this.#clock.now() - since < LONG_TURN_MS;
      if (isGrowing && isQuick && turn < MAX_TURNS) this.#awaitTurn(turn + 1);
      else this.#run();
    });
  }

  #run(): void {
    this.#wasBurst = this.#queuedBytes >= BURST_BYTES;
    this.#queuedBytes = 0;
    try {
      this.#flush();
    } finally {
      this.#isScheduled = false;
      this.#wroteAt = this.#clock.now();
    }
  }
}

const QUIET_MS = 0.2;
const BURST_BYTES = 2_048;
const FULL_BYTES = 32_768;
const MAX_TURNS = 4;
const LONG_TURN_MS = 5;

import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { KeptWrite } from './write-numbers.ts';

/*
 * A touch moves the deadline of an entry without a new write. This file collects the touches that are stored here, but
 * not sent yet. Nobody waits for them, and waking a member costs more than applying ten of them, so they travel
 * together.
 *
 * They are sent after a short wait, or earlier if this node writes, flushes, compares its tables with a peer or leaves.
 * Each of those wakes the members anyway, and sending the touches first keeps all writes in order. Only the keys are
 * held, so a touch that another member's write has beaten is never sent.
 */

const HOLD_MS = 250;

/** A batch of this size is sent at once, so that it holds up neither the event loop nor the write that follows it. */
const MAX_TOUCHES = 64;
const MAX_BYTES = 16_384;

/** The touches that wait to be sent. */
export class HeldTouches {
  readonly #state: Uses<'life'>;
  readonly #send: (touches: readonly KeptWrite[]) => void;
  readonly #touches: KeptWrite[] = [];
  #bytes = 0;
  #timer: Timer | null = null;
  #isCollecting = false;

  constructor(state: Uses<'life'>, send: (touches: readonly KeptWrite[]) => void) {
    this.#state = state;
    this.#send = send;
    state.life.beforeLeave.add(() => this.release());
  }

  /** Whether a touch that is made now may wait. */
  get isCollecting(): boolean {
    return this.#isCollecting;
  }

  /** Runs a function whose touches may wait. */
  collect(work: () => void): void {
    const wasCollecting = this.#isCollecting;
    this.#isCollecting = true;
    try {
      work();
    } finally {
      this.#isCollecting = wasCollecting;
    }
  }

  add(touch: KeptWrite, valueBytes: number): void {
    this.#touches.push(touch);
    this.#bytes += valueBytes;
    if (this.#touches.length >= MAX_TOUCHES || this.#bytes >= MAX_BYTES) this.release();
    else this.#timer ??= this.#state.life.after(HOLD_MS, () => this.release());
  }

  /** Sends all collected touches now. */
  release(): void {
    if (this.#touches.length === 0) return;
    this.#timer?.cancel();
    this.#timer = null;
    this.#bytes = 0;
    this.#send(this.#touches.splice(0));
  }
}

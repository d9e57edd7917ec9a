import type { Clock, StreamHandlers } from '../../runtime/index.ts';

/**
 * Buffers the input of a paused process and delivers it in order on resume.
 *
 * As with a real process, the kernel keeps accepting connections and buffering bytes, and drops
 * datagrams once the socket buffer is full. On resume, due timers run before buffered input, as in
 * Node after a blocked event loop. Killing the process discards the buffer.
 */
export class PauseGate {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #pausedUntil = -Infinity;
  #waitingPackets = 0;
  #isWaking = false;
  #hasEnded = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Blocks input for `durationMs`. Never shortens a pause in progress. */
  pause(durationMs: number): void {
    const until = this.#clock.now() + durationMs;
    if (until <= this.#pausedUntil) return;
    this.#pausedUntil = until;
    this.#clock.schedule(durationMs, () => {
      this.#isWaking = this.#clock.now() >= this.#pausedUntil;
      if (this.#isWaking) this.#clock.schedule(0, () => this.#wake());
    });
  }

  /** Blocks input permanently and discards the buffer. */
  end(): void {
    this.#hasEnded = true;
    this.#waiting.length = 0;
  }

  /** Runs a call now, or when the process wakes. */
  run(call: () => void): void {
    if (this.#hasEnded) return;
    if (this.isOpen) call();
    else this.#waiting.push(call);
  }

  /** Like `run`, for a datagram. @returns false if dropped because the buffer is full or the process ended */
  runPacket(call: () => void): boolean {
    if (this.#hasEnded) return false;
    if (this.isOpen) {
      call();
      return true;
    }
    if (this.#waitingPackets >= MAX_WAITING_PACKETS) return false;
    this.#waitingPackets += 1;
    this.#waiting.push(call);
    return true;
  }

  /**
   * Wraps a stream's handlers so that all events pass through this gate.
   *
   * @param handlers - called once, as soon as the gate is open
   * @param isDropped - whether the owner destroyed the stream, in which case only `onClose` is delivered
   */
  wrap(handlers: () => StreamHandlers, isDropped: () => boolean): StreamHandlers {
    let real: StreamHandlers | null = null;
    const target = (): StreamHandlers => (real ??= handlers());
    if (this.isOpen) target();
    else this.run(() => void target());
    const pass = (call: (to: StreamHandlers) => void): void => {
      this.run(() => {
        if (!isDropped()) call(target());
      });
    };
    return {
      onOpen: () => pass((to) => to.onOpen?.()),
      onData: (bytes) => pass((to) => to.onData(bytes)),
      onEnd: () => pass((to) => to.onEnd?.()),
      onDrain: () => pass((to) => to.onDrain?.()),
      onClose: (error) => this.run(() => target().onClose(error)),
    };
  }

  /** Whether input is delivered immediately. */
  get isOpen(): boolean {
    if (this.#hasEnded) return false;
    return this.#clock.now() >= this.#pausedUntil && !this.#isWaking && this.#waiting.length === 0;
  }

  #wake(): void {
    this.#isWaking = false;
    if (this.#clock.now() < this.#pausedUntil) return;
    this.#waitingPackets = 0;
    for (const call of this.#waiting.splice(0)) {
      // Any of these calls may end the process.
      if (!this.#hasEnded) call();
    }
  }
}

/** Roughly the number of full packets that a default UDP socket buffer holds. */
const MAX_WAITING_PACKETS = 256;

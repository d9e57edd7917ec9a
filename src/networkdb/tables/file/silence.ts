import type { Clock, Timer } from '../../../runtime/index.ts';
import { TransportError } from '../../../runtime/index.ts';

/*
 * A call to a volume that hangs, such as a hard NFS mount without its server, never returns and cannot be cancelled. It
 * may still take effect, so no other write may begin. Only those who wait for it give up. Silence is counted in ticks of
 * a timer, so that a process that was frozen does not blame its disk.
 */

const TICK_MS = 1_000;
/** How long a disk may leave a call unanswered. */
const SILENT_MS = 30_000;

export function silenceError(path: string): TransportError {
  return new TransportError(
    'ERR_FILE',
    `the disk of the file ${path} does not answer: check its volume`,
    { path },
  );
}

/** Notices that a disk has stopped answering. */
export class Silence {
  /** Called when the disk begins to count as silent. */
  readonly onSilent: Set<() => void> = new Set();
  readonly #clock: Clock;
  #limitMs = SILENT_MS;
  #silentMs = 0;
  #openCalls = 0;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isSilent(): boolean {
    return this.#silentMs > this.#limitMs;
  }

  /** Begins to count the silence, until `stop()`. */
  callBegan(): void {
    this.#openCalls += 1;
    this.#tickLater();
  }

  /** Watches a call to the disk. */
  async of<T>(call: Promise<T>): Promise<T> {
    this.callBegan();
    try {
      return await call;
    } finally {
      this.#openCalls -= 1;
      this.#silentMs = 0;
      this.#tickLater();
    }
  }

  /** Watches a stream to or from the disk. Each of its pieces counts as an answer. */
  async *ofEach<T>(pieces: AsyncIterable<T>): AsyncGenerator<T, void> {
    const iterator = pieces[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.of(iterator.next());
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      await iterator.return?.();
    }
  }

  /** Waits for some work, unless the disk is or falls silent. @returns whether the work has ended */
  async unlessSilent(work: Promise<unknown>): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const giveUp = (): void => resolve(false);
    this.onSilent.add(giveUp);
    if (this.isSilent) giveUp();
    try {
      return await Promise.race([work.then(() => true), promise]);
    } finally {
      this.onSilent.delete(giveUp);
    }
  }

  /** From now on, one tick without an answer counts as silence. */
  losePatience(): void {
    this.#limitMs = TICK_MS;
    if (this.isSilent) this.#tell();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #tickLater(): void {
    if (this.#isStopped || this.#openCalls === 0) return;
    this.#timer ??= this.#clock.schedule(TICK_MS, () => {
      this.#timer = null;
      if (this.#openCalls > 0) this.#silentMs += TICK_MS;
      if (this.isSilent) this.#tell();
      else this.#tickLater();
    });
  }

  #tell(): void {
    for (const listener of [...this.onSilent]) listener();
  }
}

import type { MarkerSockets } from '../../runtime/index.ts';

/**
 * The marker sockets of one simulated process. They are shared by the processes of a host, and a pause does not hide
 * them.
 *
 * @internal
 */
export class MemoryMarkerSockets implements MarkerSockets {
  readonly #ofHost: Set<string>;
  readonly #soon: (run: () => void) => void;
  readonly #own = new Set<string>();
  #isClosed = false;

  /** @param soon - runs a callback in a later turn of the process */
  constructor(ofHost: Set<string>, soon: (run: () => void) => void) {
    this.#ofHost = ofHost;
    this.#soon = (run) => soon(() => this.#isClosed || run());
  }

  hold(name: string, onFailed: () => void): () => void {
    if (this.#isClosed || this.#ofHost.has(name)) {
      this.#soon(onFailed);
      return () => undefined;
    }
    this.#ofHost.add(name);
    this.#own.add(name);
    return () => this.#release(name);
  }

  isHeld(name: string, done: (isHeld: boolean | null) => void): void {
    const isHeld = this.#ofHost.has(name);
    this.#soon(() => done(isHeld));
  }

  close(): void {
    this.#isClosed = true;
    for (const name of this.#own) this.#release(name);
  }

  #release(name: string): void {
    if (this.#own.delete(name)) this.#ofHost.delete(name);
  }
}

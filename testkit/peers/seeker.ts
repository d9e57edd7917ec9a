import type { JoinTarget, Seeds, Seeker } from '../../src/index.ts';

/** Drives a seed source and records its warnings and pauses. Pauses take no time. */
export class Asking {
  readonly warnings: string[] = [];
  readonly pauses: number[] = [];
  readonly #stop = new AbortController();
  readonly #lists: AsyncIterator<readonly JoinTarget[]>;

  constructor(seeds: Seeds, self: Partial<Seeker> = {}) {
    const node: Seeker = {
      name: 'seeker',
      host: '10.0.0.1',
      port: 7946,
      pause: async (ms) => {
        this.#stop.signal.throwIfAborted();
        this.pauses.push(ms);
      },
      warn: (message) => this.warnings.push(message),
      ...self,
    };
    this.#lists = seeds(node, this.#stop.signal)[Symbol.asyncIterator]();
  }

  /** Returns the next list, or null when the source ends. */
  async next(): Promise<readonly JoinTarget[] | null> {
    const next = await this.#lists.next();
    return next.done === true ? null : next.value;
  }

  /** Ends the source, as the node does. */
  async end(): Promise<void> {
    this.#stop.abort(new Error('over'));
    await this.#lists.return?.().catch(() => undefined);
  }
}

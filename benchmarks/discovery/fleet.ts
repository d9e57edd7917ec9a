import { REQUEST_PORTS } from './addresses.ts';
import { Lists } from './lists.ts';
import { Posts } from './posts.ts';
import type { Condition, Tally } from './requests.ts';
import { GATEWAYS } from './requests.ts';

/** A backend's process, which has imported its library. */
export interface Backend {
  readonly port: number;
  readonly importMs: number;
  /** Listens, joins and registers. It does not wait until it is listed. */
  start(): Promise<{ readonly joinMs: number; readonly joinedAt: number }>;
  /** The processor time since before the import. */
  cpuMs(): Promise<number>;
  /** Resolves when it has stopped in order. */
  stop(): Promise<void>;
  kill(): void;
  freeze(): void;
  /** Lets a frozen backend work on the requests that have reached it. */
  thaw(): void;
  become(condition: Condition): Promise<void>;
}

/** What all processes and the server have used so far. */
export interface Usage {
  readonly cpuMs: number;
  readonly bytes: number;
  readonly packets: number;
}

const POLL_MS = 20;
const LIST_LIMIT_MS = 60_000;

/** The gateways and backends of one side, real or simulated. A figure that it cannot measure is NaN. */
export abstract class Fleet {
  /** The backends that should be listed, oldest first. */
  readonly healthy: Backend[] = [];
  /** The next `fill()` stops these in order. */
  readonly retired: Backend[] = [];
  readonly posts: Posts = new Posts();
  protected readonly lists: Lists = new Lists(GATEWAYS);
  #loaded = 0;

  abstract now(): number;
  abstract sleep(ms: number): Promise<void>;
  /** From 0 to 1. */
  abstract random(): number;
  abstract usage(): Promise<Usage>;
  abstract beginRequests(): Promise<void>;
  /** Waits for the requests that are on their way. */
  abstract endRequests(): Promise<Tally>;
  /** Kills the registry's server, if it has one. @returns a function that starts it again */
  abstract killServer(): Promise<() => Promise<void>>;
  protected abstract loadBackend(port: number): Promise<Backend>;

  load(): Promise<Backend> {
    this.#loaded += 1;
    return this.loadBackend(REQUEST_PORTS.first + this.#loaded);
  }

  /** Starts backends until so many are healthy and listed. */
  async fill(count: number): Promise<void> {
    await Promise.all([this.#startUpTo(count), ...this.retired.splice(0).map((old) => old.stop())]);
    await this.untilRight();
  }

  async #startUpTo(count: number): Promise<void> {
    while (this.healthy.length < count) {
      const backend = await this.load();
      await backend.start();
      this.healthy.push(backend);
    }
  }

  /** Waits until all gateways list exactly the healthy backends. @returns when that began, or NaN if time is up */
  async rightWithin(limitMs: number): Promise<number> {
    const end = this.now() + limitMs;
    while (this.now() < end) {
      const since = this.lists.rightSince(this.#ports);
      if (since !== null) return since;
      await this.sleep(POLL_MS);
    }
    return NaN;
  }

  /** As {@link rightWithin}. @throws Error if the lists never get right */
  async untilRight(): Promise<number> {
    const since = await this.rightWithin(LIST_LIMIT_MS);
    if (!Number.isNaN(since)) return since;
    const [lists, ports] = [this.lists.toString(), this.#ports.join(' ')];
    throw new Error(`after ${LIST_LIMIT_MS} ms, the gateways list ${lists} instead of [${ports}]`);
  }

  get #ports(): number[] {
    return this.healthy.map(({ port }) => port);
  }
}

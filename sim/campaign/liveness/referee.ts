import { BrokenPromise } from '../run/episodic.ts';
import type { Fleet } from '../run/fleet.ts';
import type { Bounds, Duty } from './bounds.ts';

/** Work that the core has begun. */
export interface Work {
  readonly duty: Duty;
  readonly what: string;
  /** Whether a promise makes it wait for sick members too. */
  readonly needsEverybody: boolean;
  /** How many steps it has, each with the whole bound. @defaultValue 1 */
  readonly steps?: number;
  /** What it may take on top of the bound. @defaultValue 0 */
  readonly extraMs?: number;
}

/** Holds measurements against their bounds, and keeps the first breach of each duty. */
export class Referee {
  /** The largest share of its bound that each duty has needed. */
  readonly shares: Partial<Record<Duty, number>> = {};
  readonly bounds: Bounds;
  /** When a healthy member last listed a silent one. */
  silentListedAt = 0;
  readonly #fleet: Fleet;
  readonly #breaches = new Map<Duty, string>();
  /** With the time at which each began. */
  readonly #running = new Map<Work, number>();

  constructor(fleet: Fleet, bounds: Bounds) {
    this.#fleet = fleet;
    this.bounds = bounds;
  }

  isRunning(duty: Duty): boolean {
    return [...this.#running.keys()].some((work) => work.duty === duty);
  }

  /** Times a call, which must resolve. */
  time(work: Work, call: Promise<unknown>): void {
    const since = this.#fleet.world.now;
    this.#running.set(work, since);
    call.then(
      () => {
        this.#running.delete(work);
        this.#fleet.count(`liveness: ${work.duty}`);
        this.waited(work, since);
      },
      (error: unknown) => this.breach(work.duty, `${work.what} failed: ${String(error)}`),
    );
  }

  /** Notes that work has been waiting from `since` until now. */
  waited({ duty, what, needsEverybody, steps = 1, extraMs = 0 }: Work, since: number): void {
    const { everybodyMs, promptMs } = this.bounds;
    const ms = this.#fleet.world.now - Math.max(since, needsEverybody ? this.silentListedAt : 0);
    const boundMs = steps * (needsEverybody ? everybodyMs : promptMs) + extraMs;
    this.measure(duty, `ms for ${what}`, ms, boundMs);
  }

  /** @param what - the unit, and what was measured */
  measure(duty: Duty, what: string, value: number, bound: number): void {
    this.shares[duty] = Math.max(this.shares[duty] ?? 0, value / bound);
    if (value > bound)
      this.breach(duty, `${value.toFixed(0)} ${what}, where the bound is ${bound.toFixed(0)}`);
  }

  breach(duty: Duty, text: string): void {
    const { settings, world } = this.#fleet;
    if (this.#breaches.has(duty) || settings.variant.skip.includes(duty)) return;
    this.#breaches.set(duty, `at ${world.now.toFixed(0)} ms, ${text}`);
  }

  /** @throws BrokenPromise if a duty was breached, also by a call that is still running */
  check(): void {
    for (const [work, since] of this.#running) this.waited(work, since);
    const [first] = this.#breaches;
    if (first !== undefined) throw new BrokenPromise(...first);
  }
}

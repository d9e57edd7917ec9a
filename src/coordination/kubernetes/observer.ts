import type { Clock } from '../../runtime/index.ts';
import type { Lease } from './leases.ts';

/**
 * Says who holds a Lease, without comparing the dates of two machines. As in client-go, a claim lasts for its duration
 * from the moment at which this process first saw it. The holder counts from before it wrote the claim, so it stops first.
 */
export class Observer {
  readonly #clock: Clock;
  #seen: Lease | null = null;
  #seenAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Milliseconds until the claim runs out; 0 if the office is vacant. */
  get leftMs(): number {
    if (this.#seen === null || this.#seen.holder === '') return 0;
    return Math.max(0, this.#seenAt + this.#seen.durationMs - this.#clock.now());
  }

  get holder(): string | undefined {
    return this.leftMs > 0 ? this.#seen?.holder : undefined;
  }

  /** Whether the claim that is still running here has already run out by a date. That proves nothing, because dates differ. */
  isOverdue(date: number): boolean {
    const seen = this.#seen;
    return seen !== null && this.leftMs > 0 && seen.renewedAt + seen.durationMs < date;
  }

  /** @param lease - null if it is gone. Its holder may not know that yet, so its claim runs on. */
  saw(lease: Lease | null): void {
    if (lease === null) return;
    const seen = this.#seen;
    const isSame = seen?.holder === lease.holder && seen.renewedAt === lease.renewedAt;
    if (!isSame) this.#seenAt = this.#clock.now();
    this.#seen = lease;
  }
}

/** Keeps what a store has seen of its latest locks from one call to the next, so that short waits add up to a claim's duration. */
export class Sightings {
  readonly #clock: Clock;
  readonly #byOffice = new Map<string, Observer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  of(office: string): Observer {
    const observer = this.#byOffice.get(office) ?? new Observer(this.#clock);
    this.#byOffice.delete(office);
    this.#byOffice.set(office, observer);
    const [oldest = office] = this.#byOffice.keys();
    if (this.#byOffice.size > MAX_SIGHTINGS) this.#byOffice.delete(oldest);
    return observer;
  }
}

const MAX_SIGHTINGS = 1_000;

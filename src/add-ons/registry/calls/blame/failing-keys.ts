import type { ConsecutiveFailures } from '../stats/consecutive-failures.ts';
import type { OpenTry } from '../stats/in-flight.ts';
import { RUN } from '../stats/significance.ts';

/*
 * Tells the failures of single affinity keys from those of their instance. Users whose requests all fail would otherwise
 * have one instance after the other ejected, and move everybody else's keys.
 */

/** It only bounds the memory. */
const MAX_KEYS = 256;

/** Stands for the instance whose failures it counts. */
type Place = ConsecutiveFailures;

interface FailingKey {
  /** Where it began to fail, and when. */
  readonly place: Place;
  readonly since: number;
  /** How many successes it takes to be forgotten. A rate limit lets some calls through. */
  throttled: number;
}

/** The keys of one service whose calls fail. */
export class FailingKeys {
  /** Oldest first. */
  readonly #keys = new Map<string, FailingKey>();

  /** Whether a key had been failing before this try, while its instance serves others, or while it fails on another too. */
  explains({ key, startedAt }: OpenTry, place: Place, nowMs: number): boolean {
    const known = this.#get(key);
    if (known === undefined) return false;
    // The calls of one page fail together on a broken instance too.
    if (known.throttled === 0 && startedAt < known.since) return false;
    if (known.place !== place) return true;
    return place.servedAt >= known.since || place.hasJustServed(nowMs);
  }

  fail(key: string | undefined, place: Place, isThrottled: boolean, nowMs: number): void {
    if (key === undefined) return;
    const known = this.#keys.get(key) ?? this.#add(key, place, nowMs);
    known.throttled = isThrottled ? Math.min(RUN, known.throttled + 1) : 0;
  }

  succeed(key: string | undefined): void {
    const known = this.#get(key);
    if (known !== undefined && (known.throttled -= 1) <= 0) this.#keys.delete(key as string);
  }

  #get(key: string | undefined): FailingKey | undefined {
    return key === undefined ? undefined : this.#keys.get(key);
  }

  #add(key: string, place: Place, since: number): FailingKey {
    if (this.#keys.size === MAX_KEYS) this.#keys.delete(this.#keys.keys().next().value as string);
    const known = { place, since, throttled: 0 };
    this.#keys.set(key, known);
    return known;
  }
}

import type { LocalNode } from '../../networkdb/index.ts';
import type { Timer } from '../../runtime/index.ts';
import { nameOfKey } from './keys.ts';
import type { RateLimiter } from './limiter.ts';
import type { Shared } from './shared.ts';
import type { Window } from './windows.ts';
import { roundOf } from './windows.ts';

/*
 * With a `skip…` option, express-rate-limit takes a hit back when its response has been sent. It names only the key,
 * and it may do so for a request that it refused. Its MemoryStore need not know which request is meant, because it
 * counts refused hits too. A sliding store must not carry those into the next window, so it follows two rules:
 *
 * 1. Until the time that its client was told, a refused hit counts on this member, as in MemoryStore, and is the first
 *    to be taken back. So a refusal never frees the place of a served request. After that time, the middleware no
 *    longer takes it back.
 * 2. If the middleware does not take refusals back, rule 1 leaves the hit of a skipped request counted instead. That hit
 *    is dropped when its window ends, as MemoryStore drops it. A refusal is normally a failed request. So with
 *    `skipFailedRequests` this applies only to a key whose latest refusals have not all been taken back by then.
 *
 * A client that sends only skipped requests is thus served again at most two windows later than with MemoryStore. If a
 * custom `handler` or `requestWasSuccessful` makes refusals look successful, a refused client may be limited as if the
 * windows were fixed.
 */

/** The most keys in each of the maps below. */
const MAX_KEYS = 100_000;
/** The wait for a window's end goes in steps, so that it follows the date and ends soon after the node has closed. */
const STEP_MS = 1_000;

/** A key's refused hits that have not been taken back. */
export interface Refusals {
  readonly hits: number;
  /** The date at which they stop counting. */
  readonly until: number;
}

interface Entry extends Refusals {
  hits: number;
  /** The window of the latest refusal, and the key's round in it. A reset on any member starts a new round. */
  readonly window: Window;
  readonly round: number;
}

/** Takes back the hits of a sliding store whose middleware has a `skip…` option. */
export class SkippedRequests {
  readonly #node: LocalNode;
  readonly #limiter: RateLimiter;
  readonly #shared: Shared;
  readonly #skipsFailed: boolean;
  #window: Window;
  /** Refusals in two generations, because none counts much longer than the next window. */
  #young = new Map<string, Entry>();
  #old = new Map<string, Entry>();
  /** The hits that rule 2 may drop from the current window. */
  readonly #toDrop = new Map<string, number>();
  #timer: Timer | null = null;

  constructor(node: LocalNode, limiter: RateLimiter, skipsFailed: boolean) {
    this.#node = node;
    this.#limiter = limiter;
    this.#shared = limiter.shared;
    this.#skipsFailed = skipsFailed;
    this.#window = this.#shared.windows.current();
  }

  refusalsOf(key: string): Refusals | undefined {
    this.#catchUp();
    return this.#entryOf(nameOfKey(key));
  }

  /** Notes a refusal. @param refusals - all of the key's, with this one */
  refuse(key: string, refusals: Refusals): void {
    const [name, window] = [nameOfKey(key), this.#window];
    if (this.#young.size >= MAX_KEYS) this.#age();
    this.#young.set(name, { ...refusals, window, round: roundOf(window, name) });
  }

  /** Takes back a refused hit if there is one, and else this member's latest. */
  takeBack(key: string): void {
    this.#catchUp();
    const name = nameOfKey(key);
    const [refusals, toDrop] = [this.#entryOf(name), this.#toDrop.get(name) ?? 0];
    if (refusals !== undefined) refusals.hits -= 1;
    const { previous } = this.#shared.windows;
    // A hit that is sure to be dropped must not be taken back as well.
    const isCurrent = this.#ownHits(this.#window, name) > (this.#skipsFailed ? 0 : toDrop);
    const isPrevious = !isCurrent && previous !== null && this.#ownHits(previous, name) > 0;
    if (refusals === undefined) {
      if (isPrevious) this.#refund(previous, name, 1);
      else this.#limiter.refund(key);
    } else if (isCurrent && this.#toDrop.size < MAX_KEYS) {
      this.#toDrop.set(name, toDrop + 1);
      this.#awaitEnd();
    } else if (isPrevious && !this.#skipsFailed) this.#refund(previous, name, 1);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #latestOf(name: string): Entry | undefined {
    return this.#young.get(name) ?? this.#old.get(name);
  }

  /** The key's refusals, if any still count. */
  #entryOf(name: string): Entry | undefined {
    const entry = this.#latestOf(name);
    if (entry === undefined || entry.hits === 0) return undefined;
    const isReset = roundOf(entry.window, name) !== entry.round;
    return isReset || entry.until <= this.#shared.windows.date ? undefined : entry;
  }

  /** Acts on the end of a window, if one has ended. */
  #catchUp(): void {
    const [ended, current] = [this.#window, this.#shared.windows.current()];
    if (ended === current) return;
    this.#window = current;
    for (const [name, hits] of this.#toDrop) {
      if (this.#skipsFailed && this.#latestOf(name)?.hits === 0) continue;
      this.#refund(ended, name, Math.min(hits, this.#ownHits(ended, name)));
    }
    this.#toDrop.clear();
    this.#age();
  }

  /** The other members must learn of dropped hits even if this one gets no further request. */
  #awaitEnd(): void {
    if (this.#timer !== null || this.#toDrop.size === 0 || !this.#node.isOpen) return;
    const waitMs = Math.min(this.#shared.windows.remainingMs, STEP_MS);
    this.#timer = this.#node.clock.schedule(waitMs, () => {
      this.#timer = null;
      this.#catchUp();
      this.#awaitEnd();
    });
  }

  #age(): void {
    this.#old = this.#young;
    this.#young = new Map();
  }

  #ownHits({ counts }: Window, name: string): number {
    const { process } = this.#shared.exchange.sender;
    const [, , , hits = 0, refunds = 0] = counts.rowsOf(name, (each) => each === process)[0] ?? [];
    return hits - refunds;
  }

  #refund({ counts }: Window, name: string, hits: number): void {
    const { sender } = this.#shared.exchange;
    counts.refund(name, sender.process, Math.max(0, hits));
    sender.sendSoon();
  }
}

import type { Timer } from '../../runtime/index.ts';
import { placeKey } from '../store/names.ts';
import type { EntryAddress, EntryVersion, StoredEntry } from '../store/entries/entry.ts';
import type { Writer } from '../events/writer.ts';
import { MAX_RECENT, Cooldown } from './cooldown.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Rewrites local entries with a later time when members disagree about them, as detected by
 * `equal-times.ts` and `unknown-owners.ts`. Rewrites of a key are spaced at least 30 s apart, so that two
 * owners cannot trigger each other in a tight loop. All state is bounded. If the queue is full, the
 * next bulk sync finds the disagreement again.
 */

/** Keys rewritten per event loop turn. */
const SLICE = 128;
/** Cap on the size of queued values. */
const MAX_WAITING_BYTES = 8_388_608;

/** A planned rewrite of a local entry. */
export interface Rewrite {
  readonly address: EntryAddress;
  /** The version that this node wrote. */
  readonly mine: EntryVersion;
  readonly delayMs: number;
  /** Whether the rewrite is still needed, given the entry stored when it is due. */
  readonly isNeeded: (held: StoredEntry) => boolean;
}

interface Waiting extends Omit<Rewrite, 'delayMs'> {
  readonly dueAt: number;
}

/** Schedules and performs rewrites of local entries. */
export class Reassertions {
  readonly #state: TableState;
  readonly #writer: Writer;
  readonly #waiting = new Map<string, Waiting>();
  /** Recently rewritten keys. */
  readonly #done = new Cooldown();
  #waitingBytes = 0;
  #timer: Timer | null = null;
  #armedFor = Infinity;

  constructor(state: TableState, writer: Writer) {
    this.#state = state;
    this.#writer = writer;
  }

  /** Number of keys waiting to be rewritten. */
  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Schedules a rewrite, unless one is already queued for this or a later write of the key. */
  plan({ address, mine, delayMs, isNeeded }: Rewrite): void {
    const place = placeKey(address);
    const earlier = this.#waiting.get(place);
    if (earlier !== undefined && earlier.mine.time >= mine.time) return;
    const now = this.#state.clock.now();
    const freedBytes = earlier?.mine.value.length ?? 0;
    const bytes = this.#waitingBytes - freedBytes + mine.value.length;
    const isFull = earlier === undefined && this.#waiting.size >= MAX_RECENT;
    if (isFull || bytes > MAX_WAITING_BYTES || !this.#done.hasRoom(now)) {
      this.#state.counters.add('tables.rewrites.skipped');
      return;
    }
    const dueAt = Math.max(now + delayMs, this.#done.freeAt(place));
    const { network, table, key } = address;
    this.#waiting.set(place, { address: { network, table, key }, mine, dueAt, isNeeded });
    this.#waitingBytes = bytes;
    this.#arm(dueAt);
  }

  #arm(dueAt: number): void {
    if (dueAt >= this.#armedFor) return;
    this.#timer?.cancel();
    this.#armedFor = dueAt;
    this.#timer = this.#state.after(Math.max(0, dueAt - this.#state.clock.now()), () => {
      this.#timer = null;
      this.#armedFor = Infinity;
      this.#arm(this.#runDue());
    });
  }

  /** Performs up to one slice of due rewrites. @returns when to run again */
  #runDue(): number {
    const now = this.#state.clock.now();
    let soonest = Infinity;
    let room = SLICE;
    for (const [place, waiting] of this.#waiting) {
      if (waiting.dueAt > now || room === 0) {
        soonest = Math.min(soonest, waiting.dueAt);
        continue;
      }
      room -= 1;
      this.#waiting.delete(place);
      this.#waitingBytes -= waiting.mine.value.length;
      if (!this.#isNeeded(waiting)) continue;
      this.#done.add(place, now);
      this.#writer.rewrite(waiting.address, waiting.mine);
      this.#state.counters.add('tables.rewrites.written');
    }
    return soonest;
  }

  #isNeeded({ address: { network, table, key }, isNeeded }: Waiting): boolean {
    const { attachments, store } = this.#state;
    if (attachments.joined(network) === undefined) return false;
    const held = store.get(network, table, key);
    return held !== undefined && isNeeded(held);
  }
}

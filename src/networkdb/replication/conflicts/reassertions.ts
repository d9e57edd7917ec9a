import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { EntryLocation, EntryVersion, StoredEntry } from '../../store/entry.ts';
import { locationKey } from '../../store/map-keys.ts';
import { networkOf } from '../../store/keyspaces.ts';
import type { Writer } from '../local-writes/writer.ts';
import { Cooldown, MAX_RECENT } from './cooldown.ts';

/*
 * Rewrites local entries with a later time when members disagree about them, as detected by
 * `equal-times.ts` and `unknown-owners.ts`. Rewrites of a key are spaced at least 30 s apart, so that two
 * owners cannot trigger each other in a tight loop. All state is bounded. If the queue is full, the
 * next bulk sync finds the disagreement again.
 */

type Context = Uses<'attachments' | 'clock' | 'counters' | 'life' | 'slices' | 'store'>;

/** Cap on the size of queued values. */
const MAX_WAITING_BYTES = 8_388_608;

/** A planned rewrite of a local entry. */
export interface Rewrite {
  readonly address: EntryLocation;
  /** The version that this node wrote. */
  readonly mine: EntryVersion;
  readonly delayMs: number;
  /** Whether the rewrite is still needed, given the entry stored when it is due. */
  readonly isNeeded: (held: StoredEntry) => boolean;
}

/** Schedules and performs rewrites of local entries. */
export class Reassertions {
  readonly #state: Context;
  readonly #writer: Writer;
  readonly #waiting = new Map<string, { readonly mine: EntryVersion; readonly timer: Timer }>();
  /** Recently rewritten keys. */
  readonly #done = new Cooldown();
  #waitingBytes = 0;

  constructor(state: Context, writer: Writer) {
    this.#state = state;
    this.#writer = writer;
  }

  /** Number of keys waiting to be rewritten. */
  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Schedules a rewrite, unless one is already queued for this or a later write of the key. */
  plan({ address, mine, delayMs, isNeeded }: Rewrite): void {
    const location = locationKey(address);
    const earlier = this.#waiting.get(location);
    if (earlier !== undefined && earlier.mine.time >= mine.time) return;
    const now = this.#state.clock.now();
    const freedBytes = earlier?.mine.value.length ?? 0;
    const bytes = this.#waitingBytes - freedBytes + mine.value.length;
    const isFull = earlier === undefined && this.#waiting.size >= MAX_RECENT;
    if (isFull || bytes > MAX_WAITING_BYTES || !this.#done.hasRoom(now)) {
      this.#state.counters.add('tables.rewrites.skipped');
      return;
    }
    // Copy the address, because the caller may have passed a decoder object that it reuses for the next event.
    const { keyspace, table, key } = address;
    const steps = this.#rewrite(location, {
      address: { keyspace, table, key },
      mine,
      delayMs,
      isNeeded,
    });
    const waitMs = Math.max(delayMs, this.#done.freeAt(location) - now);
    const timer = this.#state.life.after(waitMs, () => this.#state.slices.run(steps));
    earlier?.timer.cancel();
    this.#waiting.set(location, { mine, timer });
    this.#waitingBytes = bytes;
  }

  /**
   * Performs one rewrite, if it is still needed. It is a generator so that the scheduler (`slices.ts`) can spread many
   * rewrites that are due together over several event loop turns.
   */
  *#rewrite(location: string, { address, mine, isNeeded }: Rewrite): Generator<number, void> {
    const { attachments, clock, counters, store } = this.#state;
    if (this.#waiting.get(location)?.mine !== mine) return;
    this.#waiting.delete(location);
    this.#waitingBytes -= mine.value.length;
    const held = store.get(address.keyspace, address.table, address.key);
    if (
      attachments.joined(networkOf(address.keyspace)) !== undefined &&
      held !== undefined &&
      isNeeded(held)
    ) {
      this.#done.add(location, clock.now());
      this.#writer.rewrite(address, mine);
      counters.add('tables.rewrites.written');
    }
    yield mine.value.length;
  }
}

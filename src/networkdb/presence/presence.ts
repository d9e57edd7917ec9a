import { checkFields, checkWait, Feed, SKIPPED, StateError } from '../../runtime/index.ts';
import { checkArgument, CODEC } from '../arguments.ts';
import type { Uses } from '../context.ts';
import type { TableCodec } from '../values/codecs.ts';
import { decodeValue, encodeValue } from '../values/codecs.ts';
import { Watch } from '../watch/watch.ts';
import type { PresenceEntry, Roster, Slot } from './roster.ts';
import type { Topic, Tracked } from './topic.ts';

type Context = Uses<'clock' | 'counters'>;

/** Options of `network.presence`. */
export interface PresenceOptions {
  /**
   * Milliseconds that entries stay `unknown` after the process that tracked them has ended. Allow enough
   * time for clients to reconnect to another process.
   *
   * @defaultValue 10000
   */
  readonly graceMs?: number | undefined;
}

/** The changes since the previous read. */
export interface PresenceChanges<T> {
  readonly joins: readonly PresenceEntry<T>[];
  /** Entries whose state, status or member changed. */
  readonly updates: readonly PresenceEntry<T>[];
  /** Entries that left, as last reported. */
  readonly leaves: readonly PresenceEntry<T>[];
}

/**
 * Users, devices or processes that are connected to any member. Each member tracks its own, and all members see them all.
 *
 * Eventually consistent, like every table: no leader is needed, and in a partition each side keeps what it sees.
 */
export class Presence<T> {
  readonly #state: Context;
  readonly #topic: Topic;
  readonly #codec: TableCodec<T>;
  readonly #read = new WeakMap<PresenceEntry<Uint8Array>, PresenceEntry<T> | null>();

  /** @throws StateError `ERR_ARGUMENT_INVALID` */
  constructor(state: Context, topic: Topic, codec: TableCodec<T>) {
    checkArgument('presence', 'codec', codec, CODEC);
    this.#state = state;
    this.#topic = topic;
    this.#codec = codec;
  }

  /**
   * Adds an entry that lasts until `end()` is called or this process ends.
   *
   * @param id - a non-empty string of up to about 700 bytes
   * @throws StateError `ERR_ARGUMENT_INVALID`, and what `Table.set` throws
   */
  track(id: string, state: T): Tracked<T> {
    if (typeof id !== 'string' || id === '') {
      throw new StateError('ERR_ARGUMENT_INVALID', 'track: id must be a non-empty string', {
        id,
      });
    }
    return this.#topic.track(id, state, (next) => encodeState(this.#codec, next));
  }

  /**
   * Returns all entries, or those of one id. States that the codec cannot decode are skipped and counted as
   * `tables.unreadable`.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NETWORK_NOT_JOINED`, `ERR_CLOSED`
   */
  entries(options: { readonly id?: string | undefined } = {}): readonly PresenceEntry<T>[] {
    checkFields('entries', options, ['id']);
    this.#topic.assertOpen();
    const slots = [...this.#topic.roster.slots(options.id)];
    return slots.map((slot) => this.#entry(slot)).filter((entry) => entry !== null);
  }

  /**
   * Yields the current entries as joins, then every change, in batches of up to 100. Changes are merged for
   * a slow reader, so no backlog builds up. The watch ends when this node leaves the network.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NETWORK_NOT_JOINED`, `ERR_CLOSED`
   */
  watch(options: { readonly signal?: AbortSignal | undefined } = {}): Watch<PresenceChanges<T>> {
    checkWait(options);
    checkFields('presence', options, ['signal']);
    this.#topic.assertOpen();
    const feed = new PresenceFeed(this.#topic.roster, (slot) => this.#entry(slot));
    return new Watch(feed, options.signal, this.#state.clock);
  }

  #entry({ present }: Slot): PresenceEntry<T> | null {
    if (present === null) return null;
    const known = this.#read.get(present);
    if (known !== undefined) return known;
    let entry: PresenceEntry<T> | null = null;
    try {
      entry = Object.freeze({ ...present, state: decodeValue(this.#codec, present.state) });
    } catch {
      this.#state.counters.add('tables.unreadable');
    }
    this.#read.set(present, entry);
    return entry;
  }
}

/** One reader's unread slots, and the entries last reported to it. */
class PresenceFeed<T> extends Feed<PresenceChanges<T>> {
  readonly #read: (slot: Slot) => PresenceEntry<T> | null;
  readonly #reported = new Map<Slot, PresenceEntry<T>>();
  readonly #changed: Set<Slot>;
  #next = noChanges<T>();

  constructor(roster: Roster, read: (slot: Slot) => PresenceEntry<T> | null) {
    super();
    this.#read = read;
    this.#changed = new Set(roster.slots());
    roster.readers.add(this);
    this.onEnd = () => roster.readers.delete(this);
  }

  get bufferedCount(): number {
    return this.#changed.size;
  }

  changed(slot: Slot): void {
    // An entry that came and went unread leaves nothing behind, however long the reader pauses.
    if (slot.present === null && !this.#reported.has(slot)) this.#changed.delete(slot);
    else this.#changed.add(slot);
    this.onReadable();
  }

  /** Handles one slot per call, so that the watch can yield in between. */
  take(): PresenceChanges<T> | typeof SKIPPED | null {
    const [slot] = this.#changed;
    if (slot !== undefined) this.#note(slot);
    const { joins, updates, leaves } = this.#next;
    const count = joins.length + updates.length + leaves.length;
    if (this.#changed.size > 0 && count < MAX_CHANGES) return SKIPPED;
    if (count === 0) return null;
    const changes = this.#next;
    this.#next = noChanges();
    return Object.freeze(changes);
  }

  clear(): void {
    this.#changed.clear();
    this.#reported.clear();
  }

  #note(slot: Slot): void {
    this.#changed.delete(slot);
    const reported = this.#reported.get(slot);
    const present = this.#read(slot);
    if (present === null) {
      this.#reported.delete(slot);
      if (reported !== undefined) this.#next.leaves.push(reported);
    } else if (reported !== present) {
      this.#reported.set(slot, present);
      (reported === undefined ? this.#next.joins : this.#next.updates).push(present);
    }
  }
}

function noChanges<T>(): Record<keyof PresenceChanges<T>, PresenceEntry<T>[]> {
  return { joins: [], updates: [], leaves: [] };
}

const MAX_CHANGES = 100;

/** A custom codec may accept `undefined`, so the codec decides whether a state is required. */
function encodeState<T>(codec: TableCodec<T>, state: T): Uint8Array {
  try {
    return encodeValue(codec, state);
  } catch (error) {
    if (state !== undefined) throw error;
    throw new StateError('ERR_TABLE_CODEC', 'presence: a state is required, as in track(id, {})');
  }
}

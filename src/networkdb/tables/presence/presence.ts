import type { GossipError, Opaque } from '../../../runtime/index.ts';
import { checkFields, checkWait, Feed, SKIPPED, StateError } from '../../../runtime/index.ts';
import { checkArgument, CODEC } from '../../arguments.ts';
import type { Uses } from '../../replica/context.ts';
import type { TableCodec } from '../../replica/values/codecs.ts';
import { encodeMessage, keptDecoder } from '../../replica/values/codecs.ts';
import { Watch } from '../../replica/watch/watch.ts';
import { networkOf } from '../../store/keyspaces.ts';
import type { PresenceEntry, Slot } from './roster.ts';
import type { Topic, Tracked } from './topic.ts';
import { stateOf } from './topic.ts';
import { TABLE_PREFIX } from './topics.ts';

type Context = Uses<'clock' | 'failures'>;

/** Runs an action on a topic, which exists only while it is in use. */
type WithTopic = <R>(action: (topic: Topic) => R) => R;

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
 * Users, devices or processes that are connected to any member. Each member tracks its own, and all members see them
 * all.
 *
 * Eventually consistent, like every table: no leader is needed, and in a partition each side keeps what it sees.
 */
export class Presence<T> {
  readonly #state: Context;
  readonly #withTopic: WithTopic;
  readonly #codec: TableCodec<T>;
  readonly #encode = (state: T): Uint8Array => encodeState(this.#codec, state);

  /** @throws StateError `ERR_ARGUMENT_INVALID` */
  constructor(state: Opaque<Context>, withTopic: Opaque<WithTopic>, codec: TableCodec<T>) {
    checkArgument('presence', 'codec', codec, CODEC);
    this.#state = state;
    this.#withTopic = withTopic;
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
    return this.#withTopic((topic) => topic.track(id, state, this.#encode));
  }

  /**
   * Returns all entries, or those of one id. States that the codec cannot decode are skipped and counted as
   * `tables.unreadable`.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NETWORK_NOT_JOINED`, `ERR_CLOSED`
   */
  entries(options: { readonly id?: string | undefined } = {}): readonly PresenceEntry<T>[] {
    checkFields('entries', options, ['id']);
    const slots = this.#withTopic(({ roster }) => [...roster.slots(options.id)]);
    return slots.map((slot) => this.#entry(slot)).filter((entry) => entry !== null);
  }

  /**
   * Counts all entries, or those of one id, in constant time. Decodes nothing, so it includes unreadable states.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NETWORK_NOT_JOINED`, `ERR_CLOSED`
   */
  count(options: { readonly id?: string | undefined } = {}): number {
    checkFields('count', options, ['id']);
    return this.#withTopic(({ roster }) => roster.count(options.id));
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
    const feed = this.#withTopic((topic) => new PresenceFeed(topic, (slot) => this.#entry(slot)));
    return new Watch(feed, options.signal, this.#state.clock);
  }

  #entry(slot: Slot): PresenceEntry<T> | null {
    const { id, entry, status } = slot;
    if (status === 'gone') return null;
    if (slot.decodedBy === this.#codec) return slot.decoded as PresenceEntry<T> | null;
    let decoded: PresenceEntry<T> | null = null;
    try {
      const state = keptDecoder(this.#codec)(stateOf(entry));
      decoded = Object.freeze({ id, state, status, member: entry.owner, time: entry.time });
    } catch (error) {
      const resource = {
        kind: 'topic',
        network: networkOf(entry.keyspace),
        name: entry.table.slice(TABLE_PREFIX.length),
      } as const;
      this.#state.failures.unreadable(resource, entry.owner, error as GossipError);
    }
    slot.decodedBy = this.#codec;
    return (slot.decoded = decoded);
  }
}

/**
 * The queue behind one presence watch. It holds the slots (`roster.ts`) that have changed since the reader last saw
 * them, and the entry that was last reported for each slot.
 */
class PresenceFeed<T> extends Feed<PresenceChanges<T>> {
  readonly #read: (slot: Slot) => PresenceEntry<T> | null;
  readonly #reported = new Map<Slot, PresenceEntry<T>>();
  readonly #changed: Set<Slot>;
  /**
   * The iterator over `#changed`. It is kept between calls, because a new one would have to step over every slot that
   * was deleted from the set.
   */
  #cursor: Iterator<Slot, undefined> | null = null;
  #next = noChanges<T>();

  constructor(topic: Topic, read: (slot: Slot) => PresenceEntry<T> | null) {
    super();
    const { roster } = topic;
    this.#read = read;
    this.#changed = new Set(roster.slots());
    roster.readers.add(this);
    this.onEnd = () => {
      roster.readers.delete(this);
      topic.stopIfUnused();
    };
  }

  get bufferedCount(): number {
    return this.#changed.size;
  }

  changed(slot: Slot): void {
    // An entry that came and went unread leaves nothing behind, however long the reader pauses.
    if (slot.status === 'gone' && !this.#reported.has(slot)) this.#changed.delete(slot);
    else this.#changed.add(slot);
    this.onReadable();
  }

  /** Handles a few slots per call, so that the watch can yield in between. */
  take(): PresenceChanges<T> | typeof SKIPPED | null {
    const { joins, updates, leaves } = this.#next;
    let count = joins.length + updates.length + leaves.length;
    for (let left = TAKE_BYTES; left > 0 && count < MAX_CHANGES && this.#changed.size > 0;) {
      const slot = (this.#cursor ??= this.#changed.values()).next().value as Slot;
      left -= SLOT_BYTES + slot.entry.value.length;
      this.#note(slot);
      count = joins.length + updates.length + leaves.length;
    }
    if (this.#changed.size === 0) this.#cursor = null;
    if (this.#changed.size > 0 && count < MAX_CHANGES) return SKIPPED;
    if (count === 0) return null;
    const changes = this.#next;
    this.#next = noChanges();
    return Object.freeze(changes);
  }

  clear(): void {
    this.#changed.clear();
    this.#reported.clear();
    this.#cursor = null;
  }

  #note(slot: Slot): void {
    this.#changed.delete(slot);
    const reported = this.#reported.get(slot);
    const present = this.#read(slot);
    if (present === null) {
      this.#reported.delete(slot);
      if (reported !== undefined) this.#next.leaves.push(reported);
    } else if (!isSame(reported, present)) {
      this.#reported.set(slot, present);
      (reported === undefined ? this.#next.joins : this.#next.updates).push(present);
    }
  }
}

function isSame<T>(one: PresenceEntry<T> | undefined, other: PresenceEntry<T>): boolean {
  return one?.time === other.time && one.member === other.member && one.status === other.status;
}

function noChanges<T>(): Record<keyof PresenceChanges<T>, PresenceEntry<T>[]> {
  return { joins: [], updates: [], leaves: [] };
}

const MAX_CHANGES = 100;

/**
 * Limits the work of one `take` to about eight small states, or one large one. With much less, a reader could not keep
 * up with a burst of joins.
 */
const TAKE_BYTES = 1_024;
const SLOT_BYTES = 112;

/** A custom codec may accept `undefined`, so the codec decides whether a state is required. */
function encodeState<T>(codec: TableCodec<T>, state: T): Uint8Array {
  try {
    return encodeMessage(codec, state);
  } catch (error) {
    if (state !== undefined) throw error;
    throw new StateError('ERR_TABLE_CODEC', 'presence: a state is required, as in track(id, {})');
  }
}

import type { LaneId, MessageBatch } from '../../../codec/index.ts';
import type { Waiter, WaitOptions } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Arrival, MessageDecoder } from './channel-feed.ts';
import { ChannelFeed } from './channel-feed.ts';
import { EarlyMessages } from './early-messages.ts';
import type { Losses } from './losses.ts';

type Context = Uses<'clock' | 'counters' | 'life' | 'localName' | 'waiters'>;

/** The watches of one channel. */
interface Watched {
  readonly feeds: Set<ChannelFeed<unknown>>;
  /** By paused sender: the function that lets it go on. */
  readonly paused: Map<string, () => void>;
  /** This node's own calls that wait for room. */
  readonly waiters: Set<Waiter<boolean>>;
}

/** Passes arriving messages to this node's watches, and pauses the senders of a channel that is read slowly. */
export class Readers {
  readonly early: EarlyMessages;
  readonly #state: Context;
  readonly #losses: Losses;
  /** By the key of the channel's lane. */
  readonly #watched = new Map<string, Watched>();

  constructor(state: Context, losses: Losses) {
    this.#state = state;
    this.#losses = losses;
    this.early = new EarlyMessages(state, losses);
  }

  /** Creates a feed of a channel's messages. @param onEnd - called once when it ends */
  subscribe<T>(
    lane: LaneId,
    decode: MessageDecoder<T>,
    filter: Pick<ChannelFeed<T>, 'isLocal' | 'topics'>,
    onEnd: () => void,
  ): ChannelFeed<T> {
    const watched = this.#watched.get(lane.key) ?? {
      feeds: new Set(),
      paused: new Map(),
      waiters: new Set(),
    };
    const feed = new ChannelFeed(this.#state.clock, decode, {
      resume: () => resumeIfRoom(watched),
      unread: (from) => this.#losses.notRead(from),
    });
    feed.isLocal = filter.isLocal;
    feed.topics = filter.topics;
    watched.feeds.add(feed);
    this.#watched.set(lane.key, watched);
    feed.onEnd = () => {
      watched.feeds.delete(feed);
      if (watched.feeds.size === 0) this.#watched.delete(lane.key);
      resumeIfRoom(watched);
      onEnd();
    };
    for (const arrival of this.early.take(lane)) this.#push([feed], arrival);
    return feed;
  }

  /** Whether a watch wants what this node publishes on the channel. */
  hasLocal({ key }: LaneId): boolean {
    for (const { isLocal } of this.#watched.get(key)?.feeds ?? []) if (isLocal) return true;
    return false;
  }

  /** Whether the channel has watches, and they have read everything. */
  keepUp({ key }: LaneId): boolean {
    const watched = this.#watched.get(key);
    if (watched === undefined) return false;
    for (const { bufferedCount } of watched.feeds) if (bufferedCount > 0) return false;
    return true;
  }

  /** @param pause - pauses the sender, and returns the function that ends the pause */
  deliver(from: string, lane: LaneId, batch: MessageBatch, pause?: () => () => void): void {
    const arrival = { from, batch, readerCount: 0 };
    const watched = this.#watched.get(lane.key);
    if (watched === undefined) {
      if (this.early.keep(lane, arrival)) return;
      this.#state.counters.add('channels.unwatched', batch.messages.count);
      if (batch.isDirect) this.#losses.notRead(from);
      return;
    }
    this.#push(watched.feeds, arrival);
    if (!isFull(watched)) return;
    if (pause === undefined) {
      // This node's own callers need not wait for room, so only a limit stops them.
      for (const feed of watched.feeds)
        if (feed.queuedBytes > MAX_LOCAL_BYTES) feed.overflow(FLOODED);
      return;
    }
    // The former pause may belong to a link that has ended since.
    const endFormer = watched.paused.get(from);
    watched.paused.set(from, pause());
    endFormer?.();
  }

  hasRoom({ key }: LaneId): boolean {
    const watched = this.#watched.get(key);
    return watched === undefined || !isFull(watched);
  }

  async untilRoom({ key, name }: LaneId, wait: WaitOptions): Promise<boolean> {
    const watched = this.#watched.get(key);
    if (watched === undefined || !isFull(watched)) return true;
    const waiter = this.#state.waiters.create<boolean>(`this node to read ${name}`, wait);
    watched.waiters.add(waiter);
    return waiter.promise.finally(() => watched.waiters.delete(waiter));
  }

  /** Ends every feed. */
  stop(): void {
    for (const { feeds } of this.#watched.values()) for (const feed of feeds) feed.end();
  }

  #push(feeds: Iterable<ChannelFeed<unknown>>, arrival: Arrival): void {
    const isOwn = arrival.from === this.#state.localName;
    // Counted first, because a feed may read during the push.
    const readers = [...feeds].filter((feed) => wants(feed, arrival.batch, isOwn));
    arrival.readerCount = readers.length;
    for (const feed of readers) feed.push(arrival);
  }
}

function wants(
  { isLocal, topics }: ChannelFeed<unknown>,
  batch: MessageBatch,
  isOwn: boolean,
): boolean {
  if (batch.isDirect) return true;
  if (isOwn && !isLocal) return false;
  return (
    topics === null || batch.topics.length === 0 || batch.topics.some((topic) => topics.has(topic))
  );
}

function isFull({ feeds }: Watched): boolean {
  for (const feed of feeds) if (feed.isFull) return true;
  return false;
}

function resumeIfRoom(watched: Watched): void {
  if (isFull(watched)) return;
  for (const resume of watched.paused.values()) resume();
  watched.paused.clear();
  for (const waiter of watched.waiters) waiter.resolve(true);
}

const MAX_LOCAL_BYTES = 67_108_864;
const FLOODED = "a channel watch is 64 MiB behind this node's own messages";

import { encodeChannelId } from '../../codec/index.ts';
import type { WaitOptions } from '../../runtime/index.ts';
import { checkFields, checkWait, SKIPPED, StateError } from '../../runtime/index.ts';
import { checkArgument, CODEC, TEXT } from '../arguments.ts';
import type { Uses } from '../context.ts';
import { checkName } from '../store/names.ts';
import type { TableCodec } from '../values/codecs.ts';
import { decodeValue, encodeValue } from '../values/codecs.ts';
import { Watch } from '../watch/watch.ts';
import type { ChannelMessage } from './channel-feed.ts';
import type { ChannelId, Channels } from './channels.ts';
import type { Outbox } from './outbox.ts';

type Context = Uses<'attachments' | 'clock' | 'counters' | 'life' | 'logger'>;

/** What a channel handle uses of its node. */
interface ChannelParts {
  readonly state: Context;
  readonly channels: Channels;
}

/** How to read a channel. */
export interface ChannelWatchOptions {
  /** Ends the watch; a waiting `next` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends messages to the current members of a network, which read them with `watch`. Messages are not stored.
 *
 * Every other member receives each message once, in the sender's order. If a member is unreachable for 10 s,
 * its pending messages are dropped, and both sender and receiver emit `messagesLost`.
 */
export class Channel<T> {
  readonly name: string;
  readonly #parts: ChannelParts;
  readonly #codec: TableCodec<T>;
  readonly #id: ChannelId;

  /** @throws StateError `ERR_NAME_INVALID`, `ERR_ARGUMENT_INVALID` */
  constructor(parts: ChannelParts, network: string, name: string, codec: TableCodec<T>) {
    checkName('channel', name);
    checkArgument('channel', 'codec', codec, CODEC);
    this.name = name;
    this.#parts = parts;
    this.#codec = codec;
    this.#id = { network, channel: name, bytes: encodeChannelId(network, name) };
  }

  /**
   * Sends a message to all other members of the network.
   *
   * @param wait - limits the wait for queue space; the message is sent even if the wait is cancelled
   * @returns immediately if all members keep up, otherwise when the slowest has queue space again. Do not
   * modify the encoded bytes afterwards
   * @throws StateError `ERR_CHANNEL_UNSUPPORTED`: `fields.members` do not support channels; all others receive it
   * @throws StateError `ERR_SESSION_LOST`: `fields.members` may have missed the message; all others receive it
   * @throws StateError `ERR_CHANNEL_LIMIT`, `ERR_MESSAGE_TOO_LARGE`, `ERR_TABLE_CODEC`, `ERR_NETWORK_NOT_JOINED`,
   * `ERR_LEFT`, `ERR_CLOSED`; nothing was sent
   */
  publish(message: T, wait: WaitOptions = {}): Promise<void> {
    return this.#send(null, message, wait);
  }

  /**
   * Sends a message to one other member of the network, in order with published messages.
   *
   * @throws StateError `ERR_MEMBER_UNKNOWN`, and the errors of {@link Channel.publish}
   */
  async send(member: string, message: T, wait: WaitOptions = {}): Promise<void> {
    checkArgument('send', 'member', member, TEXT);
    return this.#send(member, message, wait);
  }

  /**
   * Yields future messages from other members. Messages that the codec cannot decode are skipped and counted as
   * `channels.unreadable`. Without a codec, messages share buffers of up to 64 KiB, so copy any that you keep.
   *
   * A slow reader makes senders wait. The watch fails if it is not read for 10 s while a megabyte is queued.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NETWORK_NOT_JOINED`, `ERR_CLOSED`; from the loop `ERR_WATCH_OVERFLOW`
   */
  watch(options: ChannelWatchOptions = {}): Watch<ChannelMessage<T>> {
    checkWait(options);
    checkFields('channel', options, ['signal']);
    this.#assertJoined();
    const { state, channels } = this.#parts;
    const { network, channel } = this.#id;
    const feed = channels.inbox.subscribe<ChannelMessage<T>>(network, channel, (bytes, from) => {
      try {
        return { from, message: decodeValue(this.#codec, bytes) };
      } catch (error) {
        state.counters.add('channels.unreadable');
        state.logger.warn(
          { network, channel, from, error },
          'channels: a message could not be read',
        );
        return SKIPPED;
      }
    });
    return new Watch(feed, options.signal, state.clock);
  }

  async #send(to: string | null, message: T, wait: WaitOptions): Promise<void> {
    checkWait(wait);
    wait.signal?.throwIfAborted();
    this.#assertJoined();
    const { channels } = this.#parts;
    const { outboxes, without } = channels.send(this.#id, to, encodeValue(this.#codec, message));
    if (outboxes.some(({ hasRoom }) => !hasRoom)) await untilRoom(outboxes, wait);
    if (without.length === 0) return;
    const text = `these members do not support channels: ${without.join(', ')}; all others get the message`;
    throw new StateError('ERR_CHANNEL_UNSUPPORTED', text, { members: without });
  }

  #assertJoined(): void {
    this.#parts.state.life.assertWritable();
    this.#parts.state.attachments.requireJoined(this.#id.network);
  }
}

async function untilRoom(outboxes: readonly Outbox[], wait: WaitOptions): Promise<void> {
  const members: string[] = [];
  for (const outbox of outboxes) {
    if (!outbox.hasRoom && !(await outbox.untilRoom(wait))) members.push(outbox.member);
  }
  if (members.length === 0) return;
  const text = `messages to ${members.join(', ')} were lost: they were not acknowledged in time`;
  throw new StateError('ERR_SESSION_LOST', text, { members });
}

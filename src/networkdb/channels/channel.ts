import { encodeChannelId } from '../../codec/index.ts';
import type { WaitOptions } from '../../runtime/index.ts';
import { checkFields, checkWait, StateError } from '../../runtime/index.ts';
import type { TableEngine } from '../engine/engine.ts';
import type { TableCodec } from '../reading/codecs.ts';
import { decodeValue, encodeValue } from '../reading/codecs.ts';
import { Watch } from '../reading/watch.ts';
import { SKIPPED } from '../reading/watch-feed.ts';
import { checkName } from '../store/names.ts';
import type { ChannelMessage } from './channel-feed.ts';
import { ChannelFeed } from './channel-feed.ts';
import type { ChannelId, Recipients } from './channels.ts';

/** How to read a channel. */
export interface ChannelWatchOptions {
  /** Ends the watch; a waiting `next` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Dependencies of a channel. */
export interface ChannelParts<T> {
  readonly engine: TableEngine;
  readonly network: string;
  readonly name: string;
  readonly codec: TableCodec<T>;
}

/**
 * Sends messages to the current members of a network, which read them with `watch`. Messages are not stored.
 *
 * Every other member receives each message once, in the sender's order. If a member is unreachable for 10 s,
 * its pending messages are dropped, and both sender and receiver emit `messagesLost`.
 */
export class Channel<T> {
  readonly name: string;
  readonly #parts: ChannelParts<T>;
  readonly #id: ChannelId;

  /** @throws StateError `ERR_NAME_INVALID`, `ERR_ARGUMENT_INVALID` */
  constructor(parts: ChannelParts<T>) {
    const { network, name, codec } = parts;
    checkName('channel', name);
    const given = (codec as TableCodec<T> | null) ?? ({} as Partial<TableCodec<T>>);
    if (typeof given.encode !== 'function' || typeof given.decode !== 'function') {
      const text = 'a channel codec must have encode and decode functions';
      throw new StateError('ERR_ARGUMENT_INVALID', text, { codec });
    }
    this.name = name;
    this.#parts = parts;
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
    if (typeof member !== 'string') {
      throw new StateError('ERR_ARGUMENT_INVALID', 'the member name must be a string', { member });
    }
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
    const { engine, codec, network } = this.#parts;
    const channels = engine.channelsOf(network);
    const { clock } = engine.state;
    const read = (bytes: Uint8Array, from: string): ChannelMessage<T> | typeof SKIPPED => {
      try {
        return { from, message: decodeValue(codec, bytes) };
      } catch (error) {
        engine.noteUnreadableMessage({ network, channel: this.name, from, error });
        return SKIPPED;
      }
    };
    return Watch.over({ clock, signal: options.signal }, (listener) => {
      const feed: ChannelFeed<T> = new ChannelFeed<T>({
        clock,
        listener,
        read,
        resume: () => {
          channels.resume();
        },
        attach: () => {
          channels.attach(this.#id, feed);
        },
        detach: () => {
          channels.detach(this.#id, feed);
        },
      });
      return feed;
    });
  }

  async #send(to: string | null, message: T, wait: WaitOptions): Promise<void> {
    checkWait(wait);
    wait.signal?.throwIfAborted();
    const { engine, codec, network } = this.#parts;
    const channels = engine.channelsOf(network);
    const recipients = channels.send(this.#id, to, encodeValue(codec, message));
    if (recipients.outboxes.some(isFull)) await channels.untilRoom(recipients.outboxes, wait);
    if (recipients.without.length > 0) throw unsupported(recipients);
  }
}

function isFull({ hasRoom }: { readonly hasRoom: boolean }): boolean {
  return !hasRoom;
}

function unsupported({ without: members }: Recipients): StateError {
  const text = `these members do not support channels: ${members.join(', ')}; all others get the message`;
  return new StateError('ERR_CHANNEL_UNSUPPORTED', text, { members });
}

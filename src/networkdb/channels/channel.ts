import { channelPlace } from '../../codec/index.ts';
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
import type { ChannelPlace, Recipients } from './channels.ts';

/** How to read a channel. */
export interface ChannelWatchOptions {
  /** Ends the watch; a waiting `next` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
}

/** What a channel's handle is made of. */
export interface ChannelParts<T> {
  readonly engine: TableEngine;
  readonly network: string;
  readonly name: string;
  readonly codec: TableCodec<T>;
}

/**
 * Messages between the members of a network. Nothing is kept: who is a member now gets them, and reads them with `watch`.
 *
 * Every member gets each message once, in the order in which its sender sent them. This node does not get its own. When a
 * member can get nothing for 10 s, what was sent to it is lost: sender and receiver are told by the event `messagesLost`.
 */
export class Channel<T> {
  readonly name: string;
  readonly #parts: ChannelParts<T>;
  readonly #place: ChannelPlace;

  /** @throws StateError `ERR_NAME_INVALID`, `ERR_ARGUMENT_INVALID` */
  constructor(parts: ChannelParts<T>) {
    const { network, name, codec } = parts;
    checkName('channel', name);
    const given = (codec as TableCodec<T> | null) ?? ({} as Partial<TableCodec<T>>);
    if (typeof given.encode !== 'function' || typeof given.decode !== 'function') {
      const text = 'the codec of a channel has the functions encode and decode';
      throw new StateError('ERR_ARGUMENT_INVALID', text, { codec });
    }
    this.name = name;
    this.#parts = parts;
    this.#place = { network, channel: name, bytes: channelPlace(network, name) };
  }

  /**
   * Sends a message to all other members of the network.
   *
   * @param wait - for how long to wait for room; the message is on its way whatever ends the wait
   * @returns at once while every member keeps up, else when the slowest has room again. A codec's bytes must not be changed
   * afterwards
   * @throws StateError `ERR_CHANNEL_UNSUPPORTED`: the members in `fields.members` have no channels, and all others get it
   * @throws StateError `ERR_SESSION_LOST`: those in `fields.members` may not have got it, and all others get it
   * @throws StateError `ERR_CHANNEL_LIMIT`, `ERR_MESSAGE_TOO_LARGE`, `ERR_TABLE_CODEC`, `ERR_NETWORK_NOT_JOINED`,
   * `ERR_LEFT`, `ERR_CLOSED`; nothing was sent
   */
  publish(message: T, wait: WaitOptions = {}): Promise<void> {
    return this.#send(null, message, wait);
  }

  /**
   * Sends a message to one other member of the network; in order with what `publish` sends it.
   *
   * @throws StateError `ERR_MEMBER_UNKNOWN`, and what {@link Channel.publish} throws
   */
  async send(member: string, message: T, wait: WaitOptions = {}): Promise<void> {
    if (typeof member !== 'string') {
      throw new StateError('ERR_ARGUMENT_INVALID', 'a member is named by text', { member });
    }
    return this.#send(member, message, wait);
  }

  /**
   * Messages of the others from now on, for `for await`. Those that the codec cannot read are left out, and counted as
   * `channels.unreadable`. Without a codec, messages that came together share memory of at most 64 KiB: copy what you keep.
   *
   * A slow reader makes its senders wait. One that reads nothing for 10 s while a megabyte waits loses the watch.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NETWORK_NOT_JOINED`, `ERR_CLOSED`; from the loop `ERR_WATCH_OVERFLOW`
   */
  watch(options: ChannelWatchOptions = {}): Watch<ChannelMessage<T>> {
    checkWait(options);
    checkFields('channel', options, ['signal']);
    const { engine, codec, network } = this.#parts;
    const channels = engine.channelsOf(network);
    const { clock } = engine;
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
          channels.attach(this.#place, feed);
        },
        detach: () => {
          channels.detach(this.#place, feed);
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
    const recipients = channels.send(this.#place, to, encodeValue(codec, message));
    if (recipients.outboxes.some(isFull)) await channels.untilRoom(recipients.outboxes, wait);
    if (recipients.without.length > 0) throw unsupported(recipients);
  }
}

function isFull({ hasRoom }: { readonly hasRoom: boolean }): boolean {
  return !hasRoom;
}

function unsupported({ without: members }: Recipients): StateError {
  const text = `these members have no channels: ${members.join(', ')}; all others get the message`;
  return new StateError('ERR_CHANNEL_UNSUPPORTED', text, { members });
}

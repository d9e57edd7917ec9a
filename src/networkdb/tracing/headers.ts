import type { MessageHeaders } from '../../codec/index.ts';
import { decodeHeaders, encodeHeaders } from '../../codec/index.ts';
import type { Counters } from '../../runtime/index.ts';

/* Headers that are too large or damaged are dropped and counted. Their message is delivered all the same. */

export const NO_HEADERS: MessageHeaders = Object.freeze({});

/** Encodes the headers of one message. @returns null if there is nothing to send */
export function packHeaders(headers: MessageHeaders, counters: Counters): Uint8Array | null {
  return encodeHeaders(headers, () => counters.add('links.droppedHeaders'));
}

/**
 * The headers of a request or a batch of messages. They are decoded on first use, so only if a tracing subscriber needs
 * them.
 */
export class ReceivedHeaders {
  readonly sizeBytes: number;
  readonly #frame: Uint8Array;
  readonly #counters: Counters;
  #blocks: readonly MessageHeaders[] | null = null;

  constructor(frame: Uint8Array, counters: Counters) {
    this.sizeBytes = frame.length;
    this.#frame = frame;
    this.#counters = counters;
  }

  /** The headers of the message with this index. Never throws. */
  of(index: number): MessageHeaders {
    try {
      this.#blocks ??= decodeHeaders(this.#frame);
    } catch {
      this.#counters.add('links.droppedHeaders');
      this.#blocks = [];
    }
    return this.#blocks[index] ?? NO_HEADERS;
  }
}

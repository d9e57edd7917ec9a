import { Readable } from 'node:stream';

type Source = ReadableStream | AsyncIterable<unknown>;

/**
 * Passes on a request's streamed body, and knows whether the try is waiting for it. A stream that stalls or breaks ends
 * its try with an error, which must not be held against the instance.
 */
export class StreamedUpload {
  /** Whether the instance has taken all that the stream has given, and the stream has not ended well. */
  waitsForClient = false;
  /** Whether the stream itself has thrown, or was used up before. */
  hasFailed = false;
  /** Of the same kind as the source, because `fetch` accepts other chunks from an iterable than from a stream. */
  readonly body: Source;

  constructor(source: Source) {
    // `fetch` must get to refuse such a stream. Behind a wrapper it would look like an empty one.
    this.hasFailed = Readable.isDisturbed(source as Readable);
    if (this.hasFailed) this.body = source;
    else if (source instanceof ReadableStream) this.body = this.#stream(source);
    else this.body = this.#iterable(source);
  }

  #stream(source: ReadableStream): ReadableStream {
    const reader = source.getReader();
    return new ReadableStream(
      {
        pull: async (controller) => {
          const chunk = await this.#read(() => reader.read());
          if (chunk.done) controller.close();
          else controller.enqueue(chunk.value);
        },
        cancel: (reason) => reader.cancel(reason),
      },
      { highWaterMark: 0 },
    );
  }

  #iterable(source: AsyncIterable<unknown>): AsyncIterable<unknown> {
    return {
      [Symbol.asyncIterator]: () => {
        const chunks = source[Symbol.asyncIterator]();
        return {
          next: () => this.#read(() => chunks.next()),
          return: async () => (await chunks.return?.()) ?? { done: true, value: undefined },
        };
      },
    };
  }

  async #read<Chunk>(next: () => Promise<Chunk>): Promise<Chunk> {
    this.waitsForClient = true;
    try {
      const chunk = await next();
      this.waitsForClient = false;
      return chunk;
    } catch (error) {
      this.hasFailed = true;
      throw error;
    }
  }
}

import type { Fields } from '../responses.ts';
import { fieldsOf, hasMethod } from '../responses.ts';
import { responsesIn } from './check-result.ts';

/*
 * A response holds a connection until its body has been read. But the program may still read the one that its check has
 * given, as a status page does. So the latest result is left alone, and only earlier ones are released.
 */

/** What we use of a stream of Node. */
interface Readable {
  readonly readableEnded: boolean;
  on(event: 'error', listener: () => void): this;
  resume(): this;
  destroy(): void;
}

/** Frees the connections of the responses that one instance's checks have given. */
export class UnreadResponses {
  #latest: readonly Fields[] = [];
  /** These are read to their end, so that their connections can be used again. The next release cuts them off. */
  readonly #draining: Readable[] = [];

  /** Keeps the responses of a result, and releases the others. A check may give the same response again. */
  keepOnly(result: unknown): void {
    const earlier = this.#latest;
    this.#latest = responsesIn(result);
    for (const body of this.#draining.splice(0)) quietly(() => cutOff(body));
    for (const response of earlier) {
      if (!this.#latest.includes(response)) quietly(() => this.#release(response));
    }
  }

  /** Releases all responses. */
  release(): void {
    this.keepOnly(null);
  }

  /** Releases all responses, and waits for no body to end. */
  close(): void {
    this.release();
    for (const body of this.#draining.splice(0)) quietly(() => cutOff(body));
  }

  #release(response: Fields): void {
    for (const body of [response, response['body'], response['data']]) {
      const { bodyUsed, locked, readableFlowing } = fieldsOf(body);
      if (locked === false && hasMethod(body, 'cancel'))
        (body as ReadableStream).cancel().catch(() => undefined);
      else if (readableFlowing === null && bodyUsed !== true && hasMethod(body, 'resume'))
        this.#draining.push((body as Readable).on('error', () => undefined).resume());
    }
  }
}

function cutOff(body: Readable): void {
  if (!body.readableEnded) body.destroy();
}

function quietly(cleanUp: () => void): void {
  try {
    cleanUp();
  } catch {
    // A test's fake may lack any method, and has no connection.
  }
}

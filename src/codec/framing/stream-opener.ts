import { CryptoError } from '../../runtime/errors.ts';
import type { Parser } from '../bytes/byte-queue.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import type { StreamOpener } from '../envelope.ts';
import type { StreamMessage } from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { MISPLACED_LABEL, requireLabel, splitLabel } from './datagram.ts';

/** Runs a wire's parser over one direction of a stream. */
export abstract class BaseStreamOpener implements StreamOpener {
  isComplete = false;
  hasEnd = true;
  hasMore = false;
  keyFingerprint: string | null = null;
  nonce: Uint8Array | null = null;
  /** The plaintext that the current call of `push` returns. */
  protected readonly pieces: Uint8Array[] = [];
  #parser: Parser | null = null;
  #failure: Error | null = null;

  /** Parses the stream and appends its plaintext to `pieces`. The queue starts empty. */
  protected abstract read(queue: ByteQueue): Parser;

  push(bytes: Uint8Array): Uint8Array[] {
    if (this.#failure !== null) throw this.#failure;
    if (this.isComplete) return [];
    if (this.#parser === null) {
      this.#parser = this.read(new ByteQueue());
      this.#parser.next();
    }
    this.hasMore = false;
    try {
      const { done, value } = this.#parser.next(bytes);
      this.isComplete = done === true;
      this.hasMore = value === 'pause';
      return this.pieces.splice(0);
    } catch (error) {
      this.#failure = error as Error;
      throw error;
    } finally {
      // A finished generator still holds its buffers.
      if (this.isComplete || this.#failure !== null) this.#parser = null;
    }
  }
}

/**
 * Checks and removes the label at the start of a stream.
 *
 * @param expected - null if no label header is allowed
 * @throws CodecError `ERR_LABEL_MISMATCH`, `ERR_CODEC_MALFORMED`
 */
export function* readStreamLabel(queue: ByteQueue, expected: Uint8Array | null): Parser {
  yield* queue.need(1);
  if (queue.byteAt(0) !== MESSAGE_TYPE.label) requireLabel(NO_BYTES, expected ?? NO_BYTES);
  else if (expected === null) throw MISPLACED_LABEL.explain();
  else {
    yield* queue.need(2);
    requireLabel(splitLabel(yield* queue.read(2 + queue.byteAt(1))).label, expected);
  }
}

/** Rejects a plaintext reply. If it is a refusal, the error carries it as an unauthenticated hint. */
export function plainReplyError(text: string, reply: StreamMessage | null): CryptoError {
  const fields =
    reply?.type === 'error' ? { hint: { reason: reply.reason, text: reply.text } } : {};
  return new CryptoError('ERR_NOT_SEALED', text, fields);
}

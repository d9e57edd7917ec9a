import type { Parser } from '../bytes/byte-queue.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import { concatBytes, NO_BYTES } from '../bytes/bytes.ts';
import type { EntropySource } from '../envelope.ts';
import { keyMismatchError, malformedError } from '../errors.ts';
import { KEY_MARK } from '../framing/datagram.ts';
import { Handshakes } from '../noise/channel.ts';
import { HANDSHAKE_OVERHEAD_BYTES } from '../noise/handshake.ts';
import { LENGTH_BYTES } from '../noise/records.ts';
import { KEY_MESSAGE_BYTES } from './key-message.ts';
import type { RingKey } from './keyring.ts';

/*
 * The only stream that carries keys. It is the same on both wires, and may use any key that both sides know:
 *
 *   dialler -> acceptor   e3 02 handshake
 *   acceptor -> dialler   01 handshake, or 00 if it lacks the key
 *   dialler -> acceptor   one record
 *   acceptor -> dialler   at most one record
 *
 * Zeros fill the first message to the size of a key datagram.
 */

const HEADER = Uint8Array.of(KEY_MARK, 2);
const ACCEPTED = 1;
const PADDING = new Uint8Array(
  KEY_MESSAGE_BYTES - HEADER.length - LENGTH_BYTES - HANDSHAKE_OVERHEAD_BYTES,
);

/** What an acceptor sends if the handshake fails. */
export const KEY_STREAM_REFUSAL: Uint8Array = Uint8Array.of(0);

/** Takes the next bytes of a stream. @throws CodecError, CryptoError; it ignores all further bytes then */
export type KeyStreamReader = (bytes: Uint8Array) => void;

/** Whether the first two bytes of a stream are those of a key stream. */
function isKeyStream(start: Uint8Array): boolean {
  return start[0] === HEADER[0] && start[1] === HEADER[1];
}

/** Runs both ends of key streams. */
export class KeyStreamCodec {
  readonly #handshakes: Handshakes;

  constructor(label: Uint8Array, entropy: EntropySource) {
    this.#handshakes = new Handshakes('key stream', label, entropy);
  }

  /** Writes the first message at once, and the request after the handshake. */
  dial(
    key: RingKey,
    request: Uint8Array,
    write: (bytes: Uint8Array) => void,
    onReply: (reply: Uint8Array) => void,
  ): KeyStreamReader {
    const handshake = this.#handshakes.dial(key, PADDING);
    write(concatBytes([HEADER, handshake.hello()]));
    return readerOf(function* (queue) {
      if ((yield* queue.read(1))[0] !== ACCEPTED) throw keyMismatchError('stream', { keys: 1 });
      const { opener, sealer } = yield* handshake.readReply(queue);
      write(sealer.seal([request]));
      onReply(yield* opener.read(queue));
    });
  }

  /** @param keys - returns the keys to try */
  accept(
    keys: () => readonly RingKey[],
    write: (bytes: Uint8Array) => void,
    onRequest: (request: Uint8Array, key: RingKey, reply: (record: Uint8Array) => void) => void,
  ): KeyStreamReader {
    const handshakes = this.#handshakes;
    return readerOf(function* (queue) {
      if (!isKeyStream(yield* queue.read(HEADER.length))) throw malformedError('no key stream');
      const { key, opener, reply, sealer } = yield* handshakes.accept(queue, keys, () => NO_BYTES);
      write(concatBytes([Uint8Array.of(ACCEPTED), reply]));
      const request = yield* opener.read(queue);
      onRequest(request, key as RingKey, (record) => write(sealer.seal([record])));
    });
  }
}

function readerOf(parse: (queue: ByteQueue) => Parser): KeyStreamReader {
  const parser = parse(new ByteQueue());
  parser.next();
  return (bytes) => void parser.next(bytes);
}

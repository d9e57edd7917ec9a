import type { Parser } from '../bytes/byte-queue.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import { concatBytes, equalBytes, NO_BYTES, toHex } from '../bytes/bytes.ts';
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
 *   acceptor -> dialler   01 handshake, or a refusal if it lacks the key
 *   dialler -> acceptor   one record
 *   acceptor -> dialler   at most one record
 *
 * A refusal is 00 if the acceptor remembers no revocation. It cannot tell which key the dialler has used, so otherwise it
 * names all that are revoked, and the label of the cluster in which they are:
 *
 *   02 length(1) label count(1) count × fingerprint(4)
 *
 * Zeros fill the first message to the size of a key datagram.
 */

const HEADER = Uint8Array.of(KEY_MARK, 2);
const REFUSED = 0;
const ACCEPTED = 1;
const REVOKED = 2;
const FINGERPRINT_BYTES = 4;
const PADDING = new Uint8Array(
  KEY_MESSAGE_BYTES - HEADER.length - LENGTH_BYTES - HANDSHAKE_OVERHEAD_BYTES,
);

/** Takes the next bytes of a stream. @throws CodecError, CryptoError; it ignores all further bytes then */
export type KeyStreamReader = (bytes: Uint8Array) => void;

/** Whether the first two bytes of a stream are those of a key stream. */
function isKeyStream(start: Uint8Array): boolean {
  return start[0] === HEADER[0] && start[1] === HEADER[1];
}

/** Runs both ends of key streams. */
export class KeyStreamCodec {
  readonly #handshakes: Handshakes;
  readonly #label: Uint8Array;

  constructor(label: Uint8Array, entropy: EntropySource) {
    this.#label = label;
    this.#handshakes = new Handshakes('key stream', label, entropy);
  }

  /**
   * Writes the first message at once, and the request after the handshake.
   *
   * @param onRevoked - called before the reader throws, if the refusal says that the key is revoked
   */
  dial(
    key: RingKey,
    request: Uint8Array,
    write: (bytes: Uint8Array) => void,
    onReply: (reply: Uint8Array) => void,
    onRevoked?: () => void,
  ): KeyStreamReader {
    const label = this.#label;
    const handshake = this.#handshakes.dial(key, PADDING);
    write(concatBytes([HEADER, handshake.hello()]));
    return readerOf(function* (queue) {
      const [verdict] = yield* queue.read(1);
      if (verdict === REVOKED && (yield* readRevoked(queue, label)).includes(key.fingerprint))
        onRevoked?.();
      if (verdict !== ACCEPTED) throw keyMismatchError('stream', { keys: 1 });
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

  /** What an acceptor sends if the handshake fails. @param revoked - at most 255 fingerprints */
  refusal(revoked: readonly string[]): Uint8Array {
    if (revoked.length === 0) return Uint8Array.of(REFUSED);
    const head = Uint8Array.of(REVOKED, this.#label.length, ...this.#label, revoked.length);
    return concatBytes([head, Uint8Array.fromHex(revoked.join(''))]);
  }
}

/** Reads the fingerprints in a refusal. Those of a cluster with another label say nothing about our keys. */
function* readRevoked(queue: ByteQueue, label: Uint8Array): Parser<string[]> {
  const [labelBytes = 0] = yield* queue.read(1);
  if (!equalBytes(yield* queue.read(labelBytes), label)) return [];
  const revoked: string[] = [];
  for (let [left = 0] = yield* queue.read(1); left > 0; left -= 1)
    revoked.push(toHex(yield* queue.read(FINGERPRINT_BYTES)));
  return revoked;
}

function readerOf(parse: (queue: ByteQueue) => Parser): KeyStreamReader {
  const parser = parse(new ByteQueue());
  parser.next();
  return (bytes) => void parser.next(bytes);
}

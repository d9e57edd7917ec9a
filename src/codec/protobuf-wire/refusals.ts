import { GossipError } from '../../runtime/errors.ts';
import type { ByteQueue, Parser } from '../bytes/byte-queue.ts';
import { concatBytes, readUint32, writeUint32 } from '../bytes/bytes.ts';
import { fitText } from '../bytes/text.ts';
import { otherWireError } from '../errors.ts';
import { SEALED_MARK } from '../framing/datagram.ts';
import { MAX_REFUSAL_BYTES } from '../limits.ts';
import type { ErrorMessage, StreamMessage } from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { createStreamReader, PROTOBUF_FORMAT } from './messages.ts';

/*
 * An acceptor that shares no key with the dialler says why in the clear. Anybody could forge that, so it is only a hint:
 *
 *   0e | length of the rest (4 bytes, big-endian, with the top bit set) | 00 | refusal
 */

const TOP_BIT = 0x8000_0000;
/** The most that an encoded refusal adds to its text. */
const REFUSAL_HEADER_BYTES = 8;

/** Encodes a refusal, with as much of its text as fits. */
export function encodeRefusal(error: ErrorMessage): Uint8Array {
  const text = fitText(error.text, MAX_REFUSAL_BYTES - REFUSAL_HEADER_BYTES);
  return PROTOBUF_FORMAT.encodeHead({ ...error, text });
}

export function encodeHint(error: ErrorMessage): Uint8Array {
  const refusal = encodeRefusal(error);
  const header = Uint8Array.of(MESSAGE_TYPE.framed, 0, 0, 0, 0, 0);
  writeUint32(header, 1, TOP_BIT + 1 + refusal.length);
  return concatBytes([header, refusal]);
}

/** Reads a hint after its first byte. Returns null for anything else. */
export function* readHint(queue: ByteQueue): Parser<StreamMessage | null> {
  const length = readUint32(yield* queue.read(4), 0) - TOP_BIT;
  if (length < 1 || length > 1 + MAX_REFUSAL_BYTES) return null;
  const body = yield* queue.read(length);
  try {
    const reader = createStreamReader();
    if (body[0] === 0) reader.push(body.subarray(1));
    return reader.message;
  } catch {
    return null;
  }
}

const GO_STREAM_TYPES = ['ping', 'ack', 'pushPull', 'user', 'compress', 'error'] as const;

/** Go streams start with a bare message, or with the sealed type byte and a length. */
export function* refuseGoStream(queue: ByteQueue): Parser {
  yield* queue.need(1);
  const first = queue.byteAt(0);
  if (first === MESSAGE_TYPE.sealed) {
    yield* queue.need(2);
    if (queue.byteAt(1) === SEALED_MARK) return;
  } else if (!GO_STREAM_TYPES.some((type) => MESSAGE_TYPE[type] === first)) return;
  throw otherWireError('stream', 'memberlist');
}

/** Releases up to 2.0 send no handshake. They begin with the marks of a sealed stream, or with a frame's length. */
export function refuseOldStream(mark: number | undefined, next: number): void {
  if (mark === MESSAGE_TYPE.sealed || (mark === MESSAGE_TYPE.framed && (next & 0x7f) === 0))
    throw new GossipError('ERR_MEMBER_TOO_OLD', 'a stream has the format of release 2.0');
}

import { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import { CopyingReader } from '../bytes/protobuf.ts';
import { encodeText } from '../bytes/text.ts';
import { asCodecError, malformedError } from '../errors.ts';

/*
 * Headers carry a trace's context beside a request or a batch of messages. They are a frame of their own, just before the
 * item's first frame, so the item is the same with and without them. That frame has one block for each message:
 *
 *   block: number of fields | (length | name | length | value)*        numbers and lengths as varints
 */

/** The fields that travel with one request or message. */
export type MessageHeaders = Readonly<Record<string, string>>;

/** The most bytes in a frame of headers. */
export const MAX_HEADERS_FRAME_BYTES = 16_384;
/** For the names and values of one block. It fits W3C's `traceparent`, `tracestate` and 8,192 bytes of `baggage`. */
const MAX_BLOCK_BYTES = 10_240;
const MAX_FIELDS = 64;

/**
 * Encodes one block. It leaves out values that are not text, and the longest fields if they do not all fit.
 *
 * @param onDropped - called if a field is left out
 * @returns null if no field remains
 */
export function encodeHeaders(headers: MessageHeaders, onDropped: () => void): Uint8Array | null {
  const given = Object.entries(headers);
  const shortestFirst = given
    .filter(([, value]) => typeof value === 'string')
    .sort(([, a], [, b]) => a.length - b.length);
  const texts: Uint8Array[] = [];
  let sizeBytes = 0;
  for (const field of shortestFirst.slice(0, MAX_FIELDS)) {
    const [name, value] = [encodeText(field[0]), encodeText(field[1])];
    if (sizeBytes + name.length + value.length > MAX_BLOCK_BYTES) continue;
    sizeBytes += name.length + value.length;
    texts.push(name, value);
  }
  const count = texts.length / 2;
  if (count < given.length) onDropped();
  if (count === 0) return null;
  writer.varint(count);
  for (const text of texts) writer.varint(text.length).put(text);
  return writer.finish();
}

/** Decodes the blocks of a frame. @throws CodecError */
export function decodeHeaders(frame: Uint8Array): MessageHeaders[] {
  try {
    const blocks: MessageHeaders[] = [];
    for (reader.reset(frame, 0); reader.pos < reader.len;) {
      const count = reader.uint32();
      if (count === 0 || count > MAX_FIELDS) throw malformedError('a wrong number of headers');
      const fields: [string, string][] = [];
      while (fields.length < count) fields.push([reader.stringVerify(), reader.stringVerify()]);
      blocks.push(Object.freeze(Object.fromEntries(fields)));
    }
    return blocks;
  } catch (error) {
    throw asCodecError('headers', error);
  }
}

const writer = new ByteWriter(new Uint8Array(1_024));
const reader = new CopyingReader(NO_BYTES);

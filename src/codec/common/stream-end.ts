import type { StreamOpener } from '../envelope.ts';
import type { StreamReader } from '../protobuf-wire/stream-messages.ts';

/**
 * Whether one direction of a stream has been read completely, so that its message can be used.
 *
 * If the envelope marks its end, the stream is incomplete until that mark, so truncation is detected.
 * Otherwise the stream ends with its message.
 */
export function hasStreamEnded(opener: StreamOpener, reader: StreamReader): boolean {
  return opener.isComplete || (!opener.hasEnd && reader.message !== null);
}

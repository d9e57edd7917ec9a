import { textAt } from '../bytes/kept-bytes.ts';
import { MESSAGE_TYPE } from '../messages.ts';

/* Guesses from a few bytes which wire a peer uses, so that an error can name the wrong setting. */

/**
 * Whether a body is a msgpack map from the memberlist wire. As a protobuf tag, its first byte would mean
 * an invalid wire type or a field number of 16 or above, which our schema never uses.
 */
export function isMsgpackBody(bytes: Uint8Array, at = 0): boolean {
  const first = bytes[at];
  if (first === undefined) return false;
  return (first >= 0x80 && first <= 0x8f) || first === 0xde || first === 0xdf;
}

/** Whether a body starts like a protobuf message from the default wire. No msgpack map does. */
export function isProtobufBody(bytes: Uint8Array, at = 0): boolean {
  const first = bytes[at];
  return first !== undefined && first < 0x80;
}

/** The smallest AES-GCM envelope of the memberlist wire: version, nonce and tag. */
const AES_ENVELOPE_BYTES = 29;

/** Whether bytes look like Go's: an AES-GCM envelope, compression, or a msgpack body in the clear. */
export function isGoPacket(bytes: Uint8Array): boolean {
  const first = bytes[0] as number;
  if (first === MESSAGE_TYPE.compress) return true;
  if (first <= MESSAGE_TYPE.dead && isMsgpackBody(bytes, 1)) return true;
  return first <= 1 && bytes.length >= AES_ENVELOPE_BYTES && !hasMessageForm(bytes, 1);
}

/**
 * Whether the bytes look like a message: only fields 1 to 15, each a varint or length-delimited.
 * Random bytes almost never pass. Decodes nothing and never throws.
 */
function hasMessageForm(bytes: Uint8Array, start: number): boolean {
  let at = start;
  while (at < bytes.length) {
    const tag = bytes[at] as number;
    const isPiece = (tag & 7) === 2;
    if (tag < 0x08 || tag >= 0x80 || !(isPiece || (tag & 7) === 0)) return false;
    let value = 0;
    let shift = 0;
    let byte: number | undefined;
    do {
      at += 1;
      byte = bytes[at];
      if (byte === undefined || shift > 63) return false;
      value += (byte & 0x7f) * 2 ** shift;
      shift += 7;
    } while (byte >= 0x80);
    at += 1 + (isPiece ? value : 0);
  }
  return at === bytes.length;
}

/**
 * Whether the body starts like a Go message: a short map whose first key is a word of at least four
 * letters, such as `Addr`. A nonce almost never does.
 */
export function hasNamedFields(message: Uint8Array): boolean {
  const letters = (message[2] ?? 0) - 0xa0;
  if (!isMsgpackBody(message, 1) || letters < 4 || letters > 0x1f) return false;
  return 3 + letters <= message.length && /^[a-z]+$/i.test(textAt(message, 3, 3 + letters));
}

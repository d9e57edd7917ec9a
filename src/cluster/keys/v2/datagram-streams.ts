import { KEY_MESSAGE_BYTES } from '../../../codec/index.ts';
import type { Address, Transport } from '../../../runtime/index.ts';

/*
 * Where no UDP passes, release 2.0 sends a key datagram as the only bytes of a stream, and its answer comes back the same
 * way.
 */

/** Returns a function that takes the pieces of a stream, and calls `onWhole` once with the datagram at its start. */
export function keyDatagramReader(
  onWhole: (datagram: Uint8Array) => void,
): (bytes: Uint8Array) => void {
  const datagram = new Uint8Array(KEY_MESSAGE_BYTES);
  let length = 0;
  return (bytes) => {
    const piece = bytes.subarray(0, datagram.length - length);
    datagram.set(piece, length);
    length += piece.length;
    if (piece.length > 0 && length === datagram.length) onWhole(datagram);
  };
}

/** Sends a datagram over a new stream. @returns a function that ends the stream */
export function streamDatagram(
  transport: Transport,
  to: Address,
  datagram: Uint8Array,
  onAnswer: (datagram: Uint8Array) => void,
): () => void {
  const handlers = { onData: keyDatagramReader(onAnswer), onClose: () => undefined };
  const connection = transport.dial(to, handlers);
  connection.write(datagram);
  return () => connection.destroy();
}

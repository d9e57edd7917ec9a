import { KEY_MESSAGE_BYTES } from '../../codec/index.ts';

/*
 * A port forward or a firewall may pass no UDP, so an unanswered request or step is also sent over a stream. The stream
 * carries one key datagram each way, sealed as in a packet, and the same rules decide whether it is answered.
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

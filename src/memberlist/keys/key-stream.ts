import { KEY_MESSAGE_BYTES } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';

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

/** Sends a datagram over a new stream, and passes on the answer. @returns a function that ends the stream */
export function sendOverStream(
  { ports }: Uses<'ports'>,
  to: Address,
  datagram: Uint8Array,
  onAnswer: (datagram: Uint8Array) => void,
): () => void {
  const connection = ports.transport.dial(to, {
    onData: keyDatagramReader(onAnswer),
    onClose: () => undefined,
  });
  connection.write(datagram);
  return () => connection.destroy();
}

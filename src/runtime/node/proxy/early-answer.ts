import type { ClientRequest, IncomingMessage } from 'node:http';

import { delayWriteErrors } from '../write-errors.ts';

/* Node's client does not expect an answer before the end of its request. */

/* oxlint-disable no-restricted-properties -- `shouldKeepAlive` is a plain flag of our own request, and nothing documented keeps its connection open */

/**
 * Lets a request go on after the end of its answer. From then on, Node would emit no `drain`, and would close a
 * connection that is not kept alive.
 */
export function keepSending(
  request: ClientRequest,
  answer: IncomingMessage,
  onDrain: () => void,
): void {
  const { socket } = answer;
  const { shouldKeepAlive } = request;
  request.shouldKeepAlive = true;
  socket.on('drain', onDrain);
  request.prependListener('finish', () => {
    socket.off('drain', onDrain);
    request.shouldKeepAlive = shouldKeepAlive;
    if (!shouldKeepAlive && answer.readableEnded) socket.destroySoon();
  });
}

/** Lets a request get the answer of a server that refuses its upload. The connection is one of our own pool. */
export function keepEarlyAnswer(request: ClientRequest): void {
  if (request.socket === null) request.once('socket', delayWriteErrors);
  else delayWriteErrors(request.socket);
}

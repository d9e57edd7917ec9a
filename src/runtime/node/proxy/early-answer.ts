import type { ClientRequest, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';

import { nodeClock } from '../clock.ts';

/* Node's client does not expect an answer before the end of its request. */

type Done = (error?: Error | null) => void;

const clock = nodeClock();
const patched = new WeakSet<Socket>();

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

/**
 * Makes a request's connection report a failed write only after it has read what has already arrived. A server that
 * refuses an upload may close the connection, and Node would destroy the socket at the next write, with the answer unread.
 */
export function keepEarlyAnswer(request: ClientRequest): void {
  if (request.socket === null) request.once('socket', delayWriteErrors);
  else delayWriteErrors(request.socket);
}

function delayWriteErrors(socket: Socket): void {
  if (patched.has(socket)) return;
  patched.add(socket);
  const write = socket._write.bind(socket);
  const writev = socket._writev?.bind(socket);
  // `failOnReset()` needs the error of its empty write at once.
  socket._write = (chunk: string | Uint8Array, encoding, done) =>
    write(chunk, encoding, chunk.length === 0 && socket.readableEnded ? done : delayed(done));
  if (writev !== undefined) socket._writev = (chunks, done) => writev(chunks, delayed(done));
}

function delayed(done: Done): Done {
  return (error) => {
    if (error) clock.afterPendingInput(() => done(error));
    else done();
  };
}

import type { Socket } from 'node:net';

import { realImmediate } from './timers.ts';

type Done = (error?: Error | null) => void;

/* oxlint-disable no-underscore-dangle -- Node documents these two for those who implement a stream, and the wrappers keep that contract */

/**
 * Makes a socket report a failed write only after it has read what has already arrived. A server that refuses an upload
 * answers and closes, which resets the connection. If the next write meets that reset, Node would destroy the socket with
 * the answer unread, and the caller would get EPIPE instead of the 413.
 *
 * @returns the function that undoes it, or null if the socket's writes are already wrapped
 */
export function delayWriteErrors(socket: Socket): (() => void) | null {
  if (Object.hasOwn(socket, '_write')) return null;
  const write = socket._write.bind(socket);
  const writev = socket._writev?.bind(socket);
  // `failOnReset()` needs the error of its empty write at once.
  socket._write = (chunk: string | Uint8Array, encoding, done) =>
    write(chunk, encoding, chunk.length === 0 && socket.readableEnded ? done : delayed(done));
  if (writev !== undefined) socket._writev = (chunks, done) => writev(chunks, delayed(done));
  return () => {
    for (const name of ['_writev', '_write']) Reflect.deleteProperty(socket, name);
  };
}

/** The event loop polls for input between two immediates. */
function delayed(done: Done): Done {
  return (error) => (error ? realImmediate(() => realImmediate(() => done(error))) : done());
}

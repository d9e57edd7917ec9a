import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

import { realImmediate } from '../timers.ts';

/*
 * A server that refuses an upload answers and closes, which resets the connection. If the next write meets that reset,
 * Node destroys the socket with the answer unread, and `fetch` fails with EPIPE instead of returning the 413. So the
 * socket of a large upload learns of a failed write only after it has had a turn to read. The process has one pool of
 * connections, so this also holds for uploads that are no calls by name.
 */

type WriteCallback = (error?: Error | null) => void;

interface Sending {
  readonly request: { readonly body?: unknown; readonly contentLength?: number | null };
  readonly socket: Socket;
}

/** A body up to this size leaves in one write with its head, before the server can refuse it. */
const ONE_WRITE_BYTES = 16_384;

/** The sockets that read before they fail. Null until a request has a body. */
let patient: WeakSet<Socket> | null = null;

/** Call this before a request with a body. */
export function keepEarlyAnswers(): void {
  if (patient !== null) return;
  const sockets = (patient = new WeakSet());
  subscribe('undici:client:sendHeaders', (message) => {
    const { request, socket } = message as Sending;
    const isLarge = request.body && (request.contentLength ?? Infinity) > ONE_WRITE_BYTES;
    if (!isLarge || sockets.has(socket)) return;
    sockets.add(socket);
    const write = socket._write.bind(socket);
    const writev = socket._writev?.bind(socket);
    socket._write = (chunk, encoding, done) => write(chunk, encoding, failingLate(done));
    if (writev !== undefined) socket._writev = (chunks, done) => writev(chunks, failingLate(done));
  });
}

/** The event loop polls for input between two immediates. */
function failingLate(done: WriteCallback): WriteCallback {
  return (error) => (error ? realImmediate(() => realImmediate(() => done(error))) : done());
}

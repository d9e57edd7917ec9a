import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import type { Duplex } from 'node:stream';

/*
 * With the event `upgrade`, a server hands over the bare connection of each request that offers another protocol. These
 * functions let such a request be treated like any other. Its connection closes after the answer.
 */

/**
 * Creates a response, after which the connection closes.
 *
 * @returns null if the connection is still busy with an earlier request. It is closed then
 */
export function responseToUpgrade(request: IncomingMessage, socket: Duplex): ServerResponse | null {
  // The event `close` follows an error, and the response reports that.
  socket.on('error', () => undefined);
  const response = new (process.getBuiltinModule('node:http').ServerResponse)(request);
  try {
    // oxlint-disable-next-line no-restricted-properties -- the only way to let an application answer an upgrade. It is plain JavaScript, in Node's types, and throws if it cannot
    response.assignSocket(request.socket);
  } catch {
    socket.destroy();
    return null;
  }
  // oxlint-disable-next-line no-restricted-properties -- a plain flag. After `setHeader()`, a `writeHead()` with a list of pairs would throw
  response.shouldKeepAlive = false;
  // The stream of an upgrade with a body only wraps the request's socket.
  request.socket.on('drain', () => response.emit('drain'));
  // A server keeps a connection half open when its client leaves.
  const close = (): void => void socket.end(() => socket.destroy());
  socket.on('end', close);
  response.on('finish', close);
  return response;
}

/** The server that has accepted a request, if it has listeners for ordinary requests. */
export function serverOf(request: IncomingMessage): Server | null {
  const { server } = request.socket as { server?: Server | null };
  return server && server.listenerCount('request') > 0 ? server : null;
}

/** Whether the head of an HTTP/1 request announces a body. */
export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0;
}

/** Gives an upgrade to the listeners that would have got it if the server had none for `upgrade`. */
export function emitAsRequest(server: Server, request: IncomingMessage, socket: Duplex): void {
  const response = responseToUpgrade(request, socket);
  if (response === null) return;
  if (request.httpVersion === '1.1' && /\b100-continue\b/i.test(request.headers.expect ?? '')) {
    if (server.emit('checkContinue', request, response)) return;
    response.writeContinue();
  }
  server.emit('request', request, response);
}

import type { IncomingMessage, Server } from 'node:http';
import type { Server as SecureServer } from 'node:https';
import type { Duplex } from 'node:stream';

import type { WebSocket } from 'ws';

import { ConfigError } from '../../errors.ts';
import type { TextSocket, TextSocketHandlers } from '../../network/text-socket.ts';

/*
 * Serves WebSockets on a shared HTTP server. The `ws` package is loaded on first use, so programs that
 * serve no WebSockets do not need it.
 */

/** A server that WebSockets are attached to. */
export type HttpServer = Server | SecureServer;
/** The request with which a WebSocket was opened. */
export type HttpRequest = IncomingMessage;

/** Options for {@link serveWebSockets}. */
export interface WebSocketOptions {
  readonly server: HttpServer;
  /** Requests for other paths are left to other listeners. */
  readonly path: string;
  /** Maximum message size. A larger message closes its connection with code 1009. */
  readonly maxMessageBytes: number;
  /** @returns an HTTP status to reject the request, or null to accept it */
  readonly refusal: (request: IncomingMessage) => number | null;
  readonly accept: (connection: TextSocket, request: IncomingMessage) => TextSocketHandlers;
}

/** Returns a function that stops serving but leaves connections open. @throws ConfigError without `ws` 8 or later */
export async function serveWebSockets(options: WebSocketOptions): Promise<() => void> {
  const { server, path, maxMessageBytes: maxPayload, refusal, accept } = options;
  // Before version 8, `ws` has no export of this name.
  const WebSocketServer = (await import('ws').catch(() => null))?.WebSocketServer;
  if (WebSocketServer === undefined) {
    const rule = 'the package ws 8 or later, installed beside this one: npm install ws@latest';
    throw new ConfigError([{ path: 'ws', value: undefined, rule }]);
  }
  const sockets = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload });
  const onUpgrade = (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
    const isOurs = (request.url ?? '').split('?', 1)[0] === path;
    if (!isOurs && server.listenerCount('upgrade') > 1) return;
    const status = isOurs ? refusal(request) : 404;
    if (status === null) {
      sockets.handleUpgrade(request, socket, head, (opened) => connect(opened, request, accept));
      return;
    }
    socket.on('error', () => undefined);
    // HTTP servers allow half-open sockets, so end() alone would wait for the client.
    socket.once('finish', () => socket.destroy());
    socket.end(`HTTP/1.1 ${status} Refused\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
  };
  server.on('upgrade', onUpgrade);
  return () => {
    server.off('upgrade', onUpgrade);
    sockets.close();
  };
}

function connect(
  socket: WebSocket,
  request: IncomingMessage,
  accept: WebSocketOptions['accept'],
): void {
  const handlers = accept(new WebTextSocket(socket), request);
  socket.on('error', () => undefined); // it is followed by 'close'
  socket.on('message', (data, isBinary) => {
    handlers.message(isBinary ? null : data.toString());
  });
  socket.on('close', (code) => handlers.closed(code));
  // `ws` answers every ping, and some versions queue the pongs without limit if the client reads nothing.
  let unreadPongs = 0;
  socket.on('ping', () => {
    unreadPongs = socket.bufferedAmount > BACKLOG_BYTES ? unreadPongs + 1 : 0;
    if (unreadPongs > MAX_UNREAD_PONGS) socket.terminate();
  });
}

/** More than a few pongs, which have at most 127 bytes each. */
const BACKLOG_BYTES = 1_024;
const MAX_UNREAD_PONGS = 256;

class WebTextSocket implements TextSocket {
  readonly #socket: WebSocket;

  constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  get waitingBytes(): number {
    return this.#socket.bufferedAmount;
  }

  send(text: string | Uint8Array): void {
    // On a socket that is closing, `ws` reports to the callback instead of throwing.
    this.#socket.send(text, { binary: false }, () => undefined);
  }

  close(code: number, reason: string): void {
    this.#socket.close(code, reason);
  }

  drop(): void {
    this.#socket.terminate();
  }
}

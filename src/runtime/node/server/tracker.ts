import { subscribe } from 'node:diagnostics_channel';
import { errorMonitor } from 'node:events';
import type { Http2Session } from 'node:http2';
import type { Server, Socket } from 'node:net';

/*
 * A server does not tell two things that its adoption needs: whether a call of its `listen()` is still under way, and
 * which connections it has upgraded to WebSockets. So each HTTP server is tracked from that call on, which Node
 * announces on a diagnostics channel. A server that began before this module was loaded is tracked from its adoption.
 */

/** The state of one server, and its open connections. */
export class Tracker {
  /** `listening` lasts until the event `close`, which comes after the last connection has ended. */
  state: 'starting' | 'listening' | 'stopped';
  /** A TLS connection is here twice: as the encrypted socket, and as the one that carries it. */
  readonly sockets: Set<Socket> = new Set();
  readonly sessions: Set<Http2Session> = new Set();

  constructor(server: Server) {
    this.state = server.listening ? 'listening' : 'stopped';
    const addSocket = (socket: Socket): void => addUntilClosed(this.sockets, socket);
    server.on('connection', addSocket).on('secureConnection', addSocket);
    server.on('session', (session: Http2Session) => addUntilClosed(this.sessions, session));
    server.on('listening', () => (this.state = 'listening'));
    server.on('close', () => (this.state = 'stopped'));
    // Unlike a listener for `error`, this leaves an unhandled error unhandled.
    (server as NodeJS.EventEmitter).on(errorMonitor, () => {
      if (this.state === 'starting') this.state = 'stopped';
    });
  }
}

const trackers = new WeakMap<Server, Tracker>();

/** Returns a server's tracker. The first call starts it. */
export function trackerOf(server: Server): Tracker {
  return trackers.getOrInsertComputed(server, () => new Tracker(server));
}

/** Whether it is a server of `node:http2`, with or without TLS. */
export function isHttp2(server: Server): boolean {
  return 'updateSettings' in server;
}

function addUntilClosed<T extends Socket | Http2Session>(open: Set<T>, item: T): void {
  open.add(item);
  (item as NodeJS.EventEmitter).once('close', () => open.delete(item));
}

subscribe('tracing:net.server.listen:asyncStart', (message) => {
  const { server } = message as { server: Server };
  if ('closeAllConnections' in server || isHttp2(server)) trackerOf(server).state = 'starting';
});

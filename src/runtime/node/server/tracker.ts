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
  readonly #server: NodeJS.EventEmitter;
  readonly #removals: (() => unknown)[] = [];

  constructor(server: Server) {
    this.#server = server;
    this.state = server.listening ? 'listening' : 'stopped';
    for (const event of ['connection', 'secureConnection'])
      this.on(event, (socket: Socket) => addUntilClosed(this.sockets, socket));
    this.on('session', (session: Http2Session) => addUntilClosed(this.sessions, session));
    this.on('listening', () => (this.state = 'listening'));
    this.on('close', () => (this.state = 'stopped'));
    // Unlike a listener for `error`, this leaves an unhandled error unhandled.
    this.on(errorMonitor, () => {
      if (this.state === 'starting') this.state = 'stopped';
    });
  }

  /** Listens to the server until `end()`. */
  on(
    event: string | symbol,
    listener: Parameters<NodeJS.EventEmitter['on']>[1],
    how: 'on' | 'prependListener' = 'on',
  ): void {
    this.#server[how](event, listener);
    this.#removals.push(() => this.#server.off(event, listener));
  }

  /** Leaves the server without any listener of ours. */
  end(): void {
    this.state = 'stopped';
    for (const remove of this.#removals.splice(0)) remove();
    if (trackers.get(this.#server) === this) trackers.delete(this.#server);
  }
}

const trackers = new WeakMap<object, Tracker>();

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

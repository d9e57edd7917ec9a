import type { Agent, ClientRequest, OutgoingHttpHeaders } from 'node:http';
import type * as https from 'node:https';
import type { Socket } from 'node:net';

import type { Timer } from '../../time/clock.ts';
import { realNow, realTimeout } from '../timers.ts';

/*
 * A request that meets a closing connection is lost, so the pool must close an idle connection before the server does.
 * The `timeout` of Node's agent would do that too late after a stall, because a request can come before the timer has
 * run. Here each request first drops the connections that are overdue.
 *
 * An answer that is read after a stall may be old, and its connection already closed. So if the pool has been silent
 * since a request was sent, the idle time counts from that request instead of from its answer.
 */

/** Where a server listens. */
export interface Origin {
  /** Such as `http://10.0.0.5:3000`. */
  readonly name: string;
  readonly isSecure: boolean;
  /** Without the brackets of IPv6. */
  readonly host: string;
  readonly port: number;
  /** The name for TLS, or empty. */
  readonly servername: string;
}

interface Connection {
  readonly isSecure: boolean;
  state: 'new' | 'idle' | 'reused';
  /** The header `Keep-Alive` of its last answer. */
  keepAlive: string;
  /** When it got its last request. */
  usedAt: number;
  /** How long it may be idle. */
  idleMs: number;
  /** When it must be closed, if it is idle. */
  expiresAt: number;
}

/** For a server that announces no limit. Node's servers and many others close a connection after 5 s. */
const IDLE_MS = 4_000;
/** A connection is closed this long before the limit that its server has announced, or at half of a short limit. */
const MARGIN_MS = 1_000;
/** A pool that has neither sent nor finished a request for this long may have been stalled. */
const SILENCE_MS = MARGIN_MS / 2;
const MAX_IDLE_MS = 60_000;
/** Idle connections are closed in batches, up to this much early, so that a busy pool is not searched all the time. */
const BATCH_MS = 100;
/** After this much silence, TCP probes the server, so that a stream from a vanished machine ends. */
const PROBE_AFTER_MS = 15_000;
/** Under this key, an agent holds all its connections. */
const KEY = 'origin';

/** The origin of an HTTP URL. */
export function originOf({ hostname, origin, port, protocol }: URL): Origin {
  const isSecure = protocol === 'https:';
  const host = hostname.replace(/^\[|\]$/g, '');
  // Without a name, Node would check the certificate against the header Host, which names the gateway.
  const servername = isSecure && process.getBuiltinModule('node:net').isIP(host) === 0 ? host : '';
  return { name: origin, isSecure, host, port: Number(port || (isSecure ? 443 : 80)), servername };
}

/** Sends HTTP/1.1 requests over connections that it keeps open. Idle ones do not keep the process alive. */
export class ConnectionPool {
  readonly #http = process.getBuiltinModule('node:http');
  readonly #connections = new WeakMap<object, Connection>();
  /** One for each origin, because a shared agent would build a key three times for each request. */
  readonly #agents = new Map<string, Agent>();
  #activeAt = 0;
  #silenceEndedAt = 0;
  #sweepAt = Infinity;
  #sweepTimer: Timer | null = null;

  /**
   * Begins a request. It looks up `http.request` each time, so that a test or a tracer may replace that. These expect
   * the headers as an object.
   *
   * @throws TypeError for a character that HTTP does not allow
   */
  request(
    origin: Origin,
    method: string,
    path: string,
    headers: OutgoingHttpHeaders,
  ): ClientRequest {
    if (this.#noteActivity() >= this.#sweepAt) this.#sweep();
    const { host, name, port, servername } = origin;
    const agent = this.#agents.get(name) ?? this.#createAgent(origin);
    return this.#moduleFor(origin).request({
      agent,
      host,
      port,
      method,
      path,
      headers,
      servername,
    });
  }

  /** Calls a listener once a request has a connection. Until then, nothing of the request has left the process. */
  onConnected(request: ClientRequest, listener: () => void): void {
    if (request.reusedSocket) return listener();
    request.once('socket', (socket) => {
      const connection = this.#connections.get(socket);
      // The socket of a mock, such as nock or msw, connects only once it has the whole request.
      if (connection === undefined || !socket.connecting) listener();
      else socket.once(connection.isSecure ? 'secureConnect' : 'connect', listener);
    });
  }

  /** Takes the header `Keep-Alive` of an answer. */
  noteKeepAlive(socket: Socket, header: string): void {
    const connection = this.#connections.get(socket);
    if (connection === undefined || connection.keepAlive === header) return;
    connection.keepAlive = header;
    const limitMs = 1_000 * Number(/timeout=(\d+)/i.exec(header)?.[1]);
    if (!Number.isNaN(limitMs))
      connection.idleMs = Math.min(Math.max(limitMs - MARGIN_MS, limitMs / 2), MAX_IDLE_MS);
  }

  #moduleFor({ isSecure }: Origin): Pick<typeof https, 'request'> & { Agent: typeof Agent } {
    return isSecure ? process.getBuiltinModule('node:https') : this.#http;
  }

  #createAgent(origin: Origin): Agent {
    const { isSecure, name } = origin;
    const agent = new (this.#moduleFor(origin).Agent)({ keepAlive: true });
    agent.maxFreeSockets = Infinity;
    const hooks = agent as unknown as AgentHooks;
    const connect = hooks.createConnection.bind(agent);
    hooks.createConnection = (options, ...rest) => {
      // A server of only HTTP/2 then refuses the handshake. Node's would otherwise answer each request with 403.
      const socket = connect({ ...options, ALPNProtocols: ['http/1.1'] }, ...rest);
      socket.setNoDelay().setKeepAlive(true, PROBE_AFTER_MS);
      // Node writes a head that leaves ahead of its body in this encoding. UTF-8 would change the bytes beyond ASCII.
      socket.setDefaultEncoding('latin1');
      this.#connections.set(socket, {
        isSecure,
        state: 'new',
        keepAlive: '',
        usedAt: this.#activeAt,
        idleMs: IDLE_MS,
        expiresAt: 0,
      });
      return socket;
    };
    hooks.getName = () => KEY;
    hooks.keepSocketAlive = (socket) => this.#keep(socket);
    const reuse = hooks.reuseSocket.bind(agent);
    hooks.reuseSocket = (socket, request) => {
      const connection = this.#connections.get(socket);
      if (connection !== undefined) {
        connection.usedAt = this.#activeAt;
        connection.state = 'reused';
      }
      reuse(socket, request);
    };
    this.#agents.set(name, agent);
    return agent;
  }

  #keep(socket: Socket): boolean {
    const connection = this.#connections.get(socket);
    if (connection === undefined) return false;
    const { idleMs, usedAt } = connection;
    const now = this.#noteActivity();
    connection.expiresAt = (usedAt < this.#silenceEndedAt ? usedAt : now) + idleMs;
    if (connection.expiresAt <= now) return false;
    if (connection.expiresAt < this.#sweepAt) this.#planSweep(connection.expiresAt);
    if (connection.state === 'new') closeOnStrayBytes(socket, connection);
    connection.state = 'idle';
    socket.unref();
    return true;
  }

  /** @returns the time */
  #noteActivity(): number {
    const now = realNow();
    if (now - this.#activeAt > SILENCE_MS) this.#silenceEndedAt = now;
    return (this.#activeAt = now);
  }

  #planSweep(at: number): void {
    this.#sweepTimer?.cancel();
    this.#sweepAt = at;
    this.#sweepTimer =
      at === Infinity ? null : realTimeout(Math.max(1, at - realNow()), () => this.#sweep(), false);
  }

  #sweep(): void {
    const until = realNow() + BATCH_MS;
    let nextAt = Infinity;
    for (const [name, { freeSockets, sockets }] of this.#agents) {
      const idle = freeSockets[KEY] ?? [];
      if (idle.length === 0 && sockets[KEY] === undefined) this.#agents.delete(name);
      for (const socket of idle) {
        const expiresAt = this.#connections.get(socket)?.expiresAt ?? 0;
        if (expiresAt <= until) socket.destroy();
        else nextAt = Math.min(nextAt, expiresAt);
      }
    }
    this.#planSweep(nextAt);
  }
}

/**
 * Closes a connection that gets data while it is idle. More may follow, such as the rest of a body after the answer to a
 * HEAD, and the next request would take that for its answer.
 */
function closeOnStrayBytes(socket: Socket, connection: Connection): void {
  socket.on('data', () => connection.state === 'idle' && socket.destroy());
}

/** The methods that Node's manual offers for overriding. Its types do not say that the sockets are those of TCP. */
interface AgentHooks {
  createConnection(options: object, ...rest: unknown[]): Socket;
  getName(): string;
  keepSocketAlive(socket: Socket): boolean;
  reuseSocket(socket: Socket, request: ClientRequest): void;
}

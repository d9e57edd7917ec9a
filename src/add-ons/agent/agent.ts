import type { AgentPorts, AgentSocket, AgentSocketClass } from './ports.ts';

/*
 * A light client of a cluster. It connects to any gateway, sends heartbeats at the gateway's pace and
 * receives its tables. It opens no port.
 *
 *   dial ──> hello ──> next: the time until the next beat ──> beat ──> next …
 *    ↑                                              └──> no answer, or the socket is closed
 *    └── some time later, another gateway <─────────────────┘
 *
 * Browsers download this file, so it uses closures, which minify better than classes.
 */

/** Options of `connectAgent`. */
export interface AgentOptions<State = unknown> {
  /** `wss:` URLs of one or more gateways. The agent learns the full list when it connects. */
  readonly gateways: readonly string[];
  /** The id that this agent claims. The gateway's `authorize` receives it and decides the real id. */
  readonly id?: string | undefined;
  /** Sent in the first message, never in a URL. A function is called for each connection. */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /** A JSON value that all gateways can see. */
  readonly state?: State | undefined;
  /**
   * Hosts to connect to: `gw.example.com`, or `*.example.com` for all subdomains. Others are ignored.
   *
   * @defaultValue the hosts in `gateways`
   */
  readonly allowedHosts?: readonly string[] | undefined;
  /** A class to use in place of the global `WebSocket`, such as one that has TLS options or a proxy. */
  readonly WebSocket?: AgentSocketClass | undefined;
}

/** A failed request or connection attempt, or a refusal by a gateway. */
export interface AgentError extends Error {
  readonly code: string;
}

/** A change of the connection status or of a table. */
export type AgentEvent =
  | { readonly kind: 'status'; readonly status: AgentStatus; readonly error?: AgentError }
  | { readonly kind: 'table'; readonly table: string; readonly keys: readonly string[] }
  | { readonly kind: 'table'; readonly table: string; readonly error: AgentError };

/** `closed` is final: `close()` was called, or a gateway refused the agent. */
export type AgentStatus = 'connecting' | 'connected' | 'closed';

/** A connected agent. */
export interface Agent<State = unknown> {
  readonly status: AgentStatus;
  /** The gateway that it is, or was last, connected to. */
  readonly gateway: string;
  /** Returns the visible part of a table as a live map. Each call returns the same map. */
  table<T>(name: string): ReadonlyMap<string, T>;
  /** Replaces the agent's state. Updates are sent at most every 100 ms. */
  set(state: State): void;
  /**
   * Sends a request to the leader. If the agent is disconnected, the request waits for a connection.
   *
   * @throws AgentError `ERR_REQUEST_LOST`: it may have run; `ERR_LEADER_UNKNOWN`: no leader for 30 s, it did not run;
   * `ERR_REQUEST_FAILED`, `ERR_AGENT_LIMIT`, `ERR_CLOSED`; the signal's reason
   */
  request<T>(body: unknown, options?: { readonly signal?: AbortSignal | undefined }): Promise<T>;
  /** Adds a listener. What it throws or rejects with goes to `console.error`. @returns a function that removes it */
  listen(listener: (event: AgentEvent) => void): () => void;
  /** Disconnects, and stops reconnecting. */
  close(): void;
}

interface GatewayRecord {
  readonly url: string;
  readonly weight: number;
}

interface Message {
  readonly next?: number;
  readonly spread?: number;
  readonly ask?: unknown;
  readonly gateways?: readonly GatewayRecord[];
  readonly table?: string;
  readonly prefix?: string;
  readonly all?: readonly [string, unknown][];
  readonly changes?: readonly [string, unknown?][];
  readonly answer?: number;
  readonly body?: unknown;
  readonly error?: string;
}

interface Pending {
  readonly text: string;
  isSent: boolean;
  end(error: unknown, body?: unknown): void;
}

/** Starts an agent with the given sockets, timers and random numbers. */
export function startAgent<State>(options: AgentOptions<State>, ports: AgentPorts): Agent<State> {
  const { after, random, inContext, print } = ports;
  const warnOfUnknown = (given: object, known: string): void => {
    for (const name of Object.keys(given)) {
      if (!known.split(' ').includes(name)) print(`networkdb/agent: there is no option ${name}`);
    }
  };
  warnOfUnknown(options, 'gateways id token state allowedHosts WebSocket');
  const { id } = options;
  const token = typeof options.token === 'function' ? inContext(options.token) : options.token;
  const gateways: readonly string[] = Array.isArray(options.gateways) ? options.gateways : [];
  const allowedHosts = options.allowedHosts?.slice() ?? gateways.map(hostOf);
  const isAllowed = (url: string): boolean => {
    const host = hostOf(url);
    const isSafe = url.startsWith('wss:') || /^(localhost|127[.\d]+|\[::1\])$/.test(host);
    const fits = (one: string): boolean =>
      one.startsWith('*.') ? host.endsWith(one.slice(1)) : host === one;
    return (isSafe || token === undefined) && host !== '' && allowedHosts.some(fits);
  };
  const seeds = gateways.filter(isAllowed).map((url) => ({ url, weight: 1 }));
  if (seeds.length === 0) {
    throw fault('ERR_ARGUMENT_INVALID', 'gateways must be an array of allowed wss: URLs');
  }
  const session = random().toString(36).slice(2);
  const tables = new Map<string, Map<string, unknown>>();
  const synced = new Set<string>();
  const pending = new Map<number, Pending>();
  const listeners = new Map<object, (event: AgentEvent) => unknown>();
  let known: readonly GatewayRecord[] = seeds;
  let state = copyOf(options.state);
  let isDirty = false;
  let status: AgentStatus = 'connecting';
  let gateway = '';
  let socket: AgentSocket | null = null;
  let [dials, failures, spreadMs, asked] = [0, 0, 0, 0];
  // One timer runs the next heartbeat or reconnect, the other waits for the gateway's reply.
  let cancelNext = nothing;
  let cancelTimeout = nothing;
  let cancelState: (() => void) | null = null;

  const emit = (event: AgentEvent): void => {
    for (const listener of [...listeners.values()]) {
      new Promise((resolve) => resolve(listener(event))).catch(print);
    }
  };
  const setStatus = (next: AgentStatus, error?: AgentError): void => {
    if (next === status && !error) return;
    status = next;
    emit({ kind: 'status', status, ...(error && { error }) });
  };
  const send = (message: object): void => socket?.send(JSON.stringify(message));

  const pick = (): string => {
    const listed = known.filter(({ url, weight }) => weight > 0 && isAllowed(url));
    // Every listed gateway may have been replaced, so every fourth attempt uses the configured URLs.
    const open = listed.length > 0 && failures % 4 < 3 ? listed : seeds;
    const others = open.filter(({ url }) => url !== gateway);
    let at = random() * others.reduce((sum, { weight }) => sum + weight, 0);
    return others.find(({ weight }) => (at -= weight) < 0)?.url ?? gateway;
  };

  const end = (error?: AgentError): void => {
    const last = socket;
    socket = null;
    cancelNext();
    cancelTimeout();
    for (const each of [...pending.values()]) {
      each.end(error ?? fault('ERR_CLOSED', 'the agent is closed'));
    }
    last?.close(1000);
    setStatus('closed', error);
  };

  const lost = (code: number, reason: string, cause?: unknown): void => {
    if (code === TOO_LARGE) return end(fault('ERR_MESSAGE_TOO_LARGE', 'the state is too large'));
    socket = null;
    cancelNext();
    cancelTimeout();
    // 44xx is final, unless the token was refused and a function can supply a new one.
    const error =
      code > 4000
        ? fault(reason, `the connection ended: ${reason}`)
        : status === 'connecting'
          ? fault('ERR_DIAL_FAILED', `the connection failed: ${gateway}`, cause)
          : undefined;
    const isFinal = code >= 4400 && code < 4500;
    if (isFinal && !(code === REFUSED && typeof token === 'function')) return end(error);
    for (const each of [...pending.values()]) {
      // 4000: the gateway was drained, and has answered every request that it ran.
      if (code === 4000) each.isSent = false;
      if (each.isSent)
        each.end(fault('ERR_REQUEST_LOST', 'the connection ended before the answer'));
    }
    const most = Math.min(
      MAX_BACKOFF_MS,
      Math.max(100 * 2 ** failures, failures === 0 ? spreadMs : 0),
    );
    cancelNext = after(random() * most, dial);
    failures += 1;
    // Listeners run last, because they may close the agent.
    setStatus('connecting', error);
  };

  /** Gives up on the gateway unless it answers in time. */
  const expectReply = (withinMs: number): void => {
    cancelTimeout();
    cancelTimeout = after(withinMs, () => {
      const last = socket;
      socket = null;
      last?.close();
      lost(0, '');
    });
  };

  const beat = (): void => {
    cancelNext();
    send({ beat: 1 });
    expectReply(TIMEOUT_MS);
  };

  const sendState = (): void => {
    if (status !== 'connected' || !isDirty) return;
    isDirty = false;
    send({ state: state ?? null });
  };

  const receive = (message: Message): void => {
    const { next, table, answer } = message;
    if (next !== undefined) {
      cancelTimeout();
      cancelNext();
      cancelNext = after(next, beat);
      spreadMs = message.spread ?? 0;
      failures = 0;
      if (status === 'connected') return clearRevoked();
      status = 'connected';
      sendState();
      for (const each of pending.values()) transmit(each);
      emit({ kind: 'status', status });
    } else if (message.ask !== undefined) beat();
    else if (message.gateways !== undefined) known = message.gateways;
    else if (table !== undefined) update(table, message);
    else if (answer !== undefined) {
      const { error, body } = message;
      pending.get(answer)?.end(error && fault(error, `the request failed: ${error}`), body);
    }
  };

  const mapOf = (name: string): Map<string, unknown> => {
    const map = tables.get(name) ?? new Map<string, unknown>();
    tables.set(name, map);
    return map;
  };

  const update = (
    table: string,
    { all, changes = all ?? [], prefix = '', error }: Message,
  ): void => {
    const map = mapOf(table);
    const keys = new Set<string>();
    // The first snapshot on a connection replaces the whole map. Later ones replace only their prefix.
    for (const key of all ? map.keys() : []) {
      if (synced.has(table) && !key.startsWith(prefix)) continue;
      keys.add(key);
      map.delete(key);
    }
    synced.add(table);
    for (const [key, ...values] of changes) {
      keys.add(key);
      if (values.length > 0) map.set(key, values[0]);
      else map.delete(key);
    }
    if (error)
      emit({ kind: 'table', table, error: fault(error, `the table is too large: ${table}`) });
    else emit({ kind: 'table', table, keys: [...keys] });
  };

  /** All snapshots arrive before the second `next`. The agent has lost any other table. */
  const clearRevoked = (): void => {
    for (const [table, map] of tables) {
      if (map.size > 0 && !synced.has(table)) update(table, { all: [] });
    }
  };

  const transmit = (request: Pending): void => {
    if (request.isSent || status !== 'connected') return;
    request.isSent = true;
    socket?.send(request.text);
  };

  const dial = (): void => {
    dials += 1;
    synced.clear();
    gateway = pick();
    const current = ports.open(gateway);
    socket = current;
    expectReply(TIMEOUT_MS * 2 ** Math.min(failures, 4));
    let cause: unknown;
    current.onopen = () => {
      void new Promise((resolve) => resolve(typeof token === 'function' ? token() : token)).then(
        (secret) => {
          if (socket !== current) return;
          isDirty = false;
          send({ hello: { id, token: secret, state, session, dial: dials } });
        },
        (error: unknown) => {
          cause = error;
          if (socket === current) current.close();
        },
      );
    };
    current.onmessage = ({ data }) => {
      let message: Message | null = null;
      try {
        message = JSON.parse(String(data)) as Message | null;
      } catch {
        current.close(); // The server is not a gateway.
      }
      if (message !== null && socket === current) receive(message);
    };
    // Node gives the reason. Browsers hide it.
    current.onerror = ({ error }: { readonly error?: unknown }) => {
      cause ??= error;
    };
    current.onclose = ({ code, reason }) => {
      if (socket === current) lost(code, reason, cause);
    };
  };
  dial();

  return {
    get status() {
      return status;
    },
    get gateway() {
      return gateway;
    },
    table: <T>(name: string) => mapOf(name) as ReadonlyMap<string, T>,
    set: (value) => {
      state = copyOf(value);
      isDirty = true;
      cancelState ??= after(STATE_MS, () => {
        cancelState = null;
        sendState();
      });
    },
    request: <T>(body: unknown, wait: { readonly signal?: AbortSignal | undefined } = {}) =>
      new Promise<T>((resolve, reject) => {
        const { signal } = wait;
        warnOfUnknown(wait, 'signal');
        signal?.throwIfAborted();
        if (status === 'closed') throw fault('ERR_CLOSED', 'the agent is closed');
        const ask = (asked += 1);
        const text = JSON.stringify({ ask, body });
        if (pending.size >= MAX_PENDING || text.length > MAX_CHARACTERS) {
          throw fault('ERR_AGENT_LIMIT', 'the request is too large, or too many wait');
        }
        const onAbort = (): void => request.end(signal?.reason);
        const request: Pending = {
          text,
          isSent: false,
          end: (error, answer) => {
            pending.delete(ask);
            signal?.removeEventListener('abort', onAbort);
            if (error === undefined) return resolve(answer as T);
            // Pass on the signal's reason, even if it is not an Error.
            // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors
            reject(error);
          },
        };
        signal?.addEventListener('abort', onAbort);
        pending.set(ask, request);
        transmit(request);
      }),
    listen: (listener) => {
      listeners.set(listener, inContext(listener));
      return () => listeners.delete(listener);
    },
    close: () => {
      if (status !== 'closed') end();
    },
  };
}

/** The state is sent later, and again on each connection. */
function copyOf(state: unknown): unknown {
  return (JSON.parse(JSON.stringify({ state })) as { state?: unknown }).state;
}

function nothing(): void {
  // Default for callbacks that have nothing to do.
}

/** Returns '' for anything but a WebSocket URL. */
function hostOf(url: string): string {
  try {
    const { protocol, hostname } = new URL(url);
    return /^wss?:$/.test(protocol) ? hostname : '';
  } catch {
    return '';
  }
}

function fault(code: string, message: string, cause?: unknown): AgentError {
  return Object.assign(new Error(message, { cause }), { code });
}

const TOO_LARGE = 1009;
const REFUSED = 4403;
const TIMEOUT_MS = 5_000;
const MAX_BACKOFF_MS = 30_000;
const STATE_MS = 100;
const MAX_PENDING = 64;
const MAX_CHARACTERS = 16_384;

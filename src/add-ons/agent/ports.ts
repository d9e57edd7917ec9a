/*
 * The agent's only access to sockets, timers and random numbers. Simulations replace them.
 */

/** The part of a WebSocket that an agent uses. */
export interface AgentSocket {
  /** Called once connected. */
  onopen: ((event: never) => void) | null;
  /** Called for each message. */
  onmessage: ((event: { readonly data: unknown }) => void) | null;
  /** Called when the connection has ended. */
  onclose: ((event: { readonly code: number; readonly reason: string }) => void) | null;
  /** Called when the connection fails. */
  onerror: ((event: never) => void) | null;
  /** Sends a text message. */
  send(text: string): void;
  /** Closes the connection. */
  close(code?: number): void;
}

/** The `WebSocket` class of a browser, Node or the `ws` package. */
export type AgentSocketClass = new (url: string) => AgentSocket;

/** The platform functions that an agent needs. */
export interface AgentPorts {
  readonly open: (url: string) => AgentSocket;
  /** Starts a timer. @returns a function that cancels it */
  readonly after: (ms: number, run: () => void) => () => void;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  /** Ties a callback to the present async context, where the platform has one. */
  readonly inContext: <Callback extends (...args: never[]) => unknown>(
    callback: Callback,
  ) => Callback;
  /** Prints a listener's error, or a likely mistake. */
  readonly print: (problem: unknown) => void;
}

interface NodeGlobals {
  readonly process?: {
    getBuiltinModule?(name: 'async_hooks'): { AsyncResource: { bind<T>(callback: T): T } };
  };
}

/** The ports of this browser or process. @throws TypeError where there is no `WebSocket` */
export function ambientPorts(given: AgentSocketClass | undefined): AgentPorts {
  const Socket = given ?? (globalThis as { WebSocket?: AgentSocketClass }).WebSocket;
  if (Socket === undefined) {
    throw new TypeError('no global WebSocket: pass the one from ws as an option');
  }
  return {
    open: (url) => new Socket(url),
    after: (ms, run) => {
      const timer = setTimeout(run, ms);
      return () => {
        clearTimeout(timer);
      };
    },
    random: () => Math.random(),
    // No import, so that bundlers for browsers see none.
    inContext: (callback) =>
      (globalThis as NodeGlobals).process
        ?.getBuiltinModule?.('async_hooks')
        .AsyncResource.bind(callback) ?? callback,
    print: (problem) => console.error(problem),
  };
}

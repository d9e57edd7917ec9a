import { createServer, Socket } from 'node:net';

import type { MarkerSockets } from '../../network/marker-sockets.ts';
import { realImmediate, realTimeout, soon } from '../timers.ts';
import { untraced } from '../untraced.ts';
import type { MarkerSocketPaths } from './marker-socket-paths.ts';
import { systemCode } from './sockets.ts';

/**
 * What a failed connection says of a marker socket. `EAGAIN` is the full backlog of a process that has long been
 * paused.
 */
const IS_HELD: ReadonlyMap<string | null, boolean> = new Map([
  ['ECONNREFUSED', false],
  ['ENOENT', false],
  ['EAGAIN', true],
  ['EBUSY', true],
]);

/** Windows lets a connection wait while a pipe's owner is paused. A pipe that does not exist fails at once. */
const BUSY_MS = 250;

/** Marker sockets on Node. The system accepts connections for a paused process, and no byte is read or written. */
export class NodeMarkerSockets implements MarkerSockets {
  readonly #paths: MarkerSocketPaths;
  readonly #guard: (run: () => void) => unknown;
  /** For each socket, the function that closes it. */
  readonly #open = new Set<() => void>();
  #isClosed = false;

  /** @param guard - runs a callback, and catches what it throws */
  constructor(paths: MarkerSocketPaths, guard: (run: () => void) => unknown) {
    this.#paths = paths;
    this.#guard = guard;
  }

  hold(name: string, onFailed: () => void): () => void {
    if (this.#isClosed) return () => undefined;
    const server = createServer({ pauseOnConnect: true }, (socket) => socket.destroy());
    const release = (): void => {
      if (this.#open.delete(release)) server.close();
    };
    const fail = (): void => {
      if (this.#open.has(release)) this.#callBack(onFailed);
      release();
    };
    this.#open.add(release);
    // Later errors are about single connections.
    server.on('error', () => server.listening || fail());
    try {
      // Without `exclusive`, the primary of `node:cluster` would hold the socket for its workers.
      server.listen({ path: this.#paths.claim(name), exclusive: true }).unref();
    } catch {
      fail();
    }
    return release;
  }

  isHeld(name: string, done: (isHeld: boolean | null) => void): void {
    if (this.#isClosed) return;
    const socket = new Socket();
    const close = (): void => {
      this.#open.delete(close);
      timer.cancel();
      socket.destroy();
    };
    const end = (isHeld: boolean | null): void => {
      if (this.#open.has(close)) this.#callBack(() => done(isHeld));
      close();
    };
    // After a stall, timers run before the input that has waited.
    let timer = realTimeout(BUSY_MS, () => (timer = realImmediate(() => end(true))));
    this.#open.add(close);
    socket.on('error', (error) => end(IS_HELD.get(systemCode(error)) ?? null));
    try {
      untraced(() => socket.connect({ path: this.#paths.find(name) }, () => end(true)));
    } catch {
      end(null);
    }
  }

  /** Gives up all marker sockets, and drops the questions that are open. */
  close(): void {
    this.#isClosed = true;
    for (const close of [...this.#open].reverse()) close();
  }

  #callBack(run: () => void): void {
    soon(() => this.#isClosed || this.#guard(run));
  }
}

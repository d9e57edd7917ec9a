/**
 * Named local sockets, whose existence shows other processes on the machine who runs at a port. A marker socket stays
 * visible while its process is paused, and ends with the process or its transport. It carries no data, and nothing
 * proves who holds it. Callbacks never run synchronously, or after the transport has closed.
 *
 * @internal
 */
export interface MarkerSockets {
  /**
   * Takes a marker socket before it returns. Its name must include a port that this process has bound.
   *
   * @param onFailed - called if another process has the marker socket, or the system does not allow it
   * @returns a function that gives the marker socket up
   */
  hold(name: string, onFailed: () => void): () => void;
  /** @param done - gets null if the system does not tell */
  isHeld(name: string, done: (isHeld: boolean | null) => void): void;
}

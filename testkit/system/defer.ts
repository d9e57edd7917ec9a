/** Registers cleanup steps. They run in reverse order, after success or failure. */
export interface Defer {
  defer(undo: () => unknown): void;
}

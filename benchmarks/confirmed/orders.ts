/** Measure the processor time of a period. */
export interface Order {
  readonly seconds: number;
  /** Steps a second. It is 0 for a member that does not write. */
  readonly rate: number;
  /** How many members must confirm the write of each step. Null if a step writes nothing. */
  readonly holders: number | null;
}

/** The first message, and the answer to each order. */
export interface Told {
  readonly port: number;
  readonly cpuUs: number;
}

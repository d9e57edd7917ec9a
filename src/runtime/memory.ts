/** How much memory a process has, in bytes. */
export interface MemoryUse {
  /** The process is killed, or aborts, when it uses more. */
  readonly limitBytes: number;
  /** How much of that it uses now, for the tables and everything else. */
  readonly usedBytes: number;
}

/** Tells a node how much memory its process has left, so that it can warn before the tables use it up. */
export interface Memory {
  /** Reads the current figures. Of several limits, it gives the one with the least room left. */
  read(): MemoryUse;
}

/** The memory of a simulated process, which must not depend on the machine that runs the simulation. */
export const SIMULATED_MEMORY: Memory = {
  read: () => ({ limitBytes: 4 * 2 ** 30, usedBytes: 0 }),
};

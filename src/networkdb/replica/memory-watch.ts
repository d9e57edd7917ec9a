import type { LimitUse } from '../../cluster/index.ts';
import type { Memory } from '../../runtime/index.ts';
import { SIMULATED_MEMORY } from '../../runtime/index.ts';
import type { Uses } from './context.ts';

/*
 * Every replica holds the same entries, so tables that outgrow memory kill all replicas together. The node warns when
 * its tables take more memory than the process still has free. The operator then has time to act until the tables have
 * doubled.
 *
 * This file only warns, and refuses no writes. A node that dropped its peers' writes would serve wrong data. So only
 * the writer may refuse a write, which it does at `limits.maxBytes`.
 */

type Context = Uses<'replica' | 'store' | 'warn'>;

/** The memory that an entry takes besides its key and value: its object, and its place in the store's two indexes. */
const ENTRY_OVERHEAD_BYTES = 300;
/**
 * Tables that take less than this share of the process's memory limit raise no warning. They are not the reason why the
 * process is short of memory.
 */
const HARMLESS_SHARE = 0.1;
/**
 * Reading the memory usage takes several system calls. So the next check waits until the tables have grown by
 * `STEP_BYTES`, or by `STEP_SHARE` of the room that they had left, whichever is more.
 */
const STEP_BYTES = 262_144;
const STEP_SHARE = 0.125;

/** Compares the size of the tables with the memory of the process. */
export class MemoryWatch {
  /** The estimated memory of the secondary indexes, which counts as that of the tables. Each index adds its own. */
  indexBytes = 0;
  readonly #state: Context;
  readonly #memory: Memory;
  #checksAbove = STEP_BYTES;

  constructor(state: Context, memory: Memory = SIMULATED_MEMORY) {
    this.#state = state;
    this.#memory = memory;
  }

  /**
   * `used` is the estimated memory of the tables. `allowed` is the size at which the node warns: half of the memory
   * that the rest of the process leaves for them.
   */
  get use(): LimitUse {
    const used = this.#tablesBytes;
    const { limitBytes, usedBytes } = this.#memory.read();
    const othersBytes = Math.max(0, usedBytes - used);
    const allowed = Math.max((limitBytes - othersBytes) / 2, HARMLESS_SHARE * limitBytes);
    return { used, allowed: Math.round(allowed) };
  }

  /** The memory that the process has left. */
  get freeBytes(): number {
    const { limitBytes, usedBytes } = this.#memory.read();
    return limitBytes - usedBytes;
  }

  /**
   * Starts checking whenever the tables have grown. Periodic checks alone are not enough, because a burst of writes can
   * fill the memory between two of them.
   */
  start(): void {
    this.#state.store.watchers.push({ stored: () => this.checkIfGrown() });
  }

  /** Like `check()`, but cheap enough to call after each change. */
  checkIfGrown(): void {
    if (this.#tablesBytes > this.#checksAbove) this.check();
  }

  /** Warns if the tables are too large. Also call it periodically, because the rest of the process may grow. */
  check(): void {
    this.#checksAbove = STEP_BYTES;
    if (this.#tablesBytes < STEP_BYTES) return;
    const { used, allowed } = this.use;
    this.#checksAbove = used + Math.max(STEP_BYTES, STEP_SHARE * (allowed - used));
    if (used >= allowed) this.#state.warn.memoryLow(used, allowed, this.indexBytes);
  }

  get #tablesBytes(): number {
    const { bytes, occupied, tombstoneCount } = this.#state.store;
    const overhead = ENTRY_OVERHEAD_BYTES * (occupied + tombstoneCount);
    return (
      bytes.live + bytes.ended + overhead + this.indexBytes + this.#state.replica.batches.bytes
    );
  }
}

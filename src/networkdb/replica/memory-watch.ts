import type { LimitUse } from '../../memberlist/index.ts';
import type { Memory } from '../../runtime/index.ts';
import { SIMULATED_MEMORY } from '../../runtime/index.ts';
import type { Uses } from './context.ts';

/*
 * Every replica holds the same entries, so tables that outgrow memory kill all replicas together. The node warns
 * when its tables take more memory than the process has left, which leaves time until they have doubled.
 *
 * It refuses nothing. A node that dropped its peers' writes would serve wrong data, so only the writer may refuse, with
 * `limits.maxBytes`.
 */

type Context = Uses<'store' | 'warn'>;

/** What an entry costs besides its key and value: its object, and its place in both indexes. */
const ENTRY_OVERHEAD_BYTES = 300;
/** Tables below this share of the limit are not the reason why a process is short of memory. */
const HARMLESS_SHARE = 0.1;
/**
 * Reading the memory takes several system calls. So the next check waits until the tables have grown by this much, or
 * by this share of the room that they had left, whichever is more.
 */
const STEP_BYTES = 262_144;
const STEP_SHARE = 0.125;

/** Compares the size of the tables with the memory of the process. */
export class MemoryWatch {
  readonly #state: Context;
  readonly #memory: Memory;
  #checksAbove = STEP_BYTES;

  constructor(state: Context, memory: Memory = SIMULATED_MEMORY) {
    this.#state = state;
    this.#memory = memory;
  }

  /** The estimated memory of the tables, and half of what the rest of the process leaves them. */
  get use(): LimitUse {
    const used = this.#tablesBytes;
    const { limitBytes, usedBytes } = this.#memory.read();
    const othersBytes = Math.max(0, usedBytes - used);
    const allowed = Math.max((limitBytes - othersBytes) / 2, HARMLESS_SHARE * limitBytes);
    return { used, allowed: Math.round(allowed) };
  }

  /** Starts checking as the tables grow. A burst of writes can fill the memory between two periodic checks. */
  start(): void {
    this.#state.store.watchers.push({
      stored: () => {
        if (this.#tablesBytes > this.#checksAbove) this.check();
      },
    });
  }

  /** Warns if the tables are too large. Also call it periodically, because the rest of the process may grow. */
  check(): void {
    this.#checksAbove = STEP_BYTES;
    if (this.#tablesBytes < STEP_BYTES) return;
    const { used, allowed } = this.use;
    this.#checksAbove = used + Math.max(STEP_BYTES, STEP_SHARE * (allowed - used));
    if (used >= allowed) this.#state.warn.memoryLow(used, allowed);
  }

  get #tablesBytes(): number {
    const { bytes, occupied, tombstoneCount } = this.#state.store;
    return bytes.live + bytes.ended + ENTRY_OVERHEAD_BYTES * (occupied + tombstoneCount);
  }
}

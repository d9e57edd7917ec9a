import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';

import { GossipError } from '../../src/runtime/index.ts';
import { Mutator } from './mutate.ts';
import { sizeOf } from './sizes.ts';
import type { FuzzTarget } from './target.ts';
import { DEFAULT_BOUND, DEFAULT_MAX_INPUT_BYTES } from './target.ts';

/**
 * Runs one target on many inputs. An input passes if the decoder:
 *
 * - returns, or throws one of this package's errors;
 * - retains no more than the target's bound, as measured by sizes.ts;
 * - allocates no more than 64 times that bound plus 1 MiB, according to V8;
 * - uses no more than 10 ms of CPU. An input over that limit, or slower than all before it, is replayed five times. The
 *   fastest time counts, because a shared machine adds noise.
 *
 * After the run and a garbage collection, the heap may have grown by at most 16 MiB.
 */

/** CPU time limit per input. */
export const STEP_LIMIT_MS = 10;

const REPLAYS = 5;
/** Steps below this are not worth a replay. */
const FAST_ENOUGH_MS = 0.2;
const TRANSIENT_FACTOR = 64;
const TRANSIENT_BASE_BYTES = 1 << 20;
const RETAINED_LIMIT_BYTES = 16 << 20;
const FAILURES_KEPT = 5;
/**
 * Inputs between two garbage collections. V8 adds every text that `JSON.parse` rejects to a weak list, which only a
 * full collection empties. Without one, a single input would be blamed for the megabytes by which that list grows.
 */
const INPUTS_PER_COLLECTION = 32_768;

/** A failure and the data to reproduce it. */
export interface FuzzFailure {
  readonly why: 'untyped' | 'output' | 'allocation' | 'slow' | 'retained';
  /** Number of the input; null when no single input is to blame. */
  readonly index: number | null;
  readonly detail: string;
  /** The input, cut at 512 bytes. */
  readonly hex: string;
}

/** The results for one target. */
export interface FuzzReport {
  readonly target: string;
  readonly inputs: number;
  readonly accepted: number;
  /** Refused inputs by error code. */
  readonly rejected: Readonly<Record<string, number>>;
  /** The slowest input, after replays. */
  readonly worstStepMs: number;
  /** Inputs over the limit that were fast in a replay. */
  readonly slowOnce: number;
  /** Most bytes held by one decoded value. */
  readonly maxOutputBytes: number;
  /** Most bytes allocated during one input, collected or not. */
  readonly maxStepGrowthBytes: number;
  /** Growth of the heap and array buffers over the run, measured after garbage collection. */
  readonly retainedBytes: number;
  readonly elapsedMs: number;
  readonly failed: number;
  /** The first few failures. */
  readonly failures: readonly FuzzFailure[];
}

/** How a target is run. */
export interface RunOptions {
  readonly count: number;
  readonly seed: number;
  /** The first input's number. Default 0. */
  readonly from?: number;
  /** Clock in milliseconds. A CPU clock stays accurate on a busy machine. */
  readonly now: () => number;
  /** Runs the garbage collector. Without it, retained memory is not measured. */
  readonly collect?: () => void;
  /** Called periodically with the number of finished inputs. */
  readonly onProgress?: (done: number) => void;
}

/** Runs one target; its inputs are the same for the same seed, name and number. */
export async function runTarget(target: FuzzTarget, options: RunOptions): Promise<FuzzReport> {
  const { collect } = options;
  await target.prepare?.();
  const run = new Run(target, options);
  const before = await collected(collect);
  await run.all();
  const retainedBytes =
    collect === undefined ? 0 : Math.max(0, (await collected(collect)) - before);
  await target.finish?.();
  return run.report(retainedBytes);
}

class Run {
  readonly #target: FuzzTarget;
  readonly #options: RunOptions;
  readonly #mutator: Mutator;
  readonly #startedAt: number;
  readonly #rejected = new Map<string, number>();
  readonly #failures: FuzzFailure[] = [];
  #accepted = 0;
  #failed = 0;
  #worstStepMs = 0;
  #slowOnce = 0;
  #maxOutputBytes = 0;
  #maxStepGrowthBytes = 0;

  constructor(target: FuzzTarget, options: RunOptions) {
    this.#target = target;
    this.#options = options;
    this.#startedAt = options.now();
    const { name, seeds, maxInputBytes = DEFAULT_MAX_INPUT_BYTES } = target;
    this.#mutator = new Mutator({ name, seeds, seed: options.seed, maxInputBytes });
  }

  async all(): Promise<void> {
    const { count, from = 0, collect, onProgress } = this.#options;
    for (let index = from; index < from + count; index += 1) {
      this.#one(index, this.#mutator.input(index));
      if ((index & 0xf) === 0) this.#target.rest?.();
      if ((index + 1) % INPUTS_PER_COLLECTION === 0) collect?.();
      if ((index & 0x3ff) === 0) onProgress?.(index - from);
      // Node frees a zlib decoder that has failed only in the next tick.
      if ((index & 0xff) === 0) await nextTurn();
    }
    await nextTurn();
  }

  report(retainedBytes: number): FuzzReport {
    if (retainedBytes > RETAINED_LIMIT_BYTES && this.#target.prepare === undefined) {
      this.#fail(
        'retained',
        null,
        `${retainedBytes} bytes retained after the run`,
        new Uint8Array(0),
      );
    }
    const rejected = [...this.#rejected].sort(([a], [b]) => (a < b ? -1 : 1));
    return {
      target: this.#target.name,
      inputs: this.#options.count,
      accepted: this.#accepted,
      rejected: Object.fromEntries(rejected),
      worstStepMs: this.#worstStepMs,
      slowOnce: this.#slowOnce,
      maxOutputBytes: this.#maxOutputBytes,
      maxStepGrowthBytes: this.#maxStepGrowthBytes,
      retainedBytes,
      elapsedMs: this.#options.now() - this.#startedAt,
      failed: this.#failed,
      failures: this.#failures,
    };
  }

  #one(index: number, bytes: Uint8Array): void {
    const { now } = this.#options;
    const heapBefore = heapBytes();
    const startedAt = now();
    let output: unknown;
    try {
      output = this.#target.run(bytes);
      this.#accepted += 1;
    } catch (error) {
      if (!(error instanceof GossipError)) return this.#fail('untyped', index, show(error), bytes);
      this.#rejected.set(error.code, (this.#rejected.get(error.code) ?? 0) + 1);
    }
    const stepMs = now() - startedAt;
    this.#judgeMemory(index, bytes, { output, growth: heapBytes() - heapBefore });
    this.#judgeTime(index, bytes, stepMs);
  }

  #judgeMemory(index: number, bytes: Uint8Array, is: { output: unknown; growth: number }): void {
    const { perByte, base } = this.#target.bound ?? DEFAULT_BOUND;
    const limit = perByte * bytes.length + base;
    const size = is.output === undefined ? 0 : sizeOf(is.output);
    this.#maxOutputBytes = Math.max(this.#maxOutputBytes, size);
    this.#maxStepGrowthBytes = Math.max(this.#maxStepGrowthBytes, is.growth);
    if (size > limit) {
      this.#fail(
        'output',
        index,
        `${size} bytes from ${bytes.length} bytes of input, limit ${limit}`,
        bytes,
      );
    }
    const transient = limit * TRANSIENT_FACTOR + TRANSIENT_BASE_BYTES;
    if (is.growth > transient) {
      this.#fail('allocation', index, `${is.growth} bytes, limit ${transient}`, bytes);
    }
  }

  #judgeTime(index: number, bytes: Uint8Array, firstMs: number): void {
    let stepMs = firstMs;
    // A replay would change the state that later inputs see, so stateful targets are timed only once.
    const isReplayable = this.#target.prepare === undefined;
    const replayAboveMs = Math.min(Math.max(this.#worstStepMs, FAST_ENOUGH_MS), STEP_LIMIT_MS);
    const isReplayed = isReplayable && stepMs > replayAboveMs;
    for (let replay = 0; isReplayed && replay < REPLAYS; replay += 1) {
      const startedAt = this.#options.now();
      try {
        this.#target.run(bytes.slice());
      } catch {
        // The first run already checked the error.
      }
      stepMs = Math.min(stepMs, this.#options.now() - startedAt);
    }
    if (firstMs > STEP_LIMIT_MS && stepMs <= STEP_LIMIT_MS) this.#slowOnce += 1;
    this.#worstStepMs = Math.max(this.#worstStepMs, stepMs);
    if (stepMs <= STEP_LIMIT_MS || !isReplayable) return;
    this.#fail('slow', index, `${stepMs.toFixed(1)} ms, limit ${STEP_LIMIT_MS}`, bytes);
  }

  #fail(why: FuzzFailure['why'], index: number | null, detail: string, bytes: Uint8Array): void {
    this.#failed += 1;
    if (this.#failures.length >= FAILURES_KEPT) return;
    const hex = Buffer.from(bytes.subarray(0, 512)).toString('hex');
    this.#failures.push({ why, index, detail, hex });
  }
}

/** Heap size after garbage collection. Collects twice, because native memory is freed in a later turn. */
async function collected(collect = (): void => undefined): Promise<number> {
  collect();
  await nextTurn();
  collect();
  return heapBytes();
}

function heapBytes(): number {
  const statistics = getHeapStatistics();
  return statistics.used_heap_size + statistics.external_memory;
}

function show(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { isMainThread, resourceLimits } from 'node:worker_threads';

import type { Memory } from '../memory.ts';

/**
 * The memory of this process. It has two limits: the container or machine limits the resident size, and V8 limits
 * the heap, which holds the index of the tables and their short values.
 */
export function nodeMemory(): Memory {
  return {
    read: () => {
      const { heap_size_limit: heapLimit, used_heap_size: heapUsed } = getHeapStatistics();
      const heap = { limitBytes: Math.min(heapLimit, oldSpaceBytes()), usedBytes: heapUsed };
      const whole = { limitBytes: machineBytes(), usedBytes: residentBytes() };
      return heap.limitBytes - heap.usedBytes < whole.limitBytes - whole.usedBytes ? heap : whole;
    },
  };
}

/** Outside a container, the constraint is 0 or 2^64. */
function machineBytes(): number {
  const limits = [process.constrainedMemory(), totalmem()];
  return Math.min(...limits.filter((bytes) => bytes > 0));
}

/** Reading the resident size opens a file on Linux, which fails if the process has no descriptor left. */
function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 0;
  }
}

/** V8's own figure includes up to 192 MiB for new objects, which lasting data cannot use. */
function oldSpaceBytes(): number {
  const flags = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ');
  const valueOf = (flag: RegExp): string | undefined => [...flags.matchAll(flag)].at(-1)?.[1];
  const percentage = valueOf(/--max[-_]old[-_]space[-_]size[-_]percentage[= ]+(\d*\.?\d+)/g);
  if (percentage !== undefined) return Math.floor((machineBytes() * Number(percentage)) / 100);
  const given = valueOf(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g);
  const ofWorker = isMainThread ? undefined : resourceLimits.maxOldGenerationSizeMb;
  return Number(given ?? ofWorker ?? Infinity) * 2 ** 20;
}

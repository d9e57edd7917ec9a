import { readFileSync, writeFileSync } from 'node:fs';

/* What a start costs, and how Linux reports a process's memory. */

/** The ways in which a new process gets the table. */
export const STARTS = {
  join: 'a join',
  empty: 'a join with an empty tables file',
  start: 'a start from the file',
  rejoin: 'a start from the file, then a join',
} as const;

export type Start = keyof typeof STARTS;

/** What one process has used during a start. */
export interface Usage {
  readonly cpuMs: number;
  readonly peakBytes: number;
  readonly sentBytes: number;
  /** The main thread's longest processor time between two ticks of a timer of 5 ms. Redis has no such figure. */
  readonly turnMs?: number;
}

/** What one start has cost. */
export interface StartCost {
  readonly readyMs: number;
  readonly newcomer: Usage;
  readonly sender: Usage | undefined;
  /** The newcomer's heap afterwards, without garbage. */
  readonly heapBytes?: number;
  readonly fileBytes?: number;
}

/** A process that holds the table. */
export interface Holder {
  /** Starts a new process, checks its copy and ends it. `start` and `rejoin` read the file of the last `empty`. */
  measure(start: Start): Promise<StartCost>;
  stop(): Promise<unknown>;
}

/** The most resident memory that a process has had since {@link resetPeak}. */
export function peakBytesOf(pid: number): number {
  return 1_024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
}

export function resetPeak(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

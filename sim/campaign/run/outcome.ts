import type { History } from '../history/history.ts';
import type { Recovery } from './calm.ts';

/** The outcome of a run. */
export interface Outcome extends Recovery {
  /** A description of the failure, or null if the run passed. */
  readonly problem: string | null;
  /** Identifies the failure, without the details that vary between runs. */
  readonly signature: string;
  /** The last lines of the trace. */
  readonly trace: string;
  readonly hash: string;
  /** Virtual milliseconds of the whole run. */
  readonly virtualMs: number;
  /** Of a liveness run: the largest share of its bound that each duty needed. */
  readonly shares?: Readonly<Record<string, number>>;
  readonly counts: Readonly<Record<string, number>>;
}

export interface RunOptions {
  readonly hashPackets?: boolean;
  /** Gets the whole trace and the history when the run is over. */
  readonly onEnd?: (trace: string, history: History) => void;
}

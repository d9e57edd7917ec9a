import type { Figures } from '../framework/bench.ts';
import type { Processes } from './processes.ts';

/* What the workloads are made of. */

/** @param scale - 1 for the full duration of a part, less for a quick run */
export type Part = (processes: Processes, scale: number) => Promise<Figures>;

/** Parts that share their processes. */
export interface Workload {
  /** Null if each part needs new processes, because it harms them or measures their start. */
  readonly warmUp: Part | null;
  /** Whether the server has a replica for each process but the first, and so as many copies as we have. */
  readonly isReplicated?: true;
  /**
   * Whether the warm-up covers every part, and no part leaves anything behind. Then a part needs no warm-up of its own,
   * and each run begins with another part.
   */
  readonly isSteady?: true;
  /** The parts whose figures in one run are the median of several passes, and how many. */
  readonly passes?: Readonly<Record<string, number>>;
  readonly parts: Readonly<Record<string, Part>>;
}

let names = 0;

/** A name for a table or channel that no earlier round has used. */
export const freshName = (): string => `round${(names += 1)}`;

/** Has all but the first process follow a new table, one after the other, since the first of them creates it. */
export async function followedTable({ others }: Processes): Promise<string> {
  const table = freshName();
  for (const worker of others) await worker.call('follow', table);
  return table;
}

import type { Below, Step } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';

/*
 * The plan of a run with pods on machines. Each step starts a cluster of its own, lets it live through one of the
 * `HABITS`, and then hits it with one of the faults in the table of `docs/use/durability.md`. So any can be left out.
 */

/** What goes on in the cluster before the fault (`habits.ts`). */
export const HABITS = [
  'mostly deletes',
  'jobs',
  'a crash loop',
  'a scale-down',
  "a keeper's stop",
] as const;

export type Habit = (typeof HABITS)[number];

/** The rows of that table (`faults.ts`), and whether each promises anything without tables files. */
export const ROWS = {
  'A process stops, or a rolling deploy replaces all.': 'always',
  'One process is killed.': 'always',
  'One machine is lost for good.': 'always',
  'All processes stop.': 'with files',
  'All are killed, or the power fails.': 'with files',
  'The power fails, and one machine never returns.': 'with files',
  'The network splits.': 'always',
  'Somebody writes a wrong value, or deletes the wrong key.': 'always',
} as const;

export type Row = keyof typeof ROWS;

/** The cells of the table that promise something. */
export const CELLS: readonly { readonly row: Row; readonly hasFiles: boolean }[] = Object.entries(
  ROWS,
).flatMap(([row, when]) =>
  (when === 'always' ? [false, true] : [true]).map((hasFiles) => ({ row: row as Row, hasFiles })),
);

/** The faults of the paths that such a run takes over from its seed. */
const OF_PATHS: readonly Fault[] = ['loss', 'jitter', 'duplicates', 'reorder'];

/** The drawn loss is up to a quarter. At that rate members fail by chance, which is a second fault. */
const LOSS_SHARE = 0.1;

const MACHINES_EVERY = 60;
const FIRST_MACHINES_SEED = 8;

export function isMachinesSeed(seed: number): boolean {
  return seed % MACHINES_EVERY === FIRST_MACHINES_SEED;
}

/**
 * Turns the settings of a seed into the plan of such a run. A step's `other` is the index of its cell, and its `node`
 * that of its habit. The habits take turns, so that five runs bring each to each cell.
 */
export function machinesPlanOf(drawn: Settings, below: Below): Plan {
  const turn = drawn.seed + Math.trunc(drawn.seed / MACHINES_EVERY);
  const steps = CELLS.map((_, id): Step => ({
    id,
    kind: 'sleep',
    node: (id + turn) % HABITS.length,
    other: id,
    key: below(1 << 16),
    ms: below(24_000),
  }));
  const faults = drawn.faults.filter((fault) => OF_PATHS.includes(fault));
  const own = { isMachines: true, isPrompt: false, faults, nodes: 5 + below(3) } as const;
  return { settings: { ...drawn, ...own, lossRate: LOSS_SHARE * drawn.lossRate }, steps };
}

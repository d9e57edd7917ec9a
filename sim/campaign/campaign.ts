import type { Outcome } from './run/outcome.ts';
import { run } from './run/run.ts';
import type { Plan, Variant } from './run/settings.ts';
import { planOf, reduced } from './run/plan.ts';
import { PLAIN } from './run/settings.ts';
import { programOf } from '../../testkit/released-program.ts';
import { releasesOf } from './run/mixes.ts';
import { playHere, playShared } from './players.ts';
import { shrink } from './shrink.ts';

/** A run that failed. */
export interface Failure {
  readonly seed: number;
  readonly variant: Variant;
  readonly outcome: Outcome;
  /** The shrunk failure, or null if shrinking is off. */
  readonly smaller: { readonly plan: Plan; readonly outcome: Outcome } | null;
}

/** What a campaign found. */
export interface Findings {
  readonly runs: number;
  readonly failures: readonly Failure[];
  /** Coverage counts, summed over all runs. */
  readonly counts: Readonly<Record<string, number>>;
  /** The longest that any run took to agree, in virtual milliseconds, and the largest share of its bound. */
  readonly longestCalmMs: number;
  readonly largestCalmShare: number;
  /** Of liveness runs: the largest share of its bound that each duty needed. */
  readonly shares: Readonly<Record<string, number>>;
  readonly virtualMs: number;
}

/** Options of a campaign. */
export interface CampaignOptions {
  readonly seeds: readonly number[];
  /** Stops after this many failures. Default 1. */
  readonly maxFailures?: number;
  /** Runs that may be spent on shrinking one failure. Default none. */
  readonly shrinkRuns?: number;
  /** Number of processes. The default, 1, runs the seeds in this process. */
  readonly jobs?: number;
  /** The rule that workers disable. This process must have disabled it already. Default none. */
  readonly broken?: string | null;
  readonly variant?: Variant;
  readonly onRun?: (seed: number, outcome: Outcome) => void;
}

/** Runs the plans of some seeds. */
export async function campaign(options: CampaignOptions): Promise<Findings> {
  const { seeds, maxFailures = 1, shrinkRuns = 0, jobs = 1, broken = null, onRun } = options;
  const { variant = PLAIN } = options;
  // Build the releases here, or all workers would build them at once.
  for (const release of releasesOf(variant)) await programOf(release);
  const failures: Failure[] = [];
  const counts: Record<string, number> = {};
  const shares: Record<string, number> = {};
  let [runs, longestCalmMs, largestCalmShare, virtualMs] = [0, 0, 0, 0];
  const answers =
    jobs > 1 ? playShared(seeds, { jobs, broken, variant }) : playHere(seeds, variant);
  for await (const { seed, outcome } of answers) {
    runs += 1;
    longestCalmMs = Math.max(longestCalmMs, outcome.calmMs);
    largestCalmShare = Math.max(largestCalmShare, outcome.calmShare);
    virtualMs += outcome.virtualMs;
    addCounts(counts, outcome.counts);
    for (const [duty, share] of Object.entries(outcome.shares ?? {}))
      shares[duty] = Math.max(shares[duty] ?? 0, share);
    onRun?.(seed, outcome);
    if (outcome.problem === null) continue;
    failures.push({
      seed,
      variant,
      outcome,
      smaller: await smallerOf(planOf(seed, variant), outcome, shrinkRuns),
    });
    if (failures.length >= maxFailures) break;
  }
  return { runs, failures, counts, longestCalmMs, largestCalmShare, shares, virtualMs };
}

/** Adds `counts` to `sums`. */
export function addCounts(
  sums: Record<string, number>,
  counts: Readonly<Record<string, number>>,
): void {
  for (const [what, count] of Object.entries(counts)) sums[what] = (sums[what] ?? 0) + count;
}

async function smallerOf(
  plan: Plan,
  { signature }: Outcome,
  maxRuns: number,
): Promise<Failure['smaller']> {
  if (maxRuns === 0) return null;
  // A failure with a different signature is a different bug.
  const fails = async (one: Plan): Promise<boolean> => (await run(one)).signature === signature;
  const { plan: begun, runs } = await withoutFaults(plan, { fails, maxRuns });
  const smaller = await shrink(begun, { fails, simpler, maxRuns: maxRuns - runs });
  return { plan: smaller, outcome: await run(smaller) };
}

/** Removes unneeded kinds of fault, which takes fewer runs than removing their steps one by one. */
export async function withoutFaults(
  plan: Plan,
  o: { readonly fails: (plan: Plan) => Promise<boolean>; readonly maxRuns: number },
): Promise<{ readonly plan: Plan; readonly runs: number }> {
  let best = plan;
  let runs = 0;
  for (const fault of plan.settings.faults) {
    if (runs >= o.maxRuns) break;
    runs += 1;
    const less = reduced(best, { off: [fault] });
    if (await o.fails(less)) best = less;
  }
  return { plan: best, runs };
}

/** Variants of a plan with one node or one fault removed. */
export function simpler(plan: Plan): readonly Plan[] {
  const { nodes, faults } = plan.settings;
  return [
    ...(nodes > 2 ? [reduced(plan, { nodes: nodes - 1 })] : []),
    ...faults.map((fault) => reduced(plan, { off: [fault] })),
  ];
}

import type { Failure, Findings } from './campaign.ts';
import type { Event } from './history/events.ts';
import type { Plan } from './run/settings.ts';
import { planOf, reduced } from './run/plan.ts';
import { FAULTS } from './run/settings.ts';
import type { Step } from './run/script.ts';

/** The command that reproduces a plan, including any disabled rule. */
export function replayLine(plan: Plan, broken: string | null = null): string {
  const { settings, steps } = plan;
  const whole = planOf(settings.seed, settings.variant);
  const off = FAULTS.filter(
    (fault) => whole.settings.faults.includes(fault) && !settings.faults.includes(fault),
  );
  const parts = [`npm run sim -- campaign --seed ${settings.seed} --seeds 1`];
  const { releases, skip, isAllOld = false, isLiveness = false } = settings.variant;
  if (releases !== 'today') parts.push(releases === 'mixed' ? '--mixed' : `--release ${releases}`);
  if (isAllOld) parts.push('--old');
  if (settings.variant.isAllShops === true) parts.push('--shop');
  if (settings.variant.isAllTenants === true) parts.push('--tenants');
  if (settings.variant.isAllLarge === true) parts.push('--large');
  if (settings.variant.isAllEndings === true) parts.push('--endings');
  if (settings.variant.isAllRollouts === true) parts.push('--rollouts');
  if (settings.variant.isAllFull === true) parts.push('--full');
  if (settings.variant.isAllMachines === true) parts.push('--machines');
  if (settings.variant.isAllKeys === true) parts.push('--keys');
  if (settings.variant.isAllBatches === true) parts.push('--batches');
  if (isLiveness) parts.push('--liveness');
  if (skip.length > 0) parts.push(`--skip ${skip.join(',')}`);
  if (settings.nodes !== whole.settings.nodes) parts.push(`--nodes ${settings.nodes}`);
  if (off.length > 0) parts.push(`--off ${off.join(',')}`);
  if (steps.length < reduced(whole, { off }).steps.length) {
    parts.push(`--keep ${steps.length > 0 ? rangesText(steps.map(({ id }) => id)) : 'none'}`);
  }
  if (broken !== null) parts.push(`--break '${broken}'`);
  return parts.join(' ');
}

/** Numbers as `1-3,7`. */
export function rangesText(numbers: readonly number[]): string {
  const ranges: [number, number][] = [];
  for (const number of numbers) {
    const last = ranges.at(-1);
    if (last?.[1] === number - 1) last[1] = number;
    else ranges.push([number, number]);
  }
  return ranges.map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`)).join(',');
}

/** Parses a list like `1-3,7`. Returns null if it is invalid. */
export function rangesOf(text: string): ReadonlySet<number> | null {
  if (text === 'none') return new Set();
  const numbers = new Set<number>();
  for (const part of text.split(',')) {
    const match = /^(\d{1,4})(?:-(\d{1,4}))?$/.exec(part.trim());
    if (match === null) return null;
    const from = Number(match[1]);
    const to = Number(match[2] ?? from);
    if (to < from) return null;
    for (let at = from; at <= to; at += 1) numbers.add(at);
  }
  return numbers;
}

/** Formats a failure: the problem, the steps, the trace and the command to reproduce it. */
export function failureText(
  { seed, variant, outcome, smaller }: Failure,
  broken: string | null = null,
): string {
  const plan = smaller?.plan ?? planOf(seed, variant);
  const shown = smaller?.outcome ?? outcome;
  const { settings, steps } = plan;
  return [
    `seed ${seed}: ${shown.problem ?? `not reproduced, but it first failed with: ${outcome.problem ?? ''}`}`,
    `${settings.nodes} nodes, ${steps.length} of ${planOf(seed, variant).steps.length} steps: ${JSON.stringify(settings)}`,
    ...steps.map(stepText),
    'end of the trace:',
    shown.trace,
    `reproduce: ${replayLine(plan, broken)}`,
  ].join('\n');
}

function stepText({ id, kind, node, other, key, ms }: Step): string {
  return `  ${String(id).padStart(3)} ${kind.padEnd(9)} node ${node} other ${other} key ${key} ${ms} ms`;
}

/** One event of a history. Tables are shown by their sizes. */
export function eventText(event: Event): string {
  const { atMs, life, kind, ...fields } = event;
  const shorten = (name: string, value: unknown): unknown => {
    if (name === 'n') return undefined;
    return Array.isArray(value) && value.length > 8 ? `${value.length} items` : value;
  };
  return `${atMs.toFixed(3).padStart(12)} ${life} ${kind} ${JSON.stringify(fields, shorten)}`;
}

/** What a campaign found, in a few lines. */
export function findingsText(findings: Findings, elapsedMs: number): string {
  const { runs, failures, counts, longestCalmMs, largestCalmShare, virtualMs } = findings;
  const exercised = Object.entries(counts)
    .sort()
    .map(([what, count]) => `${what} ${count}`);
  const hours = (virtualMs / 3_600_000).toFixed(1);
  const share = (100 * largestCalmShare).toFixed(0);
  const duties = Object.entries(findings.shares).map(
    ([duty, most]) => `${duty} ${(100 * most).toFixed(0)} %`,
  );
  return [
    `${runs === 1 ? '1 run' : `${runs} runs`}, ${failures.length} failed; ${hours} virtual hours, ${(elapsedMs / runs).toFixed(0)} ms each`,
    duties.length > 0
      ? `most of each bound that was needed: ${duties.sort().join(', ')}`
      : `slowest convergence ${longestCalmMs.toFixed(0)} ms; at most ${share} % of the bound was needed`,
    exercised.join(', '),
  ].join('\n');
}

import { RELEASES } from '../../testkit/released.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf, UsageError } from '../../testkit/report/command.ts';
import type { Breakage } from './break-hooks.ts';
import { BATCH_PROMISES } from './batches/cluster.ts';
import { BREAKAGES } from './breakages.ts';
import { ENDING_PROMISES } from './endings/cluster.ts';
import { FULL_PROMISES } from './full/cluster.ts';
import { KEY_PROMISES } from './keys/episodes.ts';
import { LARGE_PROMISES } from './large/cluster.ts';
import { DUTIES } from './liveness/bounds.ts';
import { MACHINE_PROMISES } from './machines/site.ts';
import { RULES } from './promises/index.ts';
import type { Fault, Plan, Variant } from './run/settings.ts';
import { planOf, reduced } from './run/plan.ts';
import { FAULTS, PLAIN } from './run/settings.ts';
import { rangesOf } from './report.ts';
import { DEAD_END_PROMISES } from './rollouts/dead-end.ts';
import { ROLLOUT_PROMISES } from './rollouts/rollout.ts';
import { SHOP_PROMISES } from './shop/shop.ts';
import { TENANT_PROMISES } from './tenants/platform.ts';

/**
 * Parses the campaign's options into plain data, which `--break` can pass to another process. Rejects options that
 * would otherwise be silently ignored.
 */

/** What to run and how to report it. */
export interface Orders {
  readonly seed: number;
  readonly seeds: number;
  readonly jobs: number;
  readonly maxFailures: number;
  readonly shrinkRuns: number;
  /** The part of a single seed's plan to run, or null for whole plans. */
  readonly part: Part | null;
  /** The rule to disable, or null for none. */
  readonly broken: string | null;
  readonly variant: Variant;
  /** Whether the campaign fails if an event came up too rarely. */
  readonly needsCoverage: boolean;
  /** Whether to print all that happened in a single seed. */
  readonly showsHistory: boolean;
  readonly isJson: boolean;
}

/** A part of a plan. Null fields leave the plan unchanged. */
export interface Part {
  readonly nodes: number | null;
  readonly keep: readonly number[] | null;
  readonly off: readonly Fault[];
}

/** Reads the options. @throws UsageError */
export function ordersOf(values: CommandValues): Orders {
  const seed = numberOf(values, 'seed', 1, { min: 0, max: MAX_SEED });
  const variant = variantOf(values);
  const part = partOf(values, seed, variant);
  const broken = breakageOf(values['break'])?.name ?? null;
  return {
    seed,
    seeds: numberOf(values, 'seeds', part === null ? 300 : 1, { min: 1, max: 1_000_000 }),
    jobs: numberOf(values, 'jobs', 1, { min: 1, max: 256 }),
    // One failure is enough to show that a missing rule is detected.
    maxFailures: numberOf(values, 'failures', broken === null ? 3 : 1, { min: 1, max: 1_000 }),
    shrinkRuns: values['no-shrink'] === true ? 0 : SHRINK_RUNS,
    part,
    broken,
    variant,
    needsCoverage: needsCoverage(values),
    showsHistory: values['history'] === true,
    isJson: values['json'] === true,
  };
}

/** The part of a seed's plan. */
export function partOfPlan(seed: number, { nodes, keep, off }: Part, variant = PLAIN): Plan {
  return reduced(planOf(seed, variant), {
    off,
    ...(nodes === null ? {} : { nodes }),
    ...(keep === null ? {} : { keep: new Set(keep) }),
  });
}

/** The minimum counts are those of whole, ordinary seeds. */
function needsCoverage(values: CommandValues): boolean {
  if (values['coverage'] !== true) return false;
  const allowed = ['coverage', 'seed', 'seeds', 'jobs', 'failures', 'no-shrink', 'json'];
  const other = Object.keys(values).find((name) => !allowed.includes(name));
  if (other !== undefined) throw new UsageError(`--coverage cannot be combined with --${other}`);
  return true;
}

function partOf(values: CommandValues, seed: number, variant: Variant): Part | null {
  const given = ['nodes', 'keep', 'off', 'history'].find((option) => values[option] !== undefined);
  if (given === undefined) return null;
  if (values['seeds'] !== undefined && values['seeds'] !== '1') {
    throw new UsageError(`--${given} runs one seed, not --seeds ${String(values['seeds'])}`);
  }
  const { nodes } = values;
  return {
    nodes: nodes === undefined ? null : numberOf(values, 'nodes', 2, { min: 2, max: 150 }),
    keep: keepOf(values['keep'], seed, variant),
    off: faultsOf(values['off']),
  };
}

function variantOf(values: CommandValues): Variant {
  const {
    batches,
    endings,
    full,
    keys,
    large,
    liveness,
    machines,
    mixed,
    old,
    release,
    rollouts,
    shop,
    skip,
    tenants,
  } = values;
  const only = RELEASES.find((known) => known === release);
  if (release !== undefined && (only === undefined || mixed === true))
    throw new UsageError(
      `--release accepts ${RELEASES.join(', ')}, and cannot be combined with --mixed`,
    );
  const [mode, other] = Object.entries({
    large,
    liveness,
    old,
    shop,
    tenants,
    endings,
    rollouts,
    full,
    machines,
    keys,
    batches,
    mixed,
  }).flatMap(([name, isOn]) => (isOn === true ? name : []));
  if (
    other !== undefined &&
    !((large ?? liveness ?? tenants ?? rollouts ?? keys ?? batches) === true && other === 'mixed')
  )
    throw new UsageError(`--${mode} cannot be combined with --${other}`);
  const releases = only ?? (mixed === true ? 'mixed' : 'today');
  const variant = {
    releases,
    ...(old === true && { isAllOld: true }),
    ...(shop === true && { isAllShops: true }),
    ...(tenants === true && { isAllTenants: true }),
    ...(endings === true && { isAllEndings: true }),
    ...(rollouts === true && { isAllRollouts: true }),
    ...(batches === true && { isAllBatches: true }),
    ...(full === true && { isAllFull: true }),
    ...(machines === true && { isAllMachines: true }),
    ...(keys === true && { isAllKeys: true }),
    ...(large === true && { isAllLarge: true }),
    ...(liveness === true && { isLiveness: true }),
  } as const;
  if (typeof skip !== 'string') return { ...variant, skip: [] };
  const names = skip.split(',');
  const known: readonly string[] =
    old === true
      ? ['known']
      : liveness === true
        ? DUTIES
        : [
            ...new Set([
              ...RULES.map(({ name }) => name),
              ...SHOP_PROMISES,
              ...LARGE_PROMISES,
              ...TENANT_PROMISES,
              ...ENDING_PROMISES,
              ...ROLLOUT_PROMISES,
              ...DEAD_END_PROMISES,
              ...FULL_PROMISES,
              ...MACHINE_PROMISES,
              ...KEY_PROMISES,
              ...BATCH_PROMISES,
            ]),
          ];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return { ...variant, skip: names };
  throw new UsageError(`--skip accepts ${known.join(', ')}, not '${unknown}'`);
}

function keepOf(
  text: CommandValues[string],
  seed: number,
  variant: Variant,
): readonly number[] | null {
  if (typeof text !== 'string') return null;
  const keep = rangesOf(text);
  if (keep === null) throw new UsageError(`--keep must be like 3,7-9, or none, not '${text}'`);
  const { steps } = planOf(seed, variant);
  const missing = [...keep].find((id) => id >= steps.length);
  if (missing === undefined) return [...keep];
  throw new UsageError(`--keep: seed ${seed} has steps 0 to ${steps.length - 1}, not ${missing}`);
}

function faultsOf(text: CommandValues[string]): readonly Fault[] {
  if (typeof text !== 'string') return [];
  return text.split(',').map((word) => {
    const fault = FAULTS.find((each) => each === word.trim());
    if (fault === undefined) {
      throw new UsageError(`--off accepts ${FAULTS.join(', ')}, not '${word.trim()}'`);
    }
    return fault;
  });
}

/** The one rule of that name, or the only one whose name contains it. */
function breakageOf(name: CommandValues[string]): Breakage | null {
  if (typeof name !== 'string') return null;
  if (name === '') throw new UsageError('--break needs a rule name or part of one; see --list');
  const exact = BREAKAGES.find((each) => each.name === name);
  if (exact !== undefined) return exact;
  const [found, ...others] = BREAKAGES.filter((each) => each.name.includes(name));
  if (found === undefined) throw new UsageError(`no rule matches '${name}'; see --list`);
  if (others.length === 0) return found;
  const names = [found, ...others].map((each) => `  ${each.name}`);
  throw new UsageError(`--break '${name}' matches several rules:\n${names.join('\n')}`);
}

const SHRINK_RUNS = 200;
const MAX_SEED = 2 ** 31;

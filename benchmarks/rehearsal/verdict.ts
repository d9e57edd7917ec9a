import { DEPEND_ON_TIMING } from '../../test/golden/released-warnings.ts';
import type { Fault, Result, Tally } from './tally.ts';
import { FAILED, faultCount, warningCodes, warningCount, WRONG } from './tally.ts';

/*
 * Decides whether a side is worse than a release. Each kind of fault is compared by itself, in each event and in the
 * whole run, so that a gain in one place cannot hide a loss in another. Times decide nothing.
 *
 * The limit is twice the release's count, plus an allowance. Faults come in bursts, because one stall hits all the
 * requests that are running, so equal code gives counts that differ by more than independent errors would.
 */

const FACTOR = 2;
/** For faults that the manual allows. Redis has them too. This is twice the highest count of a calibration. */
const RACE = 4;
/** For faults that need a replica to stall for longer than the others wait. */
const STALL = 2;

const ALLOWANCE: Readonly<Record<Fault, number>> = {
  'overtaken save': RACE,
  'failed request': RACE,
  'missed login': STALL,
  'undone change': STALL,
  'undone logout, beside a read': STALL,
  'undone logout, beside a save': STALL,
  'old setting': STALL,
  'lost message': STALL,
  'lost session': 0,
  crash: 0,
};

/** One slow moment can make each of the five members warn. */
const TIMING_WARNINGS = 5;

/** One count that the verdict compares. */
export interface Check {
  /** A fault, or the code of a warning. */
  readonly subject: string;
  /** An event, or all of them. A warning can come long after its cause, so it has no scope. */
  readonly scope: string | null;
  readonly allowance: number;
  readonly countIn: (result: Result) => number;
}

/** The checks for some results with the same events. */
export function checksOf(results: readonly Result[]): Check[] {
  const faults = [...WRONG, ...FAILED].flatMap((subject) => {
    const check = (scope: string, pick: (all: readonly Tally[]) => readonly Tally[]): Check => {
      const countIn = ({ tallies }: Result): number => faultCount(pick(tallies), [subject]);
      return { subject, scope, allowance: ALLOWANCE[subject], countIn };
    };
    return [
      ...results[0]!.tallies.map(({ event }, at) => check(event, (all) => [all[at]!])),
      check('all events', (all) => all),
    ];
  });
  const warnings = warningCodes(results.flatMap(({ tallies }) => tallies)).map((subject): Check => {
    const allowance = DEPEND_ON_TIMING.includes(subject) ? TIMING_WARNINGS : 0;
    const countIn = ({ tallies }: Result): number => warningCount(tallies, subject);
    return { subject, scope: null, allowance, countIn };
  });
  return [...faults, ...warnings];
}

/** The highest count that passes, if the release has the count `before`. */
export function limitOf(before: number, allowance: number): number {
  return FACTOR * before + allowance;
}

/** @returns a line for each way in which `ours` is worse than `release`; none if it passes */
export function regressions(ours: Result, release: Result): string[] {
  const lines: string[] = [];
  for (const { subject, scope, allowance, countIn } of checksOf([ours, release])) {
    const [found, before] = [countIn(ours), countIn(release)];
    const limit = limitOf(before, allowance);
    const what = scope === null ? subject : `${subject} (${scope})`;
    if (found > limit)
      lines.push(`${what}: ${found}, and ${before} on ${release.side}. The limit is ${limit}.`);
  }
  for (const { side, tallies } of [ours, release]) {
    if (tallies.every(({ visits }) => visits === 0))
      lines.push(`No visit to ${side} got to its end, so the run shows nothing.`);
  }
  return lines;
}

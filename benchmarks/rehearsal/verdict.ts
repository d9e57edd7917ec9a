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
/** For faults that the manual allows. Redis has them too. */
const RACE = 10;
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

/** @returns a line for each way in which `ours` is worse than `release`; none if it passes */
export function regressions(ours: Result, release: Result): string[] {
  const lines: string[] = [];
  const compare = (
    what: string,
    allowance: number,
    count: (tallies: readonly Tally[]) => number,
  ): void => {
    const [found, before] = [count(ours.tallies), count(release.tallies)];
    const limit = FACTOR * before + allowance;
    if (found > limit)
      lines.push(`${what}: ${found}, and ${before} on ${release.side}. The limit is ${limit}.`);
  };
  for (const kind of [...WRONG, ...FAILED]) {
    for (const [at, { event }] of ours.tallies.entries())
      compare(`${kind} (${event})`, ALLOWANCE[kind], (all) => faultCount([all[at]!], [kind]));
    compare(`${kind} (all events)`, ALLOWANCE[kind], (all) => faultCount(all, [kind]));
  }
  // A warning can come long after its cause, so its event says little.
  for (const code of warningCodes(ours.tallies)) {
    const allowance = DEPEND_ON_TIMING.includes(code) ? TIMING_WARNINGS : 0;
    compare(code, allowance, (all) => warningCount(all, code));
  }
  for (const { side, tallies } of [ours, release]) {
    if (tallies.every(({ visits }) => visits === 0))
      lines.push(`No visit to ${side} got to its end, so the run shows nothing.`);
  }
  return lines;
}

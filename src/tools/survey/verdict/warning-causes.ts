import type { Difference } from '../differences.ts';
import { machineNames } from '../machines.ts';
import type { SurveyedNetwork } from '../networks.ts';
import { isAtHand, machinesWithCopy } from '../networks.ts';
import type { Pair } from '../paths.ts';
import { faultOf } from '../paths.ts';
import type { PastWarning } from '../status.ts';
import type { Answered, Survey } from '../surveyed.ts';
import { answeredOf } from '../surveyed.ts';
import { NEAR_LIMIT } from './finding.ts';

/*
 * A warning says what was wrong at one moment. Where a survey can see the cause itself, that decides instead.
 */

/** `found`: a finding of its own reports it. `open`: it may last, so the age of the warning decides. */
export type Cause = 'found' | 'over' | 'open';

export interface Evidence {
  readonly survey: Survey;
  readonly networks: readonly SurveyedNetwork[];
  readonly pairs: readonly Pair[];
  readonly differences: readonly Difference[];
}

type Judge = (past: PastWarning, member: Answered, evidence: Evidence) => Cause;

export const causeOf: Judge = (past, ...rest) =>
  JUDGES.get(past.warning)?.(past, ...rest) ?? 'open';

const ofCopies: Judge = ({ onNetwork: network }, { status }, { survey, networks }) => {
  const isNamed = (one: Answered): boolean =>
    one.status.underReplicated?.names.includes(network ?? '') === true;
  // A status names only the first of its networks.
  if (status.underReplicated !== null || answeredOf(survey).some(isNamed)) return 'found';
  if (network === null || survey.groups.length > 1) return 'open';
  const held = networks.find((one) => one.network === network);
  if (held === undefined) return 'over';
  const staying = survey.members.filter(({ state, isReplaced }) => state !== 'left' && !isReplaced);
  const wanted = Math.min(2, new Set(machineNames(staying).values()).size);
  const isEnough = held.copies.filter(isAtHand).length >= 2 && machinesWithCopy(held) >= wanted;
  return isEnough ? 'over' : 'open';
};

const ofLimit: Judge = ({ option }, { status }) => {
  const use = status.limits.find(({ limit }) => `limits.${limit}` === option);
  if (use === undefined) return 'open';
  return use.used >= NEAR_LIMIT * use.allowed ? 'found' : 'over';
};

const ofEntries: Judge = ({ onNetwork: network }, { status }, { differences }) => {
  const own = status.networks.find((one) => one.network === network);
  if (differences.some((one) => one.network === network)) return 'found';
  return network === null || own?.standing === 'joining' || status.lags.length > 0
    ? 'open'
    : 'over';
};

const ofPaths: Judge = (_past, { name, status }, { pairs }) => {
  const own = pairs.filter(({ a, b }) => a === name || b === name);
  if (own.some((pair) => faultOf(pair) !== null)) return 'found';
  return own.length > 0 && own.length >= status.members - 1 ? 'over' : 'open';
};

const JUDGES = new Map([
  ['WARN_ONE_COPY', ofCopies],
  ['WARN_LIMIT', ofLimit],
  ['WARN_MEMBER_BEHIND', ofEntries],
  ['WARN_SYNC_INCOMPLETE', ofEntries],
  ['WARN_NO_LINK', ofPaths],
  ['WARN_UNREACHED', ofPaths],
]);

import type { Address } from '../../../runtime/index.ts';
import { duration, formatAddress } from '../../../runtime/index.ts';
import { groupBy, MAX_NAMED } from '../asking.ts';
import type { PastWarning } from '../status.ts';
import type { Answered, Survey } from '../surveyed.ts';
import { answeredOf } from '../surveyed.ts';
import type { Finding } from './finding.ts';
import { RECENT_MS } from './finding.ts';

/*
 * Members that became ready without anybody's tables. That is harmless in the first start of a cluster, and loses the
 * tables in a deploy. The member cannot tell the two apart, so the survey judges by the seed that the warning names:
 *
 * - cured: a member runs at that seed, ran before the warning, and is in one cluster with the member that warned;
 * - a problem: the seed is silent to this machine too, and no member is known on its host;
 * - otherwise a note, because the survey does not know.
 */

interface ReadyAlone extends PastWarning {
  readonly member: Answered;
}

export function findReadyAlone(survey: Survey): Finding[] {
  return warningsOf(survey).flatMap((past): Finding | [] => {
    const outcome = judge(past, survey);
    if (outcome === 'unknown') return [];
    const fix =
      'pause the deploy, and repair the way to that seed; if it is gone for good, take it off the seeds';
    const shared = { members: [past.member.name], what: 'became ready alone' };
    return { code: past.warning, problem: textOf(past), fix, isCured: outcome === 'cured', shared };
  });
}

export function readyAloneNotes(survey: Survey): string[] {
  const open = warningsOf(survey).filter((past) => judge(past, survey) === 'unknown');
  return open.slice(0, MAX_NAMED).map(textOf);
}

function judge(past: ReadyAlone, survey: Survey): 'cured' | 'problem' | 'unknown' {
  const { agoMs, member, message } = past;
  const isNamed = (address: Address): boolean =>
    message.includes(` process at ${formatAddress(address)},`) ||
    message.includes(` seed ${formatAddress(address)} `) ||
    // On the member's own host, the host alone does not say which worker was silent.
    (address.host !== member.address.host && message.includes(` seed ${address.host} `));
  const members = answeredOf(survey);
  const hasMet = members.some(({ address, status }) => isNamed(address) && status.uptimeMs > agoMs);
  if (hasMet && survey.groups.length <= 1) return 'cured';
  const isStillSilent = survey.silentSeeds.some(
    ({ address, isClosed, isRejection }) =>
      !isClosed &&
      !isRejection &&
      isNamed(address) &&
      !members.some((one) => one.address.host === address.host),
  );
  return isStillSilent ? 'problem' : 'unknown';
}

/** The latest warning for each cause. */
function warningsOf(survey: Survey): ReadyAlone[] {
  const recent = answeredOf(survey)
    .flatMap((member) => member.status.warnings.map((past) => ({ member, ...past })))
    .filter(({ warning, agoMs }) => warning === 'WARN_READY_ALONE' && agoMs <= RECENT_MS)
    .sort((a, b) => a.agoMs - b.agoMs);
  return [...groupBy(recent, ({ message }) => message).values()].map(([latest]) => latest);
}

function textOf({ agoMs, member, message, warning }: ReadyAlone): string {
  return `${member.name} warned ${duration(agoMs)} ago, ${warning}: ${message}`;
}
